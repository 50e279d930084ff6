package brokertest

import (
	"fmt"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// parkedRules are the rules of on_dead_letter: park.
var parkedRules = []test{
	{"nothing passes a dead letter that parks", nothingPasses},
	{"a dialog waits for its dead letter", dialogParked},
	{"dead letters that are resubmitted in any order come back in theirs", anyOrder},
	{"units keep the place of dead letters that came back", placesInUnits},
	{"a message that was resubmitted can become a dead letter again", diesAgain},
	{"a purge lets a parked session go on", func(e *env) {
		e.parking.session("m0", "m1")
		n, err := e.h.Broker.Purge(e.ctx, broker.FormatDeadLetterPath(workQueue))
		e.equal("purged", []any{n, err}, []any{1, nil})
		e.equal("goes on", e.drainAll(workQueue), "[m1]")
		e.parking.released()
	}},
	{"a dead letter that is received and settled lets its session go on", receivedDead},
	{"END of a parked conversation lets the others of its group go on", endOfParked},
	{"timers and Errors of a parked conversation wait too", timersWait},
	{"a parked conversation stays in its group", movedWhileParked},
	{"a host that dies at the limit parks the session", diesAtLimit},
	{"no retry pause runs while a session is parked", noPauseBeside},
	{"an expired message parks nobody", expiredParksNobody},
	{"a plain dead letter parks nobody", func(e *env) {
		e.alter(plainQueue, func(q *broker.QueueSettings) { q.OnDeadLetter = "park" })
		e.send(plainQueue, "p0", "p1")
		w := e.open(plainQueue, 1)
		w.want(model.DeadLettered, deadLetter(w.one("p0")))
		e.equal("next", w.drain(), "[p1]")
		e.equal("parked", e.queue(plainQueue).Parked, 0)
		e.audit()
	}},
	{"a changed setting leaves what is parked", func(e *env) {
		e.parking.session("m0", "m1")
		e.alter(workQueue, func(q *broker.QueueSettings) { q.OnDeadLetter = "continue" })
		e.equal("still parked", e.drainAll(workQueue), "[]")
		e.parking.resubmit(1)
		e.equal("goes on", e.drainAll(workQueue), "[m0 m1]")
		e.parking.released()
	}},
	{"what waits behind a unit with a dead letter is parked", parkedBehindUnit},
	{"a unit cannot move what it parks", movedAndParked},
	{"a unit that ends its conversation parks nobody", endedAndParked},
	{"a dead letter parks its session when the last lock token of it is settled", sharedPark},
	{"one that was taken out of the middle of what nobody read comes back there", parkedUnread},
	{"a single dead letter of a commit parks the session whose lock is shared", func(e *env) {
		e.parking.on()
		seqs := e.sendSession(workQueue, "a", "m0", "m1", "m2")
		got := e.token.take(workQueue, 2, "m0", "m1")
		e.token.settle(workQueue, got[0].Token, commit(got[0].Unit, bury(0, "Bad")), model.Committed)
		e.token.settle(workQueue, got[1].Token, commit(got[1].Unit), model.Committed)
		e.token.take(workQueue, 9)
		e.parking.resubmit(seqs[0])
		e.equal("goes on", e.drainAll(workQueue), "[m0 m2]")
		e.parking.released()
	}},
}

func nothingPasses(e *env) {
	e.parking.session("m0", "m1")
	e.sendSession(workQueue, "a", "m2") // m2 arrives while its session is parked
	e.sendSession(workQueue, "b", "other")
	e.equal("other sessions go on", e.drainAll(workQueue), "[other]")
	q := e.queue(workQueue)
	e.equal("queue show", q.Parked, 1)
	e.equal("which", q.ParkedFirst, []broker.ParkedGroup{{SessionID: "a", DeadLetters: []int64{1}, Waiting: 2}})
	e.equal("dead letter", e.dead(workQueue)[0].Dead.Parks, true)
	e.equal("event", e.events(workQueue, "conversation_parked")[0].Fields["session_id"], "a")
	w := e.open(workQueue, 1)
	w.none()
	e.parking.resubmit(1)
	e.equal("in its old place", w.drain(), "[m0 m1 m2]")
	e.parking.released()
}

func dialogParked(e *env) {
	e.parking.on()
	c := e.dialog.begin()
	e.dialog.say(c, "m0", "m1", "m2")
	w := e.open(workQueue, 1)
	w.commit(w.one("m0"))
	u := w.one("m1")
	h := u.Messages[0].Conversation
	w.want(model.DeadLettered, deadLetter(u))
	w.none()
	sides, err := e.h.Broker.(model.DialogInspector).InspectDialog(e.ctx, h, 5)
	if err != nil {
		e.t.Fatal(err)
	}
	e.equal("dialog show", sides[0].ParkedBy, "[2]")
	e.equal("waits", e.dialog.endpoint(h).Waiting, 1)
	e.parking.resubmit(2)
	e.equal("waits again", e.dialog.endpoint(h).Waiting, 2)
	e.dialog.end(c, 0)
	e.equal("in its old place", w.drain(), "[m1 m2 EndDialog]")
	e.equal("waits no more", e.dialog.endpoint(h).Waiting, 0)
	e.parking.released()
}

// anyOrder parks a session with three dead letters: two from one failed unit, and one that was resubmitted before.
func anyOrder(e *env) {
	e.parking.on()
	e.sendSession(workQueue, "a", numbered("m", 5)...)
	w := e.open(workQueue, 1)
	w.top = 3
	w.want(model.DeadLettered, deadLetter(w.one("m0", "m1", "m2")))
	e.parking.resubmit(3)
	w.none()
	e.parking.resubmit(1)
	w.none()
	e.parking.resubmit(2)
	w.top = 1
	e.equal("order", w.drain(), "[m0 m1 m2 m3 m4]")
	e.parking.released()
}

func placesInUnits(e *env) {
	e.parking.on()
	for _, dies := range []bool{false, true} {
		e.dialog.say(e.dialog.begin(), numbered("m", 4)...)
		w := e.open(workQueue, 1)
		w.top = 2
		w.want(model.DeadLettered, deadLetter(w.one("m0", "m1")))
		dead := e.dead(workQueue)
		e.parking.resubmit(dead[1].SequenceNumber, dead[0].SequenceNumber)
		w.top = 3
		w.want(model.Released, release(w.one("m0", "m1", "m2"))) // goes back in order
		e.snapshot(workQueue)
		u := w.one("m0", "m1", "m2")
		if dies { // a dead host's unit goes back in order too
			e.expire()
		} else {
			w.fail(u)
			w.close()
		}
		v := e.open(workQueue, 1)
		v.top = 4
		e.equal("order", v.drain(), "[m0 m1 m2 m3]")
		e.parking.released()
	}
}

func diesAgain(e *env) {
	e.parking.session("m0", "m1")
	e.parking.resubmit(1)
	w := e.open(workQueue, 1)
	w.want(model.DeadLettered, deadLetter(w.one("m0")))
	w.none()
	d := e.dead(workQueue)
	e.equal("parks again", []any{len(d), d[0].SequenceNumber, d[0].Dead.Parks}, []any{1, 3, true})
	e.parking.resubmit(3)
	e.equal("order", w.drain(), "[m0 m1]")
	e.parking.released()
}

func receivedDead(e *env) {
	e.parking.session("m0", "m1")
	path := broker.FormatDeadLetterPath(workQueue)
	d, err := e.h.Broker.Receive(e.ctx, path, model.ReceiveOptions{Max: 1, Top: 1})
	if err != nil || len(d) != 1 {
		e.t.Fatalf("receive the dead letter: %v, %v", d, err)
	}
	_, err = e.h.Broker.Resubmit(e.ctx, workQueue, 1)
	e.wantErr("resubmit what is in a receiver's hands", err, broker.ErrGroupLocked)
	e.equal("still parked", e.drainAll(workQueue), "[]")
	if _, err := e.h.Broker.Settle(e.ctx, path, d[0].Token, model.Settlement{Verdict: model.VerdictCommit}); err != nil {
		e.t.Fatal(err)
	}
	e.equal("goes on", e.drainAll(workQueue), "[m1]")
	e.parking.released()
}

// endOfParked has two conversations in one group, of which one has a dead letter: the other waits with it.
func endOfParked(e *env) {
	e.alter(homeQueue, func(q *broker.QueueSettings) { q.OnDeadLetter = "park" })
	a, _ := e.dialog.sharedGroup()
	w := e.open(homeQueue, 1)
	w.want(model.DeadLettered, deadLetter(w.one("a0")))
	w.none()
	e.snapshot(homeQueue)
	e.dialog.end(a, 0)
	e.equal("the other goes on", w.drain(), "[b0 b1]")
	_, err := e.h.Broker.Resubmit(e.ctx, homeQueue, 1)
	e.wantErr("resubmit", err, broker.ErrResubmitEnded)
	e.equal("parked", e.queue(homeQueue).Parked, 0)
	e.snapshot(homeQueue)
	e.audit()
}

func timersWait(e *env) {
	e.parking.on()
	c, h := e.dialog.timerScene()
	e.dialog.say(c, "m0", "m1")
	w := e.open(workQueue, 1)
	w.want(model.DeadLettered, deadLetter(w.one("m0")))
	e.advance(2 * time.Second) // the timer fires
	e.dialog.end(c, 12)        // an Error arrives
	w.none()
	e.snapshot(workQueue)
	e.parking.resubmit(e.dead(workQueue)[0].SequenceNumber)
	e.equal("order", w.drain(), "[Timer Error m0 m1]")
	e.dialog.end(h, 0)
	e.parking.released()
}

func movedWhileParked(e *env) {
	e.alter(homeQueue, func(q *broker.QueueSettings) { q.OnDeadLetter = "park" })
	a, b := e.dialog.sharedGroup()
	w := e.open(homeQueue, 1)
	w.want(model.DeadLettered, deadLetter(w.one("a0")))
	const fresh = "00000000-0000-4000-8000-0000000000aa"
	e.wantErr("move", e.h.Broker.Move(e.ctx, a, fresh, 0), broker.ErrParked)
	if err := e.h.Broker.Move(e.ctx, b, fresh, 0); err != nil { // b has no dead letter, so it can leave the parked group
		e.t.Fatal(err)
	}
	e.snapshot(homeQueue)
	e.equal("goes on", w.drain(), "[b0 b1]")
	if err := e.h.Broker.Move(e.ctx, b, e.dialog.endpoint(a).Group, 0); err != nil {
		e.t.Fatal(err)
	}
	if _, err := e.h.Broker.Resubmit(e.ctx, homeQueue, e.dead(homeQueue)[0].SequenceNumber); err != nil {
		e.t.Fatal(err)
	}
	e.equal("the rest", w.drain(), "[a0 a1]")
	e.audit()
}

func diesAtLimit(e *env) {
	e.parking.on()
	e.alter(workQueue, func(q *broker.QueueSettings) { q.MaxDelivery = 1 })
	e.sendSession(workQueue, "a", "m0", "m1")
	e.open(workQueue, 1).one("m0")
	e.expire()
	e.equal("behind it", e.drainAll(workQueue), "[]")
	e.parking.resubmit(1)
	e.equal("order", e.drainAll(workQueue), "[m0 m1]")
	e.parking.released()
}

// noPauseBeside checks that messages after a dead letter wait only as long as it parks them, without a further backoff.
func noPauseBeside(e *env) {
	e.parking.on()
	e.alter(workQueue, func(q *broker.QueueSettings) {
		q.MaxDelivery = 2
		q.Retry = broker.Retry{Initial: 2 * time.Second, Max: 2 * time.Second, Multiplier: 1}
	})
	e.sendSession(workQueue, "a", "m0", "m1")
	w := e.open(workQueue, 1)
	w.fail(w.one("m0"))
	e.advance(2 * time.Second)
	w.top = 2
	w.want(model.DeadLettered, failure(w.one("m0"))) // it failed before, so it comes alone
	w.none()
	e.equal("pauses", len(e.snapshot(workQueue).Retry), 0)
	e.parking.resubmit(1)
	w.commit(w.one("m0", "m1"))
	e.parking.released()
}

func expiredParksNobody(e *env) {
	e.parking.on()
	e.alter(workQueue, func(q *broker.QueueSettings) { q.DeadLetterTTL = true })
	m := message("old")
	m.SessionID, m.TTL = "a", time.Second
	if _, err := e.h.Broker.Send(e.ctx, workQueue, m); err != nil {
		e.t.Fatal(err)
	}
	e.sendSession(workQueue, "a", "m1")
	e.advance(2 * time.Second)
	e.equal("goes on", e.drainAll(workQueue), "[m1]")
	e.equal("dead letters", len(e.dead(workQueue)), 1)
	e.parking.released()
}

// parkedBehindUnit checks that the unit's other messages are consumed, while those after the unit stay parked.
func parkedBehindUnit(e *env) {
	e.parking.on()
	e.sendSession(workQueue, "a", numbered("m", 5)...)
	w := e.open(workQueue, 1)
	w.top = 3
	rep := w.settleTake(commit(w.one("m0", "m1", "m2"), bury(1, "Bad"), bury(0, "Bad"), sendOut("out")))
	e.equal("handed over", names(rep.Units), "[]")
	e.equal("sent", e.drainAll(sinkQueue), "[out]")
	q := e.queue(workQueue)
	e.equal("parked", q.ParkedFirst, []broker.ParkedGroup{{SessionID: "a", DeadLetters: []int64{1, 2}, Waiting: 2}})
	e.equal("events", len(e.events(workQueue, "conversation_parked")), 2)
	e.audit()
	e.parking.resubmit(2)
	w.none()
	e.parking.resubmit(1)
	e.equal("in their old places", w.drain(), "[m0 m1 m3 m4]")
	e.parking.released()
}

func movedAndParked(e *env) {
	e.parking.on()
	h := e.dialog.begunTarget("m0", "m1")
	w := e.open(workQueue, 1)
	w.top = 2
	move := model.Effect{Kind: model.EffectMove, Conversation: h, Group: "6d0b9a2e-3f5c-4b60-9d1f-1c9b6f0a7e55"}
	r := w.settle(commit(w.one("m0", "m1"), bury(0, "Bad"), move))
	e.equal("dead letter and move", []any{r.Consequence, r.Err}, []any{model.Refused, broker.ErrParked})
	r = w.settle(commit(w.one("m0"), move, bury(0, "Bad")))
	e.equal("move and dead letter", []any{r.Consequence, r.Err}, []any{model.Refused, broker.ErrParked})
	e.alter(workQueue, func(q *broker.QueueSettings) { q.OnDeadLetter = "continue" })
	w.commit(w.one("m0"), move, bury(0, "Bad"))
	e.equal("where nothing parks", w.drain(), "[m1]")
	e.audit()
}

func endedAndParked(e *env) {
	e.parking.on()
	for i, last := range []bool{false, true} {
		h := e.dialog.begunTarget(fmt.Sprint("m", i))
		effects := []model.Effect{{Kind: model.EffectEnd, Conversation: h}, bury(0, "Bad")}
		if last {
			slices.Reverse(effects)
		}
		w := e.open(workQueue, 1)
		w.commit(w.one(fmt.Sprint("m", i)), effects...)
		w.close()
		e.equal("dead", len(e.dead(workQueue)), i+1)
		e.parking.released()
	}
}

func sharedPark(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.OnDeadLetter = "park" })
	e.sendSession(plainQueue, "x", "m0", "m1", "m2")
	got := e.token.take(plainQueue, 2, "m0", "m1")
	e.token.settle(plainQueue, got[0].Token, model.Settlement{Verdict: model.VerdictDeadLetter}, model.DeadLettered)
	e.audit()
	e.token.settle(plainQueue, got[1].Token, release(nil), model.Released)
	e.audit()
	e.token.take(plainQueue, 9)
	if _, err := e.h.Broker.Resubmit(e.ctx, plainQueue, 1); err != nil {
		e.t.Fatal(err)
	}
	e.equal("in its old place", e.drainAll(plainQueue), "[m0 m1 m2]")
	e.audit()
}

func parkedUnread(e *env) {
	e.alter(workQueue, func(q *broker.QueueSettings) { q.OnDeadLetter = "park" })
	e.sendSession(workQueue, "a", numbered("m", 5)...)
	for _, seq := range []int64{4, 2} {
		if err := e.h.Broker.DeadLetterMessage(e.ctx, workQueue, seq, "Mine", ""); err != nil {
			e.t.Fatal(err)
		}
		e.audit()
	}
	e.equal("parked", e.drainAll(workQueue), "[]")
	for _, seq := range []int64{4, 2} {
		e.parking.resubmit(seq)
		e.audit()
	}
	e.equal("in their old places", e.drainAll(workQueue), "[m0 m1 m2 m3 m4]")
}
