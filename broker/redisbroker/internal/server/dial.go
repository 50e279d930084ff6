package server

import (
	"context"
	"net/netip"
	"sync/atomic"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
)

// connections is how many connections a client has at most.
const connections = 32

// Line is a connection pool to the server that a URL names.
type Line struct {
	// Client is the go-redis client. It connects on its first call.
	Client redis.UniversalClient
	// Cluster says whether the URL names a Cluster.
	Cluster bool

	opt    Options
	conns  *conns
	target *target
	master atomic.Value // address of the last new master that was logged
}

// Dial creates the Line for opt.URL without connecting yet. It returns broker.ErrInvalid for a malformed URL or unusable files.
func Dial(opt Options) (*Line, error) {
	t, err := parseTarget(opt)
	if err != nil {
		return nil, err
	}
	t.ClientName, t.PoolSize = CleanName(opt.ClientName), connections
	l := &Line{Cluster: t.cluster, opt: opt, conns: &conns{}, target: t}
	l.Client = l.conns.newClient(t)
	return l, nil
}

// Renew switches new connections to opt's user and certificates, reloading their files, once a test call with them has succeeded. Calls in progress are
// unaffected. It returns the errors of Dial and of a connect, or broker.ErrInvalid if opt names another server, and then changes nothing.
func (l *Line) Renew(ctx context.Context, opt Options) error {
	if was, is := redact(l.opt.URL), redact(opt.URL); was != is {
		return broker.ErrInvalid.With("the Redis address is now %s, but was %s: restart to use another server", is, was)
	}
	opt.ClientName = l.opt.ClientName
	trial, err := Dial(opt)
	if err != nil {
		return err
	}
	defer func() { _ = trial.Client.Close() }()
	s := New(opt, record.Namespace(""), trial.Client, trial.Cluster)
	if err := s.ping(ctx); err != nil {
		return s.unreachable(ctx, err)
	}
	l.conns.now.Store(trial.conns.now.Load())
	l.conns.leave()
	return nil
}

// Peers returns the address of every server that this line has connected to.
func (l *Line) Peers() (peers []netip.AddrPort) {
	for peer := range l.conns.peers.Range {
		peers = append(peers, peer.(netip.AddrPort))
	}
	return peers
}

// CheckLogin returns the error of a ping over a new connection. Open connections stay authenticated after a password has changed.
func (l *Line) CheckLogin(ctx context.Context) error {
	t := *l.target
	t.identity = *l.conns.now.Load()
	fresh := new(conns).newClient(&t)
	defer func() { _ = fresh.Close() }()
	return New(l.opt, "", fresh, l.Cluster).ping(ctx)
}
