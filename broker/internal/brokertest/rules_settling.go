package brokertest

import (
	"context"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// settlingRules are about how a unit ends: once, as a whole, and in order.
var settlingRules = []test{
	{"the order stays after a failure and a crash (G2)", orderAfterFailure},
	{"a rollback whose reply is lost counts once", lostRollback},
	{"a refused commit whose reply is lost sends nothing (G1)", lostRefusal},
	{"a refused unit leaves no trace in the next one of its turn (G1)", refusedLeavesNoTrace},
	{"a turn whose reply is lost loses nothing and doubles nothing (G1)", lostTurnReply},
	{"a handover whose reply is lost is repeated (G1)", lostHandOver},
	{"a turn whose caller has given up settles all the same, and hands out nothing", settlesForNobody},
	{"records of failed attempts go with their messages", attemptsForgotten},
	{"a commit that arrives twice happens once (G1)", lateCommit},
	{"a turn that hands over and receives gives each message once", handOverAndReceive},
	{"a unit of two conversations is followed by one handover", twoConversations},
	{"a rollback puts everything back as it was (RC-8)", rollbackRestores},
	{"what failed in a unit of several is alone until it is settled", aloneUntilSettled},
	{"a timer that overtakes what failed comes without it", aloneBehindTimer},
	{"what failed is alone in its group of several conversations", aloneInSharedGroup},
}

func orderAfterFailure(e *env) {
	c1, c2 := e.dialog.begin(), e.dialog.begin()
	for i := range 5 {
		e.dialog.say(c1, numbered("m", 5)[i])
		e.dialog.say(c2, numbered("n", 5)[i])
	}
	w := e.open(workQueue, 4)
	fail := func() {
		for _, u := range w.receive().Units {
			if name(u.Messages[0]) == "m0" {
				w.want(model.RolledBack, pause(u, time.Second))
			} else {
				w.want(model.Released, release(u))
			}
		}
	}
	fail()
	e.equal("meanwhile", w.drain(), numbered("n", 5))
	e.advance(2 * time.Second)
	w.one("m0") // and its host is killed
	e.expire()
	v := e.openAt(e.h.Peer, workQueue, 4)
	u := v.one("m0")
	e.equal("attempts before", u.Messages[0].DeliveryCount, 2)
	v.commit(u)
	e.equal("then", v.drain(), numbered("m", 5)[1:])
}

func lostRollback(e *env) {
	e.send(workQueue, "m")
	w := e.open(workQueue, 1)
	u := w.one("m")
	e.h.LoseReply(0, 1)
	rep := w.settleTake(failure(u)) // comes back at once and is delivered again in the same step
	e.equal("handed out again", names(rep.Units), "[m]")
	e.equal("count", rep.Units[0].Messages[0].PoisonCount, 1)
	e.equal("stored", e.stored(workQueue, "m").PoisonCount, 1)
}

func lostRefusal(e *env) {
	e.dialog.say(e.dialog.begin(), "c")
	h := e.dialog.target("c")
	e.dialog.end(h, 0)
	e.send(workQueue, "m")
	w := e.open(workQueue, 1)
	u := w.one("m")
	e.h.LoseReply(0, 1)
	r := w.settle(commit(u, sendTo(sinkQueue, "out"), model.Effect{Kind: model.EffectSend, Conversation: h, Message: message("x")}))
	if r.Consequence == model.Committed {
		e.t.Errorf("a refused commit was reported as committed")
	}
	e.equal("sent", e.drainAll(sinkQueue), "[]")
	w.one("m")
}

func refusedLeavesNoTrace(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m")
	h := e.dialog.target("m")
	e.dialog.say(e.dialog.begin(), "n")
	gone := e.dialog.target("n")
	e.dialog.end(gone, 0)
	e.equal("drained", e.drainAll(workQueue), "[m]")
	e.send(workQueue, "p0", "p1")
	w := e.open(workQueue, 2)
	units := w.receive().Units
	say := func(h, id string) model.Effect {
		return model.Effect{Kind: model.EffectSend, Conversation: h, Message: message(id)}
	}
	rep, err := w.turn(model.TurnRequest{Settle: []model.Settlement{
		commit(units[0], model.Effect{Kind: model.EffectEnd, Conversation: h}, say(gone, "never")),
		commit(units[1], say(h, "r")),
	}})
	if err != nil {
		e.t.Fatal(err)
	}
	e.equal("consequences", []model.Consequence{rep.Results[0].Consequence, rep.Results[1].Consequence},
		[]model.Consequence{model.Refused, model.Committed})
	e.equal("state", e.dialog.endpoint(h).State, broker.StateConversing)
	e.equal("counts of the other unit", e.snapshot(workQueue).Attempts, 1)
}

func lostTurnReply(e *env) {
	for lost := 1; lost <= 3; lost++ { // above 1, the replies to the reader's recovery call and to its retry are lost too
		e.send(workQueue, "m")
		w := e.open(workQueue, 1)
		e.h.LoseReply(0, lost)
		u := w.one("m")
		e.equal("counts after a lost reply", []int{u.Messages[0].PoisonCount, u.Messages[0].DeliveryCount}, "[0 0]")
		e.snapshot(workQueue)
		e.h.LoseReply(0, lost)
		w.commit(u, model.Effect{Kind: model.EffectSendTo, Queue: sinkQueue, Message: message("out")})
		e.equal("sent on", len(e.snapshot(sinkQueue).Messages), lost)
		e.equal("left", len(e.snapshot(workQueue).Messages), 0)
		w.close()
	}
}

func settlesForNobody(e *env) {
	e.sendSession(workQueue, "a", "m0", "m1")
	w := e.open(workQueue, 1)
	u := w.one("m0")
	ctx, cancel := context.WithCancel(e.ctx)
	cancel()
	rep, err := w.r.Turn(ctx, model.TurnRequest{Settle: []model.Settlement{commit(u)}, Free: []int{0}, Top: 1})
	if err != nil || len(rep.Results) != 1 || rep.Results[0].Consequence != model.Committed || len(rep.Units) > 0 {
		e.t.Fatalf("the turn ended with %+v, %v", rep, err)
	}
	w.slots[0] = nil
	w.commit(w.one("m1"))
}

func lostHandOver(e *env) {
	e.sendSession(workQueue, "a", "m0", "m1", "m2")
	w := e.open(workQueue, 1)
	u := w.one("m0")
	e.h.LoseReply(0, 1)
	rep := w.settleTake(commit(u))
	e.equal("consequence", rep.Results[0].Consequence, model.Committed)
	e.equal("handed over", names(rep.Units), "[m1]")
	e.h.LoseCall(0, 1)
	rep = w.settleTake(commit(rep.Units[0]))
	e.equal("consequence of a call that was lost", rep.Results[0].Consequence, model.Committed)
	e.equal("handed over", names(rep.Units), "[m2]")
	e.snapshot(workQueue)
	w.commit(rep.Units[0])
}

func attemptsForgotten(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m0")
	w := e.open(workQueue, 1)
	u := w.one("m0")
	w.fail(u)
	e.equal("records", e.snapshot(workQueue).Attempts, 1)
	e.dialog.end(u.Messages[0].Conversation, 0)
	w.none()
	e.equal("records after END", e.snapshot(workQueue).Attempts, 0)

	e.send(plainQueue, "d", "p")
	v := e.open(plainQueue, 2)
	for _, u := range v.receive().Units {
		v.fail(u)
	}
	e.equal("records", e.snapshot(plainQueue).Attempts, 2)
	for _, u := range v.receive().Units {
		if name(u.Messages[0]) == "d" {
			v.want(model.DeadLettered, model.Settlement{Unit: u, Verdict: model.VerdictDeadLetter, Reason: "Bad"})
		} else {
			v.want(model.Released, release(u))
		}
	}
	e.equal("records after the dead letter", e.snapshot(plainQueue).Attempts, 1)
	n, err := e.h.Broker.Purge(e.ctx, plainQueue)
	e.equal("purged", []any{n, err}, []any{1, nil})
	e.equal("records after the purge", e.snapshot(plainQueue).Attempts, 0)
}

func lateCommit(e *env) {
	e.send(workQueue, "m")
	w := e.open(workQueue, 1)
	u := w.one("m")
	deliver := e.h.HoldCall(0)
	w.commit(u, model.Effect{Kind: model.EffectSendTo, Queue: sinkQueue, Message: message("out")})
	e.equal("the first call was held", deliver(), true)
	e.equal("copies", len(e.snapshot(sinkQueue).Messages), 1)
	e.equal("left", len(e.snapshot(workQueue).Messages), 0)
}

func handOverAndReceive(e *env) {
	e.sendSession(workQueue, "a", "m0")
	w := e.open(workQueue, 3)
	u := w.one("m0")
	e.sendSession(workQueue, "a", "m1")
	w.none() // moves m1 to the backlog
	e.sendSession(workQueue, "a", "m2", "m3")
	rep := w.settleTake(commit(u)) // delivers m1 and reads m2 and m3 in the same step
	e.equal("handed out", names(rep.Units), "[m1]")
	e.snapshot(workQueue)
	w.commit(rep.Units[0])
	e.equal("the rest", w.drain(), "[m2 m3]")
}

func twoConversations(e *env) {
	e.dialog.sharedGroup()
	w := e.open(homeQueue, 1)
	w.fileAll()
	w.close()
	w = e.open(homeQueue, 2)
	w.top = 3
	u := w.one("a0", "a1", "b0")
	rep := w.settleTake(commit(u))
	e.equal("handed over once", names(rep.Units), "[b1]")
	e.snapshot(homeQueue)
	w.commit(rep.Units[0])
	e.equal("left", len(e.snapshot(homeQueue).Messages), 0)
}

func rollbackRestores(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, numbered("m", 3)...)
	w := e.open(workQueue, 1)
	w.top = 10
	u := w.one("m0", "m1", "m2")
	w.fail(u)
	for i := range u.Messages { // each comes back alone, in its order
		v := w.one(u.Messages[i].MessageID)
		a, b := u.Messages[i], v.Messages[0]
		e.equal("again", []any{b.SequenceNumber, b.MessageSeq, b.Conversation, b.EnqueuedAt, b.Group},
			[]any{a.SequenceNumber, a.MessageSeq, a.Conversation, a.EnqueuedAt, a.Group})
		w.commit(v)
	}
}

