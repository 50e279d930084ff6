package brokertest

import (
	"fmt"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// deferralRules test deferred messages, which are received by their numbers.
var deferralRules = []test{
	{"a deferred message is received by its number only, and its neighbours go on (ST-8)", byNumberOnly}, // also AST-3: it keeps its number and can be peeked
	{"of several numbers all are received or none (ST-6)", allOrNone},
	{"what was received by its number is deferred again unless it is settled (ST-7)", deferredAgain},
	{"a deferred message that fails too often is a dead letter, and comes back to its session (DC-4)", deferredDies},
	{"deferring counts no delivery, and keeps those there were (DC-3)", deferCountsNothing},
	{"a deferred message expires when somebody asks for it, not before (TL-8)", deferredExpires},
	{"a purge leaves what is deferred, and it is deleted or dead-lettered by its number (ST-8)", deferredPurge},
	{"a handler defers single messages of its unit, and their session goes on", deferOfUnit},
	{"no message of a conversation is deferred, and its token has it still (G2)", noDialogDeferred},
	{"nothing is deferred in a dead-letter queue (DL-2)", noDeadDeferred},
	{"a lost reply defers once, and gives back what it had handed out", deferLostReplies},
}

// putAside receives one message of a queue and defers it.
func (ts tokens) putAside(queue, id string) {
	ts.t.Helper()
	d := ts.take(queue, 1, id)[0]
	ts.settle(queue, d.Token, setAside, model.Deferred)
}

var setAside = model.Settlement{Verdict: model.VerdictDefer}

// recall receives deferred messages by their numbers, and asserts that they are ids.
func (ts tokens) recall(queue string, ids string, numbers ...int64) []model.Delivery {
	ts.t.Helper()
	got, err := ts.h.Broker.Receive(ts.ctx, queue, model.ReceiveOptions{Numbers: numbers})
	ts.equal("received by number", []any{deliveryNames(got), err}, fmt.Sprintf("[[%s] <nil>]", ids))
	return got
}

func byNumberOnly(e *env) {
	seqs := e.sendSession(plainQueue, "x", "m0", "m1")
	e.send(plainQueue, "p")
	e.token.putAside(plainQueue, "m0")
	e.equal("counts", e.queue(plainQueue).Counts, broker.Counts{Ready: 2, Deferred: 1, Total: 3})
	all, err := e.h.Broker.Peek(e.ctx, plainQueue, 0, 9)
	e.equal("peek", []any{len(all), err, all[0].MessageID, all[0].Status, all[0].SequenceNumber}, []any{3, nil, "m0", broker.StatusDeferred, seqs[0]})
	e.audit()
	e.equal("the others", e.drainAll(plainQueue), "[m1 p]")
	d := e.token.recall(plainQueue, "m0", seqs[0])[0]
	e.equal("it has its session and number", []any{d.Unit.Messages[0].SessionID, d.Unit.Messages[0].SequenceNumber, d.Unit.Group}, []any{"x", seqs[0], ""})
	e.equal("held", e.queue(plainQueue).Counts, broker.Counts{Locked: 1, Total: 1})
	e.audit()
	e.token.settle(plainQueue, d.Token, commit(d.Unit), model.Committed)
	e.equal("gone", e.queue(plainQueue).Counts, broker.Counts{})
	e.audit()
}

func allOrNone(e *env) {
	seqs := e.send(plainQueue, "m0", "m1", "m2", "m3")
	for _, id := range []string{"m0", "m1", "m2"} {
		e.token.putAside(plainQueue, id)
	}
	held := e.token.recall(plainQueue, "m2", seqs[2])[0]
	for what, n := range map[string]int64{"one that waits": seqs[3], "one that somebody has": seqs[2], "one that never was": 99} {
		_, err := e.h.Broker.Receive(e.ctx, plainQueue, model.ReceiveOptions{Numbers: []int64{seqs[0], n, seqs[1]}})
		e.wantErr("together with "+what, err, broker.ErrUnknownMessage)
		e.equal(fmt.Sprintf("%v names it alone", err), []bool{contains(err.Error(), fmt.Sprintf(": %d;", n))}, "[true]")
		e.equal("untouched", e.queue(plainQueue).Counts, broker.Counts{Ready: 1, Deferred: 2, Locked: 1, Total: 4})
	}
	many := make([]int64, 257)
	for i := range many {
		many[i] = int64(i + 1)
	}
	_, err := e.h.Broker.Receive(e.ctx, plainQueue, model.ReceiveOptions{Numbers: many})
	e.wantErr("too many", err, broker.ErrInvalid)
	e.token.settle(plainQueue, held.Token, commit(held.Unit), model.Committed)
	e.token.recall(plainQueue, "m1 m0", seqs[1], seqs[0], seqs[1])
	e.audit()
}

func deferredAgain(e *env) {
	seqs := e.sendSession(plainQueue, "x", "m0", "m1")
	e.token.putAside(plainQueue, "m0")
	again := func(what string, deliveries int) {
		e.t.Helper()
		m := e.stored(plainQueue, "m0")
		e.equal(what, []any{m.Place, m.DeliveryCount}, []any{model.PlaceDeferred, deliveries})
		e.audit()
	}
	e.token.settle(plainQueue, e.token.recall(plainQueue, "m0", seqs[0])[0].Token, failure(nil), model.RolledBack)
	again("abandoned", 1)
	e.token.settle(plainQueue, e.token.recall(plainQueue, "m0", seqs[0])[0].Token, pause(nil, time.Hour), model.RolledBack)
	again("abandoned for an hour", 2)
	e.token.settle(plainQueue, e.token.recall(plainQueue, "m0", seqs[0])[0].Token, release(nil), model.Released)
	again("released", 2)
	e.token.settle(plainQueue, e.token.recall(plainQueue, "m0", seqs[0])[0].Token, setAside, model.Deferred)
	again("deferred again", 2)
	e.token.recall(plainQueue, "m0", seqs[0])
	e.advance(tokenLock + time.Millisecond)
	again("its lock ended", 3)
	d := e.token.recall(plainQueue, "m0", seqs[0])[0]
	e.equal("delivery", d.Unit.Messages[0].Delivery(), 4)
	e.token.settle(plainQueue, d.Token, commit(d.Unit), model.Committed)
	e.equal("the other one was never held up", e.drainAll(plainQueue), "[m1]")
	e.equal("left", len(e.snapshot(plainQueue).Messages), 0)
	e.audit()
}

func deferredDies(e *env) {
	e.parking.on()
	e.alter(workQueue, func(q *broker.QueueSettings) { q.MaxDelivery, q.Poison.On = 1, false })
	seqs := e.sendSession(workQueue, "x", "m0", "m1")
	e.token.putAside(workQueue, "m0")
	e.token.settle(workQueue, e.token.recall(workQueue, "m0", seqs[0])[0].Token, failure(nil), model.DeadLettered)
	d := e.dead(workQueue)
	e.equal("dead", []any{len(d), d[0].Dead.Reason, d[0].SessionID, d[0].Dead.Parks}, []any{1, model.ReasonMaxDeliveryCount, "x", false})
	if _, err := e.h.Broker.Resubmit(e.ctx, workQueue, seqs[0]); err != nil {
		e.t.Fatal(err)
	}
	e.equal("in its session again, at the tail", e.drainAll(workQueue), "[m1 m0]")
	e.audit()
}

func deferCountsNothing(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.MaxDelivery = 2 })
	seqs := e.send(plainQueue, "m")
	e.token.settle(plainQueue, e.token.take(plainQueue, 1, "m")[0].Token, failure(nil), model.RolledBack)
	e.token.putAside(plainQueue, "m")
	for range 3 {
		d := e.token.recall(plainQueue, "m", seqs[0])[0]
		e.equal("delivery", d.Unit.Messages[0].Delivery(), 2)
		e.token.settle(plainQueue, d.Token, setAside, model.Deferred)
	}
	e.audit()
}

