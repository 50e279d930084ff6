package redisbroker

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// failOnReindex makes an index that disagrees with its queue an error. Otherwise its repair would hide a script that forgets to update it.
func failOnReindex(name, source string) string {
	patched, known := withoutReindex.Load(name)
	if !known {
		patched = strings.Replace(source, "call('HINCRBY', c.P .. 'meta', 'reindexed', 1)", "error('the index of a fair queue is wrong')", 1)
		withoutReindex.Store(name, patched)
	}
	return patched.(string)
}

// withoutReindex has the results of failOnReindex, which each client of the conformance suite calls for every script.
var withoutReindex sync.Map

func TestADamagedFairIndexIsRebuilt(t *testing.T) {
	for _, lost := range []string{"fair:waiting", "fair:ring", "fair:keys"} {
		t.Run(lost, func(t *testing.T) {
			x, prefix := fairRig(t)
			x.send("q", 300, broker.Outgoing{Properties: map[string]string{"tenant": "a"}})
			x.send("q", 2, broker.Outgoing{Properties: map[string]string{"tenant": "b"}, SessionID: "s"})
			x.do(t, "DEL", prefix+lost)
			if got := x.drain("q", 8, 1, alwaysCommit); len(got) != 302 {
				t.Errorf("%d messages were delivered, want 302", len(got))
			}
			x.after(time.Minute)
			if keys := x.info("q").FairKeys; keys != 0 {
				t.Errorf("%d keys are left in an empty queue", keys)
			}
			x.audit()
		})
	}
}

func TestAStaleFairIndexDeliversNothingTwice(t *testing.T) {
	x, prefix := fairRig(t)
	x.send("q", 1, broker.Outgoing{})
	x.send("q", 1, broker.Outgoing{SessionID: "s"})
	x.send("q", 1, broker.Outgoing{SessionID: "s"})
	for _, key := range []string{"fair:waiting", "fair:ring"} {
		x.do(t, "COPY", prefix+key, prefix+key+"-before")
	}
	if got := x.receive("q", model.ReceiveOptions{Max: 2}); len(got) != 2 {
		t.Fatalf("received %d messages, want 2", len(got))
	}
	for _, key := range []string{"fair:waiting", "fair:ring"} {
		x.do(t, "RENAME", prefix+key+"-before", prefix+key)
	}
	if got, err := x.b.Receive(t.Context(), "q", model.ReceiveOptions{Max: 2}); err != nil || len(got) != 0 {
		t.Errorf("received %d messages that are locked, or behind a locked one: %v", len(got), err)
	}
	x.audit()
}

func TestALongBacklogIsIndexedInSteps(t *testing.T) {
	x := newRig(t, failOnReindex)
	x.send("q", 1500, broker.Outgoing{Properties: map[string]string{"tenant": "a"}})
	x.file("q")
	x.send("q", 1500, broker.Outgoing{Properties: map[string]string{"tenant": "b"}})
	x.configure("q", func(q *broker.QueueSettings) { q.Fairness.Key = "tenant" })
	x.send("q", 1, broker.Outgoing{Properties: map[string]string{"tenant": "c"}})
	want := []broker.KeyBacklog{{Key: "a", Waiting: 1500}, {Key: "b", Waiting: 1500}, {Key: "c", Waiting: 1}}
	if got := x.info("q").LargestKeys; !slices.Equal(got, want) {
		t.Errorf("largest keys: got %v, want %v", got, want)
	}
	var first []int64
	for _, d := range x.receive("q", model.ReceiveOptions{Max: 3}) {
		first = append(first, d.Unit.Messages[0].SequenceNumber)
	}
	if want := []int64{1, 1501, 3001}; !slices.Equal(first, want) {
		t.Errorf("first deliveries: got %v, want %v", first, want)
	}
}

func fairRig(t *testing.T) (x *rig, prefix string) {
	x = newRig(t, nil)
	x.configure("q", func(q *broker.QueueSettings) { q.Fairness.Key = "tenant" })
	return x, x.b.conn.Keys().Prefix("q")
}