func aloneUntilSettled(e *env) {
	e.sendSession(workQueue, "a", "m0", "m1")
	w := e.open(workQueue, 1)
	w.top = 4
	w.fail(w.one("m0", "m1"))
	w.want(model.Released, release(w.one("m0")))
	e.status(workQueue, broker.QueueOff)
	e.status(workQueue, broker.QueueActive)   // rollbacks count from 0 again, the failed delivery is remembered
	e.sendSession(workQueue, "a", "m2", "m3") // these would join the unit if m0 did not have to be delivered alone
	u := w.one("m0")
	e.equal("counts", []int{u.Messages[0].DeliveryCount, u.Messages[0].PoisonCount}, "[1 0]")
	w.close()
	w = e.open(workQueue, 1)
	w.top = 4
	w.want(model.DeadLettered, deadLetter(w.one("m0")))
	rep := w.settleTake(commit(w.one("m1"))) // delivers the waiting messages
	e.equal("what never failed", names(rep.Units), "[m2+m3]")
	w.commit(rep.Units[0])
	e.equal("records", e.snapshot(workQueue).Attempts, 0)
}

// aloneBehindTimer checks that a timer that overtakes failed messages does not share a unit with them.
func aloneBehindTimer(e *env) {
	h := e.dialog.begunTarget("m0", "m1")
	w := e.open(workQueue, 1)
	w.top = 3
	w.fail(w.one("m0", "m1"))
	e.dialog.timer(h, time.Second)
	e.advance(time.Second)
	for _, id := range []string{"Timer", "m0", "m1"} {
		w.commit(w.one(id))
	}
}

func aloneInSharedGroup(e *env) {
	e.dialog.sharedGroup()
	w := e.open(homeQueue, 1)
	w.fileAll()
	w.close()
	w = e.open(homeQueue, 1)
	w.top = 3
	w.fail(w.one("a0", "a1", "b0"))
	for _, id := range []string{"a0", "b0", "a1", "b1"} { // the conversation whose first message is the oldest goes first
		w.commit(w.one(id))
	}
}
