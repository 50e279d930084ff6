package brokertest

import (
	"time"

	"parley/broker"
	"parley/internal/model"
)

// retentionRules are about messages that are kept (RT).
var retentionRules = []test{
	{"received is kept as 0, ready as 1, sent as 3 (RT-2)", retainedStatuses},
	{"what is kept is no backlog (RT-6)", keptIsNoBacklog},
	{"END removes all that is kept, and END of the far side nothing (RT-4)", func(e *env) {
		for _, code := range []int{0, 12} {
			c, h := e.retention.dialog()
			e.dialog.end(c, code)
			e.equal("after the far side's END", len(e.retention.kept(h)) >= 3, true)
			e.dialog.end(h, 0)
			e.equal("after END", e.queue(workQueue).Counts.Retained, 0)
			_, err := e.h.Broker.Retained(e.ctx, h)
			e.equal("rows of the ended side", []any{e.retention.rows(h), err == nil}, "[[] true]")
		}
	}},
	{"what is kept stays in order when a parked dead letter returns", keptInOrderAfterParking},
	{"a rollback keeps nothing (RT-5)", keptRolledBack},
	{"a commit beside a rollback keeps its own (RT-5)", keptBesideRefused},
	{"both sides on one queue keep their own (RT-8)", keptOnOneQueue},
	{"no sends from a queue that is off and retains (RT-7)", func(e *env) {
		_, h := e.retention.dialog()
		e.status(workQueue, broker.QueueOff)
		_, err := e.h.Broker.SendOn(e.ctx, h, message("x"))
		e.wantErr("send from a queue that is off and retains", err, broker.ErrSendRetention)
		e.alter(workQueue, func(q *broker.QueueSettings) { q.Retention = false })
		e.dialog.say(h, "y")
		e.equal("without retention", e.drainAll(homeQueue), "[r0 y]")
	}},
	{"switching retention concerns what comes later (RT-9)", func(e *env) {
		c, h := e.retention.dialog()
		e.alter(workQueue, func(q *broker.QueueSettings) { q.Retention = false })
		e.dialog.say(c, "m2")
		e.dialog.say(h, "r1")
		e.equal("drained", e.drainAll(workQueue), "[m1 m2]")
		e.equal("kept", e.retention.rows(h), "[m0=0 r0=3]")
		e.dialog.end(h, 0)
		e.equal("after END", e.queue(workQueue).Counts.Retained, 0)
	}},
	{"messages of the system are kept too (RT-10)", func(e *env) {
		c, h := e.retention.dialog()
		e.dialog.timer(h, time.Second)
		e.dialog.end(c, 12)
		e.advance(time.Second)
		w := e.open(workQueue, 1)
		for _, id := range []string{"Timer", "Error", "m1"} {
			w.commit(w.one(id))
		}
		e.equal("kept", e.retention.rows(h), "[m0=0 m1=0 r0=3 Error=0 Timer=0]")
	}},
	{"a handler reads what is kept before its END (RT-11)", func(e *env) {
		c, h := e.retention.dialog()
		e.dialog.say(c, "undo")
		w := e.open(workQueue, 1)
		w.commit(w.one("m1"))
		u := w.one("undo")
		e.equal("kept", e.retention.rows(h), "[m0=0 m1=0 r0=3 undo=1]")
		w.commit(u, model.Effect{Kind: model.EffectSend, Conversation: h, Message: message("undone")},
			model.Effect{Kind: model.EffectEnd, Conversation: h})
		e.equal("after END", e.queue(workQueue).Counts.Retained, 0)
		e.equal("far side", e.drainAll(homeQueue), "[r0 undone EndDialog]")
	}},
	{"the side of the initiator keeps too (RT-2)", func(e *env) {
		e.alter(homeQueue, func(q *broker.QueueSettings) { q.Retention = true })
		c := e.dialog.begin()
		e.dialog.say(c, "m0")
		e.dialog.say(e.dialog.target("m0"), "r0", "r1")
		w := e.open(homeQueue, 1)
		w.commit(w.one("r0"))
		e.equal("kept", e.retention.rows(c), "[m0=3 r0=0 r1=1]")
		e.equal("target", e.queue(workQueue).Counts.Retained, 0)
	}},
	{"a dead letter of a unit is not kept", keptBesideSingles},
}

func retainedStatuses(e *env) {
	_, h := e.retention.dialog()
	e.equal("kept", e.retention.rows(h), "[m0=0 m1=1 r0=3]")
	for _, m := range e.retention.kept(h) {
		to := workSvc
		if m.RetainedStatus == 3 {
			to = homeSvc
		}
		e.equal("service of "+name(m.Message), m.Service, to)
	}
	w := e.open(workQueue, 1)
	u := w.one("m1")
	e.equal("in a unit", e.retention.rows(h), "[m0=0 m1=1 r0=3]")
	w.commit(u)
	e.equal("committed", e.retention.rows(h), "[m0=0 m1=0 r0=3]")
	e.equal("far side has its own", e.drainAll(homeQueue), "[r0]")
}

func keptIsNoBacklog(e *env) {
	c, h := e.retention.dialog()
	e.equal("received", e.drainAll(workQueue), "[m1]")
	w := e.open(workQueue, 1)
	w.none()
	counts := e.snapshot(workQueue).Counts
	e.equal("counts", []int64{counts.Ready, counts.Total, counts.Retained}, "[0 0 3]")
	e.equal("asleep", e.snapshot(workQueue).Asleep, true)
	e.dialog.say(h, "r1") // the retained copy of r1 stays on this queue
	got, err := e.h.Broker.Receive(e.ctx, workQueue, model.ReceiveOptions{Max: 1, Top: 10, Conversation: h})
	e.equal("received again", []any{len(got), err}, "[0 <nil>]")
	e.equal("kept", e.queue(workQueue).Counts.Retained, 4)
	e.equal("still asleep", e.snapshot(workQueue).Asleep, true)
	e.dialog.say(c, "m2")
	e.equal("woken by what arrived", e.snapshot(workQueue).Asleep, false)
}

