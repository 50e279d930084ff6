package brokertest

import (
	"fmt"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// singleMessageRules are about an operator who takes one message out of its queue.
var singleMessageRules = []test{
	{"a poison message is taken out of a queue that is off, and its neighbours go on (BT-13)", poisonOut},
	{"what somebody has stays, and the error says who has it and until when", heldStays},
	{"of a conversation only the next message becomes a dead letter, and none is deleted (G2)", nextOnly},
	{"a session goes on when the message is gone that it rested for", restedFor},
	{"a dead letter that an operator makes parks its session, and comes back in its place", parkedByOperator},
	{"a dead letter is deleted alone, by its number", deadAlone},
	{"taking out a message whose reply is lost happens once", lostTakeOut},
	{"a timer fires again after one that was deleted (TM-3)", timerDeleted},
	{"a dead letter made of a scheduled message lives its own time anew when it is resubmitted (TL-9)", scheduledLives},
}

func poisonOut(e *env) {
	e.send(workQueue, "a", "BAD", "b")
	w := e.open(workQueue, 3)
	for range 5 {
		for _, u := range w.receive().Units {
			if id := unitNames(u)[0]; id == "BAD" {
				w.settle(failure(u))
			} else {
				w.settle(release(u))
			}
		}
	}
	w.close()
	e.equal("status", e.queue(workQueue).Status, broker.QueueOff)
	if err := e.h.Broker.DeadLetterMessage(e.ctx, workQueue, e.stored(workQueue, "BAD").SequenceNumber, "Operator", "it is poison"); err != nil {
		e.t.Fatal(err)
	}
	d := e.dead(workQueue)
	e.equal("dead letters", len(d), 1)
	e.equal("it has", []any{name(d[0]), d[0].DeliveryCount, d[0].Dead.Reason, d[0].Dead.Description, d[0].Dead.LastError, d[0].Dead.Source},
		[]any{"BAD", 5, "Operator", "it is poison", "HandlerError: it broke", workQueue})
	e.equal("events", len(e.events(workQueue, "message_dead_lettered")), 1)
	e.audit()
	e.status(workQueue, broker.QueueActive)
	e.equal("the others, uncounted", []any{e.stored(workQueue, "a").DeliveryCount, e.stored(workQueue, "b").DeliveryCount, e.drainAll(workQueue)},
		[]any{0, 0, "[a b]"})
}

func heldStays(e *env) {
	seqs := e.send(plainQueue, "m0", "m1")
	got := e.token.take(plainQueue, 1, "m0")
	w := e.open(plainQueue, 1)
	u := w.one("m1")
	for i, who := range []string{"receiver ", "host "} {
		err := e.h.Broker.DeleteMessage(e.ctx, plainQueue, seqs[i])
		e.wantErr("delete", err, broker.ErrMessageHeld)
		until := e.snapshot(plainQueue).Now.Add([]time.Duration{tokenLock, model.DefaultLease}[i]).UTC().Format(time.DateTime)
		e.equal(fmt.Sprintf("%v says who and until when", err), []bool{contains(err.Error(), who), contains(err.Error(), until)}, "[true true]")
		e.wantErr("dead-letter", e.h.Broker.DeadLetterMessage(e.ctx, plainQueue, seqs[i], "", ""), broker.ErrMessageHeld)
	}
	e.token.settle(plainQueue, got[0].Token, commit(got[0].Unit), model.Committed)
	w.commit(u)
	e.wantErr("what is gone", e.h.Broker.DeleteMessage(e.ctx, plainQueue, seqs[0]), broker.ErrUnknownMessage)
	e.wantErr("of no queue", e.h.Broker.DeleteMessage(e.ctx, "nowhere", 1), broker.ErrUnknownEntity)
	e.audit()
}

func nextOnly(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, numbered("m", 4)...)
	n := func(id string) int64 { return e.stored(workQueue, id).SequenceNumber }
	e.wantErr("the second", e.h.Broker.DeadLetterMessage(e.ctx, workQueue, n("m1"), "", ""), broker.ErrInSequence)
	e.wantErr("delete the first", e.h.Broker.DeleteMessage(e.ctx, workQueue, n("m0")), broker.ErrInSequence)
	for _, id := range []string{"m0", "m1"} {
		if err := e.h.Broker.DeadLetterMessage(e.ctx, workQueue, n(id), "Mine", ""); err != nil {
			e.t.Fatal(err)
		}
		e.audit()
	}
	e.equal("dead", reasons(e, workQueue), "[m0 Mine m1 Mine]")
	endOfAll(e, "m2")
}