func deferredExpires(e *env) {
	for _, dead := range []bool{false, true} {
		e.alter(plainQueue, func(q *broker.QueueSettings) { q.DeadLetterTTL = dead })
		e.living(plainQueue, time.Second, "old")
		seq := e.stored(plainQueue, "old").SequenceNumber
		other := e.send(plainQueue, "m")[0]
		e.token.putAside(plainQueue, "old")
		e.token.putAside(plainQueue, "m")
		e.keepFor(5 * time.Second)
		e.alter(plainQueue, func(q *broker.QueueSettings) { q.DefaultTTL = time.Hour }) // this rebuilds the expiry index
		e.keepFor(5 * time.Second)
		e.equal("still there", e.queue(plainQueue).Counts.Deferred, 2)
		e.audit()
		_, err := e.h.Broker.Receive(e.ctx, plainQueue, model.ReceiveOptions{Numbers: []int64{other, seq}})
		e.wantErr("too late", err, broker.ErrUnknownMessage)
		e.equal("the other one", ids(e.snapshot(plainQueue))[:1], "[m]")
		d := e.token.recall(plainQueue, "m", other)[0]
		e.token.settle(plainQueue, d.Token, commit(d.Unit), model.Committed)
		e.alter(plainQueue, func(q *broker.QueueSettings) { q.DefaultTTL = 0 })
		e.keep()
	}
	e.equal("dead", reasons(e, plainQueue), "[old TTLExpiredException]")
	e.audit()
}

func deferredPurge(e *env) {
	seqs := e.sendSession(plainQueue, "x", "m0", "m1", "m2", "m3")
	for _, id := range []string{"m0", "m1", "m2"} {
		e.token.putAside(plainQueue, id)
	}
	n, err := e.h.Broker.Purge(e.ctx, plainQueue)
	e.equal("purged", []any{n, err}, "[1 <nil>]")
	e.equal("left", e.queue(plainQueue).Counts.Deferred, 3)
	if err := e.h.Broker.DeleteMessage(e.ctx, plainQueue, seqs[0]); err != nil {
		e.t.Fatal(err)
	}
	if err := e.h.Broker.DeadLetterMessage(e.ctx, plainQueue, seqs[1], "Mine", ""); err != nil {
		e.t.Fatal(err)
	}
	e.equal("after", []any{e.queue(plainQueue).Counts, reasons(e, plainQueue)}, []any{broker.Counts{Deferred: 1, DeadLetter: 1, Total: 2}, "[m1 Mine]"})
	e.audit()
}

