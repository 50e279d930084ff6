package brokertest

import (
	"fmt"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// forwardingRules are about queues that forward all that comes to them (FW).
var forwardingRules = []test{
	{"what comes to a forwarding queue is in the other one, in order and as new there (FW-1)", func(e *env) { // also FW-3: each source's order is kept
		e.chain("a", "b")
		numbers := e.sendSession("a", "s", "m0", "m1")
		e.equal("numbers in the first queue", numbers, "[1 2]")
		e.send("b", "direct")
		m := message("m2")
		m.TTL, m.Properties = time.Hour, map[string]string{"z": "last"}
		if _, err := e.h.Broker.Send(e.ctx, "a", m); err != nil {
			e.t.Fatal(err)
		}
		e.forwarded("a")
		got := e.stored("b", "m2")
		e.equal("what it keeps", []any{
			got.Properties["z"], got.ExpiresAt.Sub(got.EnqueuedAt), got.DeliveryCount, got.Properties[model.PropertyHops], got.Properties[model.PropertyEnqueuedNumber],
		}, "[last 1h0m0s 0 1 3]")
		e.equal("session", only(e.drainAll("b"), "m0", "m1", "m2"), "[m0 m1 m2]")
		c := e.queue("a").Counts
		e.equal("nothing is left", c.Total, 0)
		e.audit("a", "b")
	}},
	{"what a handler sends, and what was scheduled, goes on too (FW-1)", func(e *env) {
		e.chain("a", "b")
		later := message("later")
		later.Delay = 3 * time.Second
		if _, err := e.h.Broker.Send(e.ctx, "a", later); err != nil {
			e.t.Fatal(err)
		}
		refusedSend(e, sendTo("a", "m"))
		e.transmitAll(plainQueue)
		e.forwarded("a")
		e.equal("before its time", e.drainAll("b"), "[m]")
		e.advance(3 * time.Second)
		e.forwarded("a")
		e.equal("when it has come", e.drainAll("b"), "[later]")
		e.audit("a", "b")
	}},
	{"nobody receives from a forwarding queue (FW-1)", func(e *env) {
		e.chain("a", "b")
		_, err := e.h.Broker.Receive(e.ctx, "a", model.ReceiveOptions{Max: 1})
		e.wantErr("receive", err, broker.ErrForwards)
		_, err = e.h.Broker.OpenReader(e.ctx, "a", model.ReaderOptions{Slots: 1})
		e.wantErr("a host", err, broker.ErrForwards)
		_, err = e.h.Broker.Receive(e.ctx, "a/$DeadLetterQueue", model.ReceiveOptions{Max: 1})
		e.wantErr("its dead letters", err, nil)
	}},
	{"a queue forwards to another one that is there, and serves no service (FW-1)", func(e *env) {
		for _, x := range []struct {
			queue, to string
			want      error
		}{{plainQueue, plainQueue, broker.ErrForwardToItself}, {plainQueue, "nowhere", broker.ErrUnknownEntity}, {workQueue, sinkQueue, broker.ErrForwardOfService}} {
			q := e.queue(x.queue).QueueSettings
			q.ForwardTo = x.to
			_, err := e.h.Broker.Apply(e.ctx, broker.Definitions{Queues: []broker.QueueSettings{q}}, false)
			e.wantErr(x.queue+" to "+x.to, err, x.want)
		}
		e.chain("a", "b")
		_, err := e.h.Broker.Apply(e.ctx, broker.Definitions{Services: []broker.Service{{Name: "//t/A", Queue: "a"}}}, false)
		e.wantErr("a service on a forwarding queue", err, broker.ErrForwardOfService)
	}},
	{"a message is forwarded four times, and the fifth time is a dead letter where it is (FW-4)", func(e *env) {
		e.chain("a", "b", "c", "d", "e", "f")
		e.send("a", "too far")
		e.send("b", "far")
		for _, q := range []string{"a", "b", "c", "d", "e"} {
			e.forwarded(q)
		}
		e.equal("delivered", e.drainAll("f"), "[far]")
		d := e.dead("e")
		e.equal("dead letters", []any{messageIDs(d), d[0].Dead.Reason, d[0].Dead.Source}, "[[too far] MaxTransferHopCountExceeded e]")
		if _, err := e.h.Broker.Resubmit(e.ctx, "e", d[0].SequenceNumber); err != nil {
			e.t.Fatal(err)
		}
		e.forwarded("e")
		e.equal("resubmitted, it begins anew", e.drainAll("f"), "[too far]")
		e.audit("a", "b", "c", "d", "e", "f")
	}},
	{"a circle of forwarding queues ends with one dead letter (FW-4)", func(e *env) {
		e.chain("x", "y")
		e.alter("y", func(q *broker.QueueSettings) { q.ForwardTo = "x" })
		e.send("x", "m")
		for range 3 {
			e.forwarded("x")
			e.forwarded("y")
		}
		e.equal("dead letters", fmt.Sprint(messageIDs(e.dead("x")), messageIDs(e.dead("y"))), "[m] []")
		e.equal("messages", e.queue("x").Counts.Total+e.queue("y").Counts.Total, 1)
	}},
	{"what the other queue does not take is a dead letter of the forwarding one (FW-5)", func(e *env) {
		e.chain("a", "b")
		e.status("b", broker.QueueDisabled)
		e.send("a", "m0")
		e.forwarded("a")
		e.status("b", broker.QueueOff)
		e.send("a", "m1")
		e.keep()
		e.equal("a queue that is off takes it later", []any{len(e.dead("a")), e.queue("a").Counts.Transmission}, "[1 1]")
		e.status("b", broker.QueueActive)
		e.forwarded("a")
		e.equal("received", e.drainAll("b"), "[m1]")
		if err := e.h.Broker.DeleteQueue(e.ctx, "b"); err != nil {
			e.t.Fatal(err)
		}
		e.send("a", "m2")
		e.forwarded("a")
		var why []string
		for _, m := range e.dead("a") {
			why = append(why, fmt.Sprintf("%d %s %s", m.SequenceNumber, m.MessageID, m.Dead.Reason))
		}
		e.equal("dead letters", why, "[1 m0 ForwardDestinationDisabled 3 m2 ForwardDestinationNotFound]")
		e.audit("a")
	}},
	{"what waits when a queue begins to forward goes on, and what is held when it is given back (FW-1)", func(e *env) {
		e.send(plainQueue, "held", "p0", "p1")
		w := e.open(plainQueue, 1)
		u := w.one("held")
		e.sendSession(plainQueue, "s", "s0", "s1")
		e.alter(plainQueue, func(q *broker.QueueSettings) { q.ForwardTo = sinkQueue })
		e.keep()
		e.forwarded(plainQueue)
		e.equal("first", e.drainAll(sinkQueue), "[p0 p1 s0 s1]")
		w.settle(model.Settlement{Unit: u, Verdict: model.VerdictRelease})
		w.close()
		e.advance(time.Second)
		e.forwarded(plainQueue)
		e.equal("then", e.drainAll(sinkQueue), "[held]")
		e.equal("left", e.queue(plainQueue).Counts.Total, 0)
		e.audit()
	}},
	{"dead letters are forwarded, and stay readable until the other queue has them (BT-17)", forwardedDead},
	{"forwarded dead letters outlive the other queue's default time to live (BT-17)", forwardedDeadStay},
	{"dead letters cannot be forwarded and park (BT-17)", func(e *env) {
		q := e.queue(plainQueue).QueueSettings
		q.OnDeadLetter, q.ForwardDeadTo = "park", sinkQueue
		_, err := e.h.Broker.Apply(e.ctx, broker.Definitions{Queues: []broker.QueueSettings{q}}, false)
		e.wantErr("apply", err, broker.ErrForwardOfParked)
	}},
}

// chain defines queues, each of which forwards to the next.
func (e *env) chain(names ...string) {
	e.t.Helper()
	var defs broker.Definitions
	for i, name := range names {
		q := atOnce(broker.DefaultQueue(name, false))
		if i+1 < len(names) {
			q.ForwardTo = names[i+1]
		}
		defs.Queues = append(defs.Queues, q)
	}
	e.apply(defs)
}

// forwarded waits until nothing is on its way from queue: where no script reaches both queues, it waits in transmission.
func (e *env) forwarded(queue string) {
	e.t.Helper()
	e.transmitAll(queue)
}

func forwardedDead(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.ForwardDeadTo = sinkQueue })
	e.status(sinkQueue, broker.QueueDisabled)
	e.sendSession(plainQueue, "s", "m0", "m1")
	w := e.open(plainQueue, 1)
	for _, id := range []string{"m0", "m1"} {
		w.want(model.DeadLettered, model.Settlement{Unit: w.one(id), Verdict: model.VerdictDeadLetter, Reason: "Bad", Description: "because"})
	}
	e.keep()
	e.equal("while nobody takes them", messageIDs(e.dead(plainQueue)), "[m0 m1]")
	e.status(sinkQueue, broker.QueueActive)
	e.keepFor(10 * time.Second)
	e.equal("then", []any{messageIDs(e.dead(plainQueue)), e.queue(sinkQueue).Counts.Ready}, "[[] 2]")
	m := e.stored(sinkQueue, "m0")
	e.equal("what it says", []any{
		m.Properties[model.PropertyDeadLetterSource], m.Properties[model.PropertyDeadLetterReason], m.Properties[model.PropertyDeadLetterDescription],
		m.Properties[model.PropertyEnqueuedNumber], m.SessionID,
	}, "[plain Bad because 1 s]")
	e.equal("received", e.drainAll(sinkQueue), "[m0 m1]")
	e.audit()
}

func forwardedDeadStay(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.ForwardDeadTo = sinkQueue })
	e.alter(sinkQueue, func(q *broker.QueueSettings) { q.DefaultTTL = time.Minute })
	e.send(plainQueue, "dead")
	w := e.open(plainQueue, 1)
	w.want(model.DeadLettered, model.Settlement{Unit: w.one("dead"), Verdict: model.VerdictDeadLetter, Reason: "Bad"})
	e.send(sinkQueue, "ordinary")
	e.keepFor(10 * time.Second)
	e.equal("it never expires", e.stored(sinkQueue, "dead").ExpiresAt.IsZero(), true)
	e.audit()
	e.alter(sinkQueue, func(q *broker.QueueSettings) { q.DefaultTTL = 30 * time.Second })
	e.advance(time.Hour)
	e.keep()
	e.equal("received", e.drainAll(sinkQueue), "[dead]")
	e.audit()
}
