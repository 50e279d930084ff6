package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
)

// Fault converts a go-redis error to a broker error that names the server but never a password.
func (s *Server) Fault(op string, err error) error {
	if err == nil || callerGaveUp(err) || errors.As(err, new(*broker.Error)) {
		return err
	}
	msg := err.Error()
	if IsFull(err) {
		return broker.ErrQuota.With("Redis at %s is full, and evicting this namespace's finished jobs cannot make room. If other namespaces share it, "+
			"a retry in a few seconds may succeed, since their hosts evict their own. Otherwise raise its maxmemory, or remove what "+
			"parley queue memory shows by receiving or purging messages and dead letters, or by ending workflows and dialogs", redact(s.opt.URL))
	}
	if e := s.remedied(op, msg); e != nil { // errors during connection setup arrive wrapped
		return e
	}
	if _, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err); isUntrusted {
		return broker.ErrUnreachable.With("%sa server of %s %s", during(op), redact(s.opt.URL), refusedTLS(err, s.opt.Credentials.Cert != ""))
	}
	switch refused := errors.As(err, new(redis.Error)); {
	case Migrating(err):
		return fmt.Errorf("%w: %w", broker.ErrUnreachable.With("%sa hash slot of %s is migrating", during(op), redact(s.opt.URL)), errMigrating)
	case refused && PassesBy(err):
		return broker.ErrUnreachable.With("%s%s is temporarily rejecting commands: %s", during(op), redact(s.opt.URL), msg)
	case !refused && !errors.Is(err, redis.ErrClosed):
		var network *net.OpError
		if s.cluster && errors.As(err, &network) && network.Addr != nil {
			return s.silentNode(op, network.Addr.String())
		}
		return broker.ErrUnreachable.With("%sno answer from %s: is Redis running there?", during(op), redact(s.opt.URL))
	}
	return fmt.Errorf("%s: %w", op, err)
}

// callerGaveUp reports whether err is that of an ended context. A dial that times out can match context.DeadlineExceeded too.
func callerGaveUp(err error) bool {
	var network *net.OpError
	isOwnDeadline := errors.Is(err, context.DeadlineExceeded) && !errors.As(err, &network)
	return isOwnDeadline || errors.Is(err, context.Canceled)
}

// silentNode is the error for one node of a Cluster, whose other nodes may be working.
func (s *Server) silentNode(op, addr string) error {
	var consequence string
	if s.hasNamespaceKeys(addr) {
		consequence = " It has the namespace's tokens and definitions, so all new clients and API calls need it"
	}
	return broker.ErrUnreachable.With("%sno answer from the Cluster node %s: is Redis running there?%s", during(op), addr, consequence)
}

// homeLookup bounds how long an error waits for its explanation.
const homeLookup = 100 * time.Millisecond

// hasNamespaceKeys reports whether the master of the namespace's slot is known to have that IP address and port.
func (s *Server) hasNamespaceKeys(addr string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), homeLookup)
	defer cancel()
	host, port, err := net.SplitHostPort(s.HomeOf(ctx, s.ns.Key("")))
	if err != nil {
		return false
	}
	ips, err := net.DefaultResolver.LookupHost(ctx, host) // a Cluster may announce host names
	return err == nil && slices.ContainsFunc(ips, func(ip string) bool { return net.JoinHostPort(ip, port) == addr })
}
