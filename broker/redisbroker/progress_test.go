package redisbroker

import (
	"context"
	"errors"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/tier"
)

func TestTransmissionDrainsOnAFullRedis(t *testing.T) {
	x := newRig(t, nil)
	x.configure("q", forwardToOut)
	x.ok(x.b.SetStatus(t.Context(), "out", broker.QueueOff))
	x.send("q", 100, broker.Outgoing{SessionID: "s", Body: make([]byte, 20_000)})
	x.do(t, "CONFIG", "SET", "maxmemory", 1)
	x.after(time.Second)
	x.wantBlocked("q", "transmission to queue:out", "is off")
	x.ok(x.b.SetStatus(t.Context(), "out", broker.QueueActive))
	x.after(time.Second)
	x.wantOrder("out", numbered(100)...)
	x.wantResumed("q", "transmission to queue:out")
}

func TestFanOutGoesOnUpToAFullSubscription(t *testing.T) {
	x := newRig(t, nil)
	small, large := x.topic(1 << 20)
	x.send("t", 20, broker.Outgoing{SessionID: "s", Body: make([]byte, 100_000), Delay: time.Second})
	x.after(time.Second)
	x.wantCounts(large, broker.Counts{Ready: 10})
	x.wantBlocked("t", "fan-out", small+" is full")
	x.send("t", 1, broker.Outgoing{MessageID: "direct", SessionID: "s"}) // it would fit, but must not overtake
	x.wantOrder(small, numbered(10)...)
	x.after(time.Second)
	x.wantOrder(large, append(numbered(20), "direct")...)
	x.wantResumed("t", "fan-out")
}

func TestManyCronTimersFireAtEveryInstant(t *testing.T) {
	tier.Slow(t)
	const timers = 1600 // several calls of due
	x := newRig(t, nil)
	for range timers {
		x.ok(x.b.Timer(t.Context(), x.dialog(0).Handle, 0, "@every 1s", "", 0))
	}
	for run := range 3 {
		if run == 1 {
			x.do(t, "CONFIG", "SET", "maxmemory", 1) // they are re-armed on a full Redis too
		}
		x.clock.Add(1000)
		for range 3 { // passes overlap with the re-arming that earlier ones started
			x.b.maintainer.HintDue(x.b.conn.Keys().Prefix("from"), 1)
			x.after(0)
		}
		if fired := len(x.drain("from", 200, 1, alwaysCommit)); fired != timers {
			t.Fatalf("run %d: %d of %d timers fired", run, fired, timers)
		}
	}
}

func TestForwardingPassesDeferredMessages(t *testing.T) {
	x := newRig(t, nil)
	x.send("q", 1205, broker.Outgoing{})
	x.settle("q", x.receive("q", model.ReceiveOptions{Max: 1200}), model.Settlement{Verdict: model.VerdictDefer})
	x.configure("q", forwardToOut)
	x.after(time.Second)
	x.wantCounts("out", broker.Counts{Ready: 5})
	x.audit()
}

func TestRetentionPassesLockedDeadLetters(t *testing.T) {
	x, dlq := newRig(t, nil), broker.FormatDeadLetterPath("q")
	x.configure("q", func(q *broker.QueueSettings) { q.KeepDead = time.Minute })
	x.send("q", 410, broker.Outgoing{})
	x.settle("q", x.receive("q", model.ReceiveOptions{Max: 410}), model.Settlement{Verdict: model.VerdictDeadLetter, Reason: "Bad"})
	locked := x.receive(dlq, model.ReceiveOptions{Max: 400, Lock: 5 * time.Minute})
	x.clock.Add(61_000)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second) // without a cursor it never returns
	defer cancel()
	if q, err := x.b.Queue(ctx, "q"); err != nil || q.Counts.DeadLetter != 400 {
		t.Fatalf("%d dead letters are left, %v; want the 400 that are locked", q.Counts.DeadLetter, err)
	}
	x.wantBlocked("q", "dead letter retention", "locked")
	x.settle(dlq, locked, model.Settlement{Verdict: model.VerdictRelease})
	x.after(2 * time.Second)
	x.wantCounts("q", broker.Counts{})
	x.wantResumed("q", "dead letter retention")
}

func TestExpiryPassesLockedMessages(t *testing.T) {
	x := newRig(t, nil)
	x.send("q", 700, broker.Outgoing{TTL: time.Second})
	x.receive("q", model.ReceiveOptions{Max: 600})
	x.after(time.Second)
	x.wantCounts("q", broker.Counts{Locked: 600})
	x.audit()
}

func TestEndFreesFiledMessagesWithoutAReader(t *testing.T) {
	x := newRig(t, nil)
	e := x.dialog(600)
	x.file("to")
	x.ok(x.b.End(t.Context(), e.FarHandle, model.Ending{}, 0))
	x.after(0)
	if left := x.info("to").Bytes; left != 0 {
		t.Errorf("%d bytes are left", left)
	}
	x.audit()
}

func TestAnUnansweredEndExpiresWithTheDialog(t *testing.T) {
	x := newRig(t, nil)
	x.ok(x.b.SetStatus(t.Context(), "to", broker.QueueDisabled))
	e := x.dialog(1)
	x.ok(x.b.End(t.Context(), e.Handle, model.Ending{Code: 1, Text: "cancelled"}, 0))
	x.after(time.Hour - time.Second)
	if got, err := x.b.Endpoint(t.Context(), e.Handle); err != nil || got.State != "DO" {
		t.Fatalf("within its lifetime the endpoint is %q, %v", got.State, err)
	}
	x.after(time.Second)
	if got, err := x.b.Endpoint(t.Context(), e.Handle); !errors.Is(err, broker.ErrUnknownConversation) {
		t.Errorf("after its lifetime the endpoint is %q, %v", got.State, err)
	}
	x.audit()
}

func TestLongListsWorkWithoutTheOptionalCommands(t *testing.T) {
	for _, prepare := range []func(*rig, int) func(){expiryBehindLive, moveFiled} {
		x := newRig(t, nil)
		x.do(t, "ACL", "SETUSER", "default", "-lset", "-renamenx")
		prepare(x, 300)()
		x.audit()
	}
}

func TestDeadLetterRetentionCountsFromTheDeadLetter(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.configure("q", func(q *broker.QueueSettings) { q.KeepDead = time.Hour })
	x.send("q", 2, broker.Outgoing{})
	for range 2 {
		x.after(50 * time.Minute)
		x.settle("q", x.receive("q", model.ReceiveOptions{}), model.Settlement{Verdict: model.VerdictDeadLetter})
	}
	for _, want := range []int64{1, 1, 0} {
		x.after(25 * time.Minute)
		if got := x.info("q").Counts.DeadLetter; got != want {
			t.Fatalf("%d dead letters are left, want %d", got, want)
		}
	}
}
