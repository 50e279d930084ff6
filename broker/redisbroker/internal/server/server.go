package server

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/record"
)

// Server is the Redis or Cluster that stores one namespace. It knows the server's kind and the user's permissions, and classifies errors.
type Server struct {
	opt      Options
	rdb      Client
	ns       record.Namespace
	cluster  bool
	sharded  bool // a Cluster, or a proxy that routes by hash tag
	outages  *outages
	noInfo   atomic.Bool   // INFO was unavailable at the last check
	noWait   atomic.Bool   // likewise WAIT
	noConfig atomic.Bool   // and CONFIG GET
	emulated atomic.Bool   // see Emulated
	denied   chan struct{} // signals a permission denial
	watched  watchedConnections

	statedLimit   int64    // by the URL; 0: none
	learnedLimits sync.Map // address → bytes; see limitOf
}

// New returns the server that rdb is connected to. It makes no call.
func New(opt Options, ns record.Namespace, rdb redis.UniversalClient, cluster bool) *Server {
	_, proxied := cutSharded(opt.URL)
	s := &Server{opt: opt, ns: ns, rdb: rdb, cluster: cluster, sharded: cluster || proxied, denied: make(chan struct{}, 1)}
	_, s.statedLimit = cutMaxMemory(opt.URL)
	s.outages = &outages{perTag: s.sharded, latest: map[string]Outage{}}
	return s
}

// Connect checks that the server is usable, and starts watching for permission denials.
func (s *Server) Connect(ctx context.Context) error {
	if err := s.admit(ctx); err != nil {
		return err
	}
	s.rdb.AddHook(onFailure{note: func(start time.Time, cmd redis.Cmder, err error) {
		s.outages.note(start, cmd, err)
		s.NoticeDenial(err)
	}})
	return nil
}

// Redis returns the go-redis client, which has automatic retries turned off.
func (s *Server) Redis() Client { return s.rdb }

// Clustered reports whether the server is a Cluster or a sharding proxy, where a script reaches one slot only.
func (s *Server) Clustered() bool { return s.sharded }

// Redirects reports whether the server is a Cluster, whose nodes redirect a call for a slot that they do not have.
func (s *Server) Redirects() bool { return s.cluster }

// Keys names the keys of the namespace and of its queues.
func (s *Server) Keys() record.Namespace { return s.ns }
