package redisbroker

import (
	"testing"
	"time"

	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// failBySentinel makes failovers under load that a Sentinel carries out, and of which the client learns from it alone.
func failBySentinel(t *testing.T, fail func(s *redistest.Sentinel, master, replica *redistest.Server)) {
	t.Helper()
	n, slowest := failovers(t)
	// A master that became a replica takes over what the new one has; its own files tell afterwards what it had.
	keeps := redistest.Config("aof-disable-auto-gc yes")
	for range n {
		master := redistest.Start(t, redistest.Persistent(), keeps)
		replica := master.StartReplica(t, redistest.Persistent(), keeps)
		s := redistest.StartSentinel(t, master)
		x := startTraffic(t, Options{URL: s.URL()}, slowest)
		failUnderLoad(t, x, master, replica, nil, func() { fail(s, master, replica) })
		s.Kill(t)
	}
}

// The old master goes on as one for a while after a SENTINEL FAILOVER: what it takes then is lost.
func TestASentinelFailoverLosesOnlyWhatRedisLost(t *testing.T) {
	tier.Slow(t)
	failBySentinel(t, func(s *redistest.Sentinel, _, replica *redistest.Server) {
		s.Failover(t)
		s.Await(t, replica)
	})
}

func TestADeadMasterBehindASentinelLosesOnlyWhatRedisLost(t *testing.T) {
	tier.Slow(t)
	failBySentinel(t, func(s *redistest.Sentinel, master, replica *redistest.Server) {
		master.Kill(t)
		s.Miss(t)
		s.Await(t, replica)
		s.Forget(t)
	})
}

func TestAClientLeavesTheOldMasterWhileAReplicaIsStalled(t *testing.T) {
	t.Parallel()
	f := redistest.StartSlowFailover(t)
	b := realTime(t, f.Sentinel.URL()).b
	defineQueues(t, b, 0, "work")
	successor := f.Successor.Client(t)
	f.Begin(t)
	promoted := time.Now()
	redistest.Eventually(t, "a send reaches the new master", func() bool {
		return sendOne(t, b, "m") == nil && successor.XLen(t.Context(), b.conn.Keys().Prefix("work")+"s:5").Val() > 0
	})
	t.Logf("the client left the old master %v after the promotion", time.Since(promoted))
}