func keptRolledBack(e *env) {
	c, h := e.retention.dialog()
	send := model.Effect{Kind: model.EffectSend, Conversation: h, Message: message("never")}
	w := e.open(workQueue, 1)
	r := w.settle(commit(w.one("m1"), send, model.Effect{Kind: model.EffectEnd, Conversation: c}))
	e.equal("consequence", r.Consequence, model.Refused)
	e.equal("kept", e.retention.rows(h), "[m0=0 m1=1 r0=3]")
	for want, st := range map[model.Consequence]model.Settlement{model.RolledBack: failure(nil), model.Released: release(nil)} {
		st.Unit, st.Effects = w.one("m1"), []model.Effect{send}
		w.want(want, st)
		e.equal("kept", e.retention.rows(h), "[m0=0 m1=1 r0=3]")
	}
	w.want(model.DeadLettered, model.Settlement{Unit: w.one("m1"), Verdict: model.VerdictDeadLetter, Reason: "bad"})
	e.equal("kept", e.retention.rows(h), "[m0=0 r0=3]")
	e.equal("count", e.queue(workQueue).Counts.Retained, 2)
}

// keptBesideRefused settles two units in one turn, of which one is rejected: what the other received and sent is kept.
func keptBesideRefused(e *env) {
	c, h := e.retention.dialog()
	d := e.dialog.begin()
	e.dialog.say(d, "n0")
	g := e.dialog.target("n0")
	w := e.open(workQueue, 2)
	units := w.receive().Units
	e.equal("received", names(units), "[m1 n0]")
	var settle []model.Settlement
	for _, u := range units {
		own := u.Messages[0].Conversation
		st := commit(u, model.Effect{Kind: model.EffectSend, Conversation: own, Message: message("r1")})
		if own == h { // add an END of another queue's conversation, so that this commit is rejected
			st.Effects = append(st.Effects, model.Effect{Kind: model.EffectEnd, Conversation: c})
		}
		settle = append(settle, st)
	}
	if _, err := w.turn(model.TurnRequest{Settle: settle}); err != nil {
		e.t.Fatal(err)
	}
	e.equal("of the refused one", e.retention.rows(h), "[m0=0 m1=1 r0=3]")
	e.equal("of the other", e.retention.rows(g), "[n0=0 r1=3]")
	e.equal("count", e.queue(workQueue).Counts.Retained, 4)
	e.dialog.end(d, 0)
	e.dialog.end(g, 0)
	e.equal("count after END of the other", e.queue(workQueue).Counts.Retained, 2)
}

func keptOnOneQueue(e *env) {
	e.apply(broker.Definitions{Services: []broker.Service{{Name: "//t/Twin", Queue: homeQueue, Contracts: []string{broker.ContractDefault}}}})
	e.alter(homeQueue, func(q *broker.QueueSettings) { q.Retention = true })
	c := e.dialog.beginWith("//t/Twin", "")
	e.dialog.say(c, "m0")
	h := e.stored(homeQueue, "m0").Conversation
	e.equal("sender's copy", e.retention.rows(c), "[m0=3]")
	e.equal("receiver's row", e.retention.rows(h), "[m0=1]")
	e.equal("received once", e.drainAll(homeQueue), "[m0]")
	e.equal("receiver's row", e.retention.rows(h), "[m0=0]")
	e.dialog.end(c, 0)
	e.equal("after the sender's END", []any{e.retention.rows(c), e.retention.rows(h)}, "[[] [m0=0 EndDialog=1]]")
	e.dialog.end(h, 0)
	e.equal("after both", e.queue(homeQueue).Counts.Retained, 0)
}

func keptBesideSingles(e *env) {
	e.alter(workQueue, func(q *broker.QueueSettings) { q.Retention = true })
	h := e.dialog.begunTarget("m0", "m1", "m2")
	w := e.open(workQueue, 1)
	w.top = 3
	w.commit(w.one("m0", "m1", "m2"), bury(1, "Bad"))
	e.equal("kept", e.retention.rows(h), "[m0=0 m2=0]")
	e.audit()
}

func keptInOrderAfterParking(e *env) {
	e.alter(workQueue, func(q *broker.QueueSettings) { q.Retention, q.OnDeadLetter = true, "park" })
	e.dialog.say(e.dialog.begin(), "m1", "m2", "m3")
	w := e.open(workQueue, 1)
	u := w.one("m1")
	for range 2 {
		w.want(model.DeadLettered, deadLetter(u))
		w.close()
		e.advance(time.Hour)
		e.parking.resubmit(e.dead(workQueue)[0].SequenceNumber)
		w = e.open(workQueue, 1)
		u = w.one("m1")
		waited, _ := u.Messages[0].WaitUntil(time.Now())
		e.equal("its wait began at the resubmit", waited < time.Hour, true)
	}
	w.commit(u)
	e.equal("handled", w.drain(), "[m2 m3]")
	var kept []string
	for _, m := range e.retention.kept(u.Messages[0].Conversation) {
		kept = append(kept, name(m.Message))
	}
	e.equal("kept", kept, "[m1 m2 m3]")
}