func restedFor(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.Retry.Initial, q.Retry.Max = time.Hour, time.Hour })
	seqs := e.sendSession(plainQueue, "a", "m0", "m1", "m2")
	w := e.open(plainQueue, 1)
	w.fail(w.one("m0"))
	if err := e.h.Broker.DeleteMessage(e.ctx, plainQueue, seqs[1]); err != nil {
		e.t.Fatal(err)
	}
	w.none()
	if err := e.h.Broker.DeleteMessage(e.ctx, plainQueue, seqs[0]); err != nil {
		e.t.Fatal(err)
	}
	w.commit(w.one("m2"))
	e.audit()
}

func parkedByOperator(e *env) {
	e.parking.on()
	seqs := e.sendSession(workQueue, "a", "m0", "m1")
	if err := e.h.Broker.DeadLetterMessage(e.ctx, workQueue, seqs[0], "", ""); err != nil {
		e.t.Fatal(err)
	}
	w := e.open(workQueue, 1)
	w.none()
	e.audit()
	e.parking.resubmit(seqs[0])
	w.commit(w.one("m0"))
	w.commit(w.one("m1"))
	e.parking.released()
}

func deadAlone(e *env) {
	path := broker.FormatDeadLetterPath(plainQueue)
	seqs := e.send(plainQueue, "m0", "m1", "m2")
	for _, seq := range seqs {
		if err := e.h.Broker.DeadLetterMessage(e.ctx, plainQueue, seq, "R", ""); err != nil {
			e.t.Fatal(err)
		}
	}
	e.wantErr("again", e.h.Broker.DeadLetterMessage(e.ctx, path, seqs[1], "", ""), broker.ErrDeadLetterAgain)
	if err := e.h.Broker.DeleteMessage(e.ctx, path, seqs[1]); err != nil {
		e.t.Fatal(err)
	}
	e.equal("dead", reasons(e, plainQueue), "[m0 R m2 R]")
	e.audit()
}

func lostTakeOut(e *env) {
	seqs := e.send(plainQueue, "m0", "m1")
	e.h.LoseReply(0, 1)
	if err := e.h.Broker.DeleteMessage(e.ctx, plainQueue, seqs[0]); err != nil {
		e.t.Fatal(err)
	}
	e.h.LoseReply(0, 1)
	if err := e.h.Broker.DeadLetterMessage(e.ctx, plainQueue, seqs[1], "R", ""); err != nil {
		e.t.Fatal(err)
	}
	e.equal("dead", reasons(e, plainQueue), "[m1 R]")
	e.equal("events", []int{len(e.events(plainQueue, "message_deleted")), len(e.events(plainQueue, "message_dead_lettered"))}, "[1 1]")
	e.audit()
}

func timerDeleted(e *env) {
	c := e.dialog.begin()
	fire := func() {
		if err := e.h.Broker.Timer(e.ctx, c, time.Second, "", "", 0); err != nil {
			e.t.Fatal(err)
		}
		e.advance(2 * time.Second)
		e.keep()
	}
	fire()
	m, err := e.h.Broker.Peek(e.ctx, homeQueue, 0, 10)
	e.equal("timers", []any{len(m), err}, "[1 <nil>]")
	if err := e.h.Broker.DeleteMessage(e.ctx, homeQueue, m[0].SequenceNumber); err != nil {
		e.t.Fatal(err)
	}
	fire()
	m, err = e.h.Broker.Peek(e.ctx, homeQueue, 0, 10)
	e.equal("timers after it was deleted", []any{len(m), err}, "[1 <nil>]")
	e.audit()
}

func scheduledLives(e *env) {
	m := message("m")
	m.TTL, m.Delay = 10*time.Second, time.Hour
	rs, err := e.h.Broker.Send(e.ctx, plainQueue, m)
	if err != nil {
		e.t.Fatal(err)
	}
	if err := e.h.Broker.DeadLetterMessage(e.ctx, plainQueue, rs[0].SequenceNumber, "", ""); err != nil {
		e.t.Fatal(err)
	}
	if _, err := e.h.Broker.Resubmit(e.ctx, plainQueue, rs[0].SequenceNumber); err != nil {
		e.t.Fatal(err)
	}
	e.equal("it has", lives(e, plainQueue), "[m 10s]")
	e.audit()
}
