package redistest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

// StartReplica runs a server that follows s for the rest of the test, and returns when it has all that s holds and gets what s takes.
func (s *Server) StartReplica(t testing.TB, opts ...Option) *Server {
	t.Helper()
	r := Start(t, append([]Option{Config(fmt.Sprintf("replicaof 127.0.0.1 %d", s.peerPort()))}, opts...)...)
	r.AwaitReplica(t)
	s.awaitFlow(t)
	return r
}

// AwaitReplica waits until a server that follows another is connected to it.
func (s *Server) AwaitReplica(t testing.TB) {
	t.Helper()
	c := s.Client(t)
	Eventually(t, "a replica at "+s.Addr(), func() bool {
		info, err := c.Info(t.Context(), "replication").Result()
		return err == nil && strings.Contains(info, "master_link_status:up")
	})
}

// awaitFlow waits until the replica of s is sent what s takes. For up to a second after both have called it connected it is sent nothing:
// the master waits for its first word.
func (s *Server) awaitFlow(t testing.TB) {
	t.Helper()
	one := s.Client(t).(*redis.Client).Conn() // WAIT is about the writes of its connection
	defer func() { _ = one.Close() }()
	if err := one.Publish(t.Context(), "parley-test", "").Err(); err != nil { // replicated, and leaves nothing behind
		t.Fatalf("redistest: %v", err)
	}
	if n, err := one.Wait(t.Context(), 1, EventuallyTimeout).Result(); err != nil || n < 1 {
		t.Fatalf("redistest: %d replicas follow %s: %v", n, s.Addr(), err)
	}
}
