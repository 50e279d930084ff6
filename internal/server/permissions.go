package server

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"parley/broker"
	"parley/internal/system/sleep"
)

const (
	credentialsGrace = 5 * time.Minute // a kubelet may take two minutes to update a mounted Secret
	credentialsPoll  = time.Second
)

// watchPermissions returns an error when the Redis user lacks a required permission, or stays rejected with reloaded credentials. It returns nil
// when ctx ends.
func (s *Server) watchPermissions(ctx context.Context) error {
	for {
		denied := s.broker.WatchRights(ctx)
		if !errors.Is(denied, broker.ErrUnreachable) {
			return denied
		}
		accepted := s.reconnect(ctx) == nil || s.awaitCredentials(ctx, credentialsGrace)
		switch {
		case ctx.Err() != nil:
			return nil
		case !accepted:
			return denied
		}
		s.log.Warn("Redis rejected the credentials, and accepted the reloaded ones")
	}
}

// awaitCredentials keeps the host unready while it rereads the credentials, and reports whether Redis accepted them in time.
func (s *Server) awaitCredentials(ctx context.Context, grace time.Duration) bool {
	if s.opt.RefreshRedis == nil { // only a restart can bring new ones
		return false
	}
	s.loginRejected.Store(true)
	defer s.loginRejected.Store(false)
	s.log.Error("Redis rejects the credentials; rereading them until it accepts them", slog.String("at_most", grace.String()))
	ctx, cancel := context.WithTimeout(ctx, grace)
	defer cancel()
	for sleep.For(ctx, credentialsPoll) {
		if s.reconnect(ctx) == nil {
			return true
		}
	}
	return false
}