func deferOfUnit(e *env) {
	seqs := e.sendSession(workQueue, "x", "m0", "m1", "m2", "m3")
	w := e.open(workQueue, 1)
	w.top = 3
	u := w.one("m0", "m1", "m2")
	aside := func(i int) model.Effect { return model.Effect{Kind: model.EffectDefer, Index: i} }
	w.commit(u, aside(0), bury(1, "First"), aside(1), aside(2), bury(2, "Last"), sendOut("out"))
	e.transmitAll(workQueue)
	e.equal("dead", reasons(e, workQueue), "[m2 Last]")
	e.equal("counts", e.queue(workQueue).Counts, broker.Counts{Ready: 1, Deferred: 2, DeadLetter: 1, Total: 4})
	e.equal("sent", e.drainAll(sinkQueue), "[out]")
	w.commit(w.one("m3"))
	_, err := w.turn(model.TurnRequest{Settle: []model.Settlement{{Unit: u, Verdict: model.VerdictDefer}}})
	e.wantErr("a verdict for tokens", err, broker.ErrInvalid)
	e.token.recall(workQueue, "m0 m1", seqs[0], seqs[1])
	e.audit()
}

func noDialogDeferred(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m0", "m1")
	d := e.token.take(workQueue, 1, "m0")[0]
	r, err := e.h.Broker.Settle(e.ctx, workQueue, d.Token, setAside)
	e.wantErr("defer", err, broker.ErrDeferDialog)
	e.equal("led to", r.Consequence, model.Refused)
	e.audit()
	e.token.settle(workQueue, d.Token, commit(d.Unit), model.Committed)
	w := e.open(workQueue, 1)
	u := w.one("m1")
	eff := model.Effect{Kind: model.EffectDefer}
	e.wantErr("staged", e.h.Broker.CheckEffect(e.ctx, u, &eff), broker.ErrDeferDialog)
	if r := w.settle(commit(u, eff)); r.Consequence != model.Refused {
		e.t.Fatalf("a commit that defers it led to %d", r.Consequence)
	}
	e.equal("back, and counted", e.stored(workQueue, "m1").DeliveryCount, 1)
	e.audit()
}

func noDeadDeferred(e *env) {
	path := broker.FormatDeadLetterPath(plainQueue)
	seqs := e.send(plainQueue, "m")
	if err := e.h.Broker.DeadLetterMessage(e.ctx, plainQueue, seqs[0], "R", ""); err != nil {
		e.t.Fatal(err)
	}
	d := e.token.take(path, 1, "m")[0]
	_, err := e.h.Broker.Settle(e.ctx, path, d.Token, setAside)
	e.wantErr("defer", err, broker.ErrDeferDead)
	_, err = e.h.Broker.Receive(e.ctx, path, model.ReceiveOptions{Numbers: seqs})
	e.wantErr("by number", err, broker.ErrDeferDead)
	e.token.settle(path, d.Token, commit(d.Unit), model.Committed)
	e.audit()
}

func deferLostReplies(e *env) {
	seqs := e.send(plainQueue, "m0", "m1")
	d := e.token.take(plainQueue, 1, "m0")[0]
	e.h.LoseReply(0, 1)
	e.token.settle(plainQueue, d.Token, setAside, model.Deferred)
	e.token.putAside(plainQueue, "m1")
	e.h.LoseReply(0, 1)
	got := e.token.recall(plainQueue, "m0 m1", seqs...)
	e.equal("held once", e.queue(plainQueue).Counts, broker.Counts{Locked: 2, Total: 2})
	for _, d := range got {
		e.token.settle(plainQueue, d.Token, commit(d.Unit), model.Committed)
	}
	e.audit()
}

func deferredWithoutGroup(e *env) {
	e.send(plainQueue, "p0")
	seqs := e.sendSession(plainQueue, "x", "m0", "m1", "m2")
	e.send(plainQueue, "p1")
	e.token.putAside(plainQueue, "p0")
	e.token.putAside(plainQueue, "m0")
	e.token.putAside(plainQueue, "m1")
	e.token.recall(plainQueue, "m1", seqs[1]) // so m1 is locked when the consumer group is lost
	e.h.LoseGroup(plainQueue)
	e.keep()
	e.equal("counts", e.queue(plainQueue).Counts, broker.Counts{Ready: 2, Deferred: 3, Total: 5})
	e.audit()
	others := e.drainAll(plainQueue)
	slices.Sort(others) // a session and a plain message have no order
	e.equal("the others", others, "[m2 p1]")
	e.token.recall(plainQueue, "m1 m0", seqs[1], seqs[0])
	e.audit()
}
