package redisbroker

import (
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// attempt delivers the next unit of a queue and settles it with s. The unit is nil when nothing is ready.
func (x *rig) attempt(queue string, top int, s model.Settlement) model.SettleResult {
	x.t.Helper()
	r, req := x.reader(queue, 1, top)
	defer func() { x.ok(r.Close(x.t.Context())) }()
	rep, err := r.Turn(x.t.Context(), req)
	x.ok(err)
	if len(rep.Units) == 0 {
		return model.SettleResult{}
	}
	s.Unit = rep.Units[0]
	rep, err = r.Turn(x.t.Context(), model.TurnRequest{Settle: []model.Settlement{s}})
	x.ok(err)
	return rep.Results[0]
}

func postponement(pause, limit time.Duration) model.Settlement {
	return model.Settlement{Verdict: model.VerdictPostpone, FailReason: model.ReasonRemoteUnavailable, FailText: "503", Pause: pause, MaxPostponement: limit}
}

func (x *rig) wantAttempt(queue string, top int, s model.Settlement, want model.Consequence) *broker.Message {
	x.t.Helper()
	res := x.attempt(queue, top, s)
	if res.Unit == nil || res.Consequence != want {
		x.t.Fatalf("the attempt led to %+v, want consequence %d", res, want)
	}
	return &res.Unit.Messages[0]
}

func (x *rig) wantNothingReady(queue string) {
	x.t.Helper()
	if res := x.attempt(queue, 1, model.Settlement{Verdict: model.VerdictRelease}); res.Unit != nil {
		x.t.Fatalf("%s delivered message %d too early", queue, res.Unit.Messages[0].SequenceNumber)
	}
}

func TestPostponementCountsNothingAndBacksOff(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.configure("q", func(q *broker.QueueSettings) {
		q.Poison.On, q.Poison.Scope, q.Retry.Initial, q.MaxDelivery = true, "queue", 0, 3
	})
	x.send("q", 3, broker.Outgoing{SessionID: "s"})
	for i := range 12 {
		m := x.wantAttempt("q", 3, postponement(-1, 0), model.Postponed)
		if m.MessageID != "0" || m.DeliveryCount+m.PoisonCount != 0 || model.Postponements(m) != i {
			t.Fatalf("attempt %d got %+v", i, m)
		}
		pause := min(time.Second<<i, 5*time.Minute)
		x.after(pause*3/4 - time.Millisecond)
		x.wantNothingReady("q")
		x.audit()
		x.after(pause/4 + time.Millisecond)
	}
	waiting, err := x.b.Peek(t.Context(), "q", 0, 1)
	x.ok(err)
	if waiting[0].LastError != "RemoteUnavailable: 503" {
		t.Errorf("last error %q", waiting[0].LastError)
	}
	x.wantOrder("q", "0", "1", "2")
	x.audit()
}

func TestPostponementEndsInTheDeadLetterQueue(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.send("q", 1, broker.Outgoing{Properties: map[string]string{"a": "b"}})
	s := postponement(40*time.Minute, time.Hour)
	x.wantAttempt("q", 1, s, model.Postponed)
	x.after(40*time.Minute - time.Millisecond)
	x.wantNothingReady("q")
	x.after(time.Millisecond)
	x.wantAttempt("q", 1, s, model.Postponed)
	x.after(20 * time.Minute) // the pause ends with the limit
	canary := s
	canary.Trial = true
	x.wantAttempt("q", 1, canary, model.Postponed)
	x.after(40 * time.Minute)
	x.wantAttempt("q", 1, s, model.DeadLettered)
	x.audit()
	dead, err := x.b.Peek(t.Context(), "q/$DeadLetterQueue", 0, 1)
	x.ok(err)
	if m := dead[0]; m.Dead.Reason != model.ReasonRemoteUnavailable || m.DeliveryCount != 0 || model.Postponements(&m) != 4 || len(m.Dead.Attempts) != 4 {
		t.Errorf("dead letter %+v, %+v", m, m.Dead)
	}
	x.wantAttempt("q/$DeadLetterQueue", 1, postponement(time.Second, time.Millisecond), model.Postponed)
	x.resubmitOne("q", dead[0].SequenceNumber)
	if m := x.wantAttempt("q", 1, s, model.Postponed); model.Postponements(m) != 0 || m.Properties["a"] != "b" {
		t.Errorf("the resubmitted message has %v", m.Properties)
	}
	x.audit()
}

func TestAPostponedMessageStillExpires(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.configure("q", func(q *broker.QueueSettings) { q.DeadLetterTTL = true })
	x.send("q", 1, broker.Outgoing{TTL: time.Minute})
	x.wantAttempt("q", 1, postponement(time.Hour, 0), model.Postponed)
	x.after(time.Minute)
	x.wantCounts("q", broker.Counts{DeadLetter: 1})
	x.audit()
}

func TestFailuresCountBetweenPostponements(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.configure("q", func(q *broker.QueueSettings) { q.MaxDelivery = 2 })
	x.send("q", 1, broker.Outgoing{})
	failure := model.Settlement{Verdict: model.VerdictRollback, FailReason: model.ReasonTrap}
	x.wantAttempt("q", 1, failure, model.RolledBack)
	x.wantAttempt("q", 1, postponement(time.Second, 0), model.Postponed)
	x.after(time.Second)
	x.wantAttempt("q", 1, failure, model.DeadLettered)
}
