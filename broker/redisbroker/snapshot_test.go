package redisbroker

import (
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// streamNodes is the number of nodes in a stream. Redis 8.8 cannot load a snapshot in which one of them has no entries.
func streamNodes(t testing.TB, s *redistest.Server, stream string) int64 {
	t.Helper()
	info, err := s.Client(t).XInfoStream(t.Context(), stream).Result()
	if err != nil {
		t.Fatal(err)
	}
	return info.RadixTreeKeys
}

func restartFromSnapshot(t testing.TB, s *redistest.Server) {
	t.Helper()
	if err := s.Client(t).Save(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	s.Restart(t)
}

// settleAroundADeletedEntry settles the last message of q first, and then all before it in one call.
func settleAroundADeletedEntry(x *rig) (stream string) {
	x.send("q", 8, broker.Outgoing{SessionID: "a"})
	x.send("q", 1, broker.Outgoing{SessionID: "b"})
	x.settle("q", x.receive("q", model.ReceiveOptions{Session: "b"}), model.Settlement{})
	if got := x.drain("q", 1, 8, alwaysCommit); len(got) != 8 {
		x.t.Fatalf("committed %v", got)
	}
	return x.b.conn.Keys().Prefix("q") + "s:5"
}

func TestTheServerRestartsFromItsSnapshot(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	x := newRigOn(t, s, nil)
	if nodes := streamNodes(t, s, settleAroundADeletedEntry(x)); nodes != 0 {
		t.Errorf("the empty stream has %d nodes", nodes)
	}
	x.send("out", 3, broker.Outgoing{})
	restartFromSnapshot(t, s)
	x.wantOrder("out", numbered(3)...)
	x.audit()
}

func TestTheServerRestartsFromItsSnapshotAfterAnEarlierRelease(t *testing.T) {
	t.Parallel()
	trimAsEarlierReleases := func(_, source string) string {
		return strings.Replace(source, "'MINID', last .. '-0')", "'MINID', last .. '-1')", 1)
	}
	for name, later := range map[string]int{"an empty stream": 0, "a stream with later messages": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodeOfNine := redistest.Config("stream-node-max-entries 9")
			master := redistest.Start(t, nodeOfNine)
			replica := master.StartReplica(t, nodeOfNine)
			x := newRigOn(t, master, trimAsEarlierReleases)
			stream := settleAroundADeletedEntry(x)
			x.send("q", later, broker.Outgoing{})
			wantNodes := int64(min(later, 1))
			if nodes := streamNodes(t, master, stream); nodes != wantNodes+1 {
				t.Logf("this server drops an empty node by itself: the stream has %d", nodes)
			}
			x.after(0)
			x.b.maintainer.AwaitChores()
			if nodes := streamNodes(t, master, stream); nodes != wantNodes {
				t.Fatalf("the stream has %d nodes, want %d", nodes, wantNodes)
			}
			x.ok(master.Client(t).Set(t.Context(), "replicated", 1, 0).Err())
			redistest.Eventually(t, "the replica", func() bool { return replica.Client(t).Exists(t.Context(), "replicated").Val() == 1 })
			if nodes := streamNodes(t, replica, stream); nodes != wantNodes {
				t.Errorf("the replica's stream has %d nodes, want %d", nodes, wantNodes)
			}
			restartFromSnapshot(t, master)
			x.send("q", 1, broker.Outgoing{MessageID: "next"})
			x.wantOrder("q", append(numbered(later), "next")...)
			x.audit()
		})
	}
}