// Without a host, nobody announces the next token. The receive sleeps until then: it makes few calls, and not one of its half-second polls.
func TestAWaitingReceiveSleepsUntilTheNextToken(t *testing.T) {
	s := redistest.Shared(t)
	b, err := Open(t.Context(), Options{URL: s.URL(), Namespace: redistest.Namespace(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	q := broker.DefaultQueue("q", false)
	q.RateLimit = broker.RateLimit{Rate: broker.Rate{Count: 20, Per: time.Second}, Burst: 1}
	if _, err := b.Apply(t.Context(), broker.Definitions{Queues: []broker.QueueSettings{q}}, false); err != nil {
		t.Fatal(err)
	}
	const messages = 10
	if _, err := b.Send(t.Context(), "q", make([]broker.Outgoing, messages)...); err != nil {
		t.Fatal(err)
	}
	receive := func() (lockedUntil time.Time) {
		got, err := b.Receive(t.Context(), "q", model.ReceiveOptions{Wait: time.Minute})
		if err != nil || len(got) != 1 {
			t.Fatalf("received %v, %v", got, err)
		}
		return got[0].LockedUntil
	}
	var gaps []time.Duration
	lines := monitor(t, s, func() {
		var last time.Time
		for i := range messages {
			lockedUntil := receive()
			if i > 0 {
				gaps = append(gaps, lockedUntil.Sub(last))
			}
			last = lockedUntil
		}
	})
	if shortest := slices.Min(gaps); shortest < 50*time.Millisecond {
		t.Errorf("gaps between deliveries at 20/s: %v", gaps)
	}
	redistest.Eventually(t, "a receive that wakes for its token, before the next poll", func() bool {
		if _, err := b.Send(t.Context(), "q", make([]broker.Outgoing, 2)...); err != nil {
			t.Fatal(err)
		}
		first := receive()
		return receive().Sub(first) < 500*time.Millisecond
	})
	scripts := 0
	for _, l := range lines {
		if w := monitorWords(l); len(w) > 3 && w[0] == "evalsha" && w[3] == b.conn.Keys().Prefix("q")+"meta" {
			scripts++
		}
	}
	if scripts > 10*messages {
		t.Errorf("%d script calls for %d messages", scripts, messages)
	}
}

func TestAFairQueueDeliversNothingThatExpiredWhileLocked(t *testing.T) {
	x, _ := fairRig(t)
	x.send("q", 1, broker.Outgoing{TTL: time.Second})
	r, req := x.reader("q", 1, 1)
	rep, err := r.Turn(t.Context(), req)
	x.ok(err)
	x.after(time.Second)
	req.Settle = []model.Settlement{{Unit: rep.Units[0], Verdict: model.VerdictRelease}}
	if rep, err = r.Turn(t.Context(), req); err != nil || len(rep.Units) != 0 {
		t.Errorf("received %d expired messages, %v", len(rep.Units), err)
	}
	x.wantCounts("q", broker.Counts{})
	x.audit()
}

func ofTenant(tenant, session string) broker.Outgoing {
	return broker.Outgoing{SessionID: session, Properties: map[string]string{"tenant": tenant}}
}

func TestAFairKeyAtItsLimitHidesNoSessionOfAnother(t *testing.T) {
	x := newRig(t, failOnReindex)
	x.configure("q", func(q *broker.QueueSettings) { q.Fairness = broker.Fairness{Key: "tenant", MaxConcurrency: 1} })
	x.send("q", 1, ofTenant("a", "running"))
	x.receive("q", model.ReceiveOptions{})
	x.send("q", 1, ofTenant("a", "held back"))
	x.send("q", 40, ofTenant("b", "")) // more than are searched for a session
	x.send("q", 1, ofTenant("b", "wanted"))
	if got := x.receive("q", model.ReceiveOptions{NextSession: true})[0].Unit.Messages[0].SessionID; got != "wanted" {
		t.Errorf("received the session %q", got)
	}
	x.audit()
}

func TestAFairTurnThatResumesKeysWakesOtherReaders(t *testing.T) {
	x := newRig(t, failOnReindex)
	x.configure("q", func(q *broker.QueueSettings) {
		q.Fairness = broker.Fairness{Key: "tenant", Rate: broker.Rate{Count: 1, Per: time.Second}, Burst: 1}
	})
	x.send("q", 2, ofTenant("a", ""))
	x.send("q", 2, ofTenant("b", ""))
	x.drain("q", 2, 1, alwaysCommit)
	asleep := func() bool {
		return x.server().HGet(t.Context(), x.b.conn.Keys().Prefix("q")+"meta", "asleep").Val() == "1"
	}
	r, req := x.reader("q", 1, 1)
	for want := range 2 { // the second turn comes after the tokens, and before maintenance
		if rep, err := r.Turn(t.Context(), req); err != nil || len(rep.Units) != want || want == 0 && !asleep() {
			t.Fatalf("received %d units, %v; want %d", len(rep.Units), err, want)
		}
		x.clock.Add(1000)
	}
	x.after(0)
	if asleep() {
		t.Error("the readers sleep, although a key has a message and a token")
	}
}

func TestAFairQueueCountsATimerBehindALockedMessage(t *testing.T) {
	x := newRig(t, failOnReindex)
	x.configure("to", byTenant)
	e := x.dialog(1)
	x.ok(x.b.Timer(t.Context(), e.FarHandle, time.Second, "", "", 0))
	x.receive("to", model.ReceiveOptions{})
	x.after(time.Second)
	same(t, "largest keys", x.info("to").LargestKeys, []broker.KeyBacklog{{Waiting: 1, InFlight: 1}})
}
