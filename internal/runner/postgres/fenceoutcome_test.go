package postgres

import (
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// clockPassed returns a time of Redis that is later than all that has happened, and earlier than all that follows.
func (r *rig) clockPassed() time.Time {
	now := func() time.Time { return must(r.redis.Client(r).Time(r.Context()).Result()).Truncate(time.Millisecond) }
	between := now().Add(time.Millisecond)
	redistest.Eventually(r, "the clock", func() bool { return now().After(between) })
	return between
}

func (r *rig) wantSignalBefore(uid string, deadline time.Time) {
	r.Helper()
	if mail := must(r.b.ReadJournal(r.Context(), "work", uid, 0, true)).Mail; len(mail) != 1 || mail[0].At.After(deadline) {
		r.Errorf("the mail is %+v, want one signal from before %v", mail, deadline)
	}
}

var paid = model.Effect{Kind: model.EffectSignal, Queue: "work", Text: "paid", Message: broker.Outgoing{MessageID: "order"}}

func TestASignalBehindTheFenceKeepsTheTimeOfItsCommit(t *testing.T) {
	tier.Slow(t)
	for name, commit := range map[string]func(r *rig){
		"during the fence": func(r *rig) {
			r.restartRedis()
			r.commitWithoutDatabase(paid)
		},
		"in a database, and lost": func(r *rig) {
			written := r.redis.Written(r)
			r.queue = "in"
			r.receive(1).claim().commit(paid).settle()
			r.loseWrites(written)
		},
		"of a webhook": func(r *rig) {
			r.restartRedis()
			must(r.b.SendWith(r.Context(), "work", broker.SendOptions{AsSignal: "paid", StoreWhileOff: true}, broker.Outgoing{MessageID: "order"}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newFencedRig(t, "")
			uid := r.start("order", "").UID
			r.step("wait", "").settle()
			r.send("", "payment")
			commit(r)
			deadline := r.clockPassed()
			r.sweepOnce()
			r.wantSignalBefore(uid, deadline)
		})
	}
}

// sweepOnce lifts the fence with no maintenance before, which might transmit what the sweep must.
func (r *rig) sweepOnce() {
	r.Helper()
	r.check(newSweeper(r.db).sweepIfDue(r.Context(), true))
	if strings.Contains(r.holds(), "!") {
		r.Fatalf("after a sweep, the databases hold %q", r.holds())
	}
}

// wantCancelled checks that a job has its cancel already, and that maintenance then ends it.
func (r *rig) wantCancelled(id string) {
	r.Helper()
	if job := must(r.b.Job(r.Context(), "work", id, "")); !job.Cancelling && job.Status != broker.JobCancelled {
		r.Fatalf("the cancel has not arrived: %+v", job)
	}
	redistest.Eventually(r, "the job to end", func() bool {
		r.messages("work")
		return must(r.b.Job(r.Context(), "work", id, "")).Status == broker.JobCancelled
	})
}

func TestACancelBehindTheFenceArrivesBeforeItsJobComesDue(t *testing.T) {
	tier.Slow(t)
	r := newFencedRig(t, "")
	r.send("", "refund")
	r.startWith(broker.Outgoing{MessageID: "order", Delay: time.Hour})
	r.restartRedis()
	r.commitWithoutDatabase(model.Effect{Kind: model.EffectCancelJob, Queue: "work", Message: broker.Outgoing{MessageID: "order"}})
	r.sweepOnce()
	r.wantCancelled("order")
}

func TestACancelThatCommitsDuringTheSweepArrivesBeforeTheFenceLifts(t *testing.T) {
	tier.Slow(t)
	r := newFencedRig(t, "")
	r.start("refund", "refund")
	running := r.receive(1).claim()
	r.startWith(broker.Outgoing{MessageID: "order", Delay: time.Hour})
	r.restartRedis()
	s := newSweeper(r.db)
	s.recovery.begin(must(r.db.owedRecovery(t.Context())))
	must(s.sweep(t.Context()))
	running.commit(model.Effect{Kind: model.EffectCancelJob, Queue: "work", Message: broker.Outgoing{MessageID: "order"}}).settle()
	r.check(s.endRecovery(t.Context()))
	r.wantCancelled("order")
}

func TestAWebhookBehindTheFenceIsStoredOnceAndInOrder(t *testing.T) {
	tier.Slow(t)
	r := newFencedRig(t, "")
	r.start("a", "one")
	written := r.redis.Written(t)
	r.runJob().settle()
	r.loseWrites(written)
	// The first has the id of a job that Redis takes for unfinished, and must not be dropped as its duplicate.
	for _, d := range []struct{ key, id, body string }{{"1", "a", "two"}, {"2", "b", "three"}, {"2", "b", "three"}} {
		options := broker.SendOptions{IdempotencyKey: d.key, StoreWhileOff: true}
		sent := must(r.b.SendWith(t.Context(), "work", options, broker.Outgoing{MessageID: d.id, Body: []byte(d.body)}))
		if receipt := sent.Receipts[0]; receipt.SequenceNumber != 0 || receipt.Duplicate {
			t.Errorf("the receipt of %+v is %+v", d, receipt)
		}
	}
	r.wantNoDelivery("work")
	r.sweepOnce()
	r.runJob().settle()
	r.runJob().settle()
	r.wantNoMessage()
	r.wantLogged("one two three")
}

// newBlindRig is a fenced rig whose hosts' scripts cannot call INFO. sighted is a client whose scripts can.
func newBlindRig(t *testing.T) (r *rig, sighted *redisbroker.Broker) {
	r = newJobRig(t, "")
	sighted = r.b
	blind := strings.NewReplacer("local info = redis.pcall('INFO',", "local info = redis.pcall('NOINFO',", "local info = pcall_('INFO',", "local info = pcall_('NOINFO',")
	r.b = must(redisbroker.Open(t.Context(), redisbroker.Options{URL: r.redis.URL(), Namespace: "shop", PatchScript: func(_, source string) string {
		return blind.Replace(source)
	}}))
	t.Cleanup(func() { _ = r.b.Close() })
	r.openAs("db", r.pg.URL)
	r.register()
	return r, sighted
}

func TestWithoutINFOACancelAfterAReconnectHidesNoCommit(t *testing.T) {
	tier.Slow(t)
	r, _ := newBlindRig(t)
	r.check(must(r.b.OpenReader(t.Context(), "work", model.ReaderOptions{Slots: 1, Limit: 1, Lease: time.Minute, Inbox: true})).Close(t.Context()))
	started := r.start("a", "one")
	written := r.redis.Written(t)
	running := r.receive(1).claim()
	r.loseWrites(written)
	r.recover() // the attempt has no receipt yet
	if job := must(r.b.CancelJob(t.Context(), "work", "a", "")); !job.Cancelling {
		t.Errorf("a job whose attempt can still commit is %s", job.Status)
	}
	running.commit(model.Effect{Kind: model.EffectJobResult, Queue: "work", Value: []byte("one")})
	r.sweep()
	r.wantJob("a", started.UID, "completed one")
	r.wantLogged("one")
}

func TestWithoutINFOAHostRaisesTheFenceWhenItReconnects(t *testing.T) {
	tier.Slow(t)
	r, sighted := newBlindRig(t)
	if report := r.report(); !report.FenceIsLate {
		t.Errorf("the report is %+v", report)
	}
	if holds := must(sighted.Fences().Holds(t.Context())); len(holds) != 1 || holds[0].IsRaised || !holds[0].IsLate {
		t.Errorf("an operator whose scripts can call INFO sees %+v", holds)
	}
	must(sighted.Send(t.Context(), "work", broker.Outgoing{MessageID: "order", Delay: time.Hour}))
	r.send("", "refund")
	written := r.redis.Written(t)
	r.queue = "in"
	r.receive(1).claim().commit(model.Effect{Kind: model.EffectCancelJob, Queue: "work", Message: broker.Outgoing{MessageID: "order"}}).settle()
	r.wantHolds("db in,work")

	r.loseWrites(written)
	first := must(r.db.owedRecovery(t.Context()))
	r.wantHolds("db! work")
	if _, err := r.b.Job(t.Context(), "work", "order", ""); err == nil || !strings.Contains(err.Error(), "cannot tell without INFO") {
		t.Errorf("behind the fence: %v", err)
	}
	r.restartRedis()
	if err := first.End(t.Context()); err == nil {
		t.Error("a sweep that began before a further restart has lifted the fence")
	}
	r.recover()
	r.wantCancelled("order")
	must(sighted.Job(t.Context(), "work", "order", ""))
}
