package redistest

import "testing"

// SlowFailover is a master with two replicas and a Sentinel. One replica stalls during the failover, so the Sentinel promotes the other
// and then waits: it does not publish +switch-master, and the old master keeps accepting writes.
type SlowFailover struct {
	Sentinel                   *Sentinel
	Master, Successor, Stalled *Server
}

// StartSlowFailover starts the servers. All of them work until Begin.
func StartSlowFailover(t testing.TB, opts ...Option) *SlowFailover {
	t.Helper()
	f := &SlowFailover{Master: Start(t, opts...)}
	f.Successor = f.Master.StartReplica(t, opts...)
	f.Stalled = f.Master.StartReplica(t, Config("replica-priority 0"))
	s := StartSentinel(t, f.Master)
	s.do(t, "SENTINEL", "SET", s.master, "failover-timeout", 600_000, "down-after-milliseconds", 600_000)
	Eventually(t, "the Sentinel knows both replicas", func() bool {
		known := s.client.Replicas(t.Context(), s.master).Val()
		return len(known) == 2 && known[0]["master-link-status"] == "ok" && known[1]["master-link-status"] == "ok"
	})
	f.Sentinel = s
	return f
}

// Begin stalls one replica, starts a planned failover and returns when the other replica is a master.
func (f *SlowFailover) Begin(t testing.TB) {
	t.Helper()
	f.Stalled.Pause(t)
	f.Sentinel.Failover(t)
	successor := f.Successor.Client(t)
	Eventually(t, "the promotion of the replica", func() bool {
		role, err := successor.Do(t.Context(), "ROLE").Slice()
		return err == nil && role[0] == "master"
	})
}
