package brokertest

import (
	"fmt"

	"parley/broker"
	"parley/internal/model"
)

// statusRules test the queue status set in config files (ES).
var statusRules = []test{
	{"each status keeps all messages, and stops what it says (ES-1)", func(e *env) {
		for _, st := range []broker.QueueStatus{broker.QueueDisabled, broker.QueueSendDisabled, broker.QueueReceiveDisabled, broker.QueueActive} {
			e.status(plainQueue, broker.QueueActive)
			e.send(plainQueue, "m")
			e.say(st)
			_, err := e.h.Broker.Send(e.ctx, plainQueue, message("n"))
			e.equal(fmt.Sprint("send while it is ", st), err == nil, st.CanSend())
			_, err = e.h.Broker.Receive(e.ctx, plainQueue, model.ReceiveOptions{Max: 1})
			e.equal(fmt.Sprint("receive while it is ", st), err == nil, st.CanReceive())
			e.equal("kept", len(e.snapshot(plainQueue).Messages) > 0, true)
			if _, err := e.h.Broker.Purge(e.ctx, plainQueue); err != nil {
				e.t.Fatal(err)
			}
		}
	}},
	{"a stated status acts when it changes, and leaves alone what an operator did since (ES-1)", func(e *env) {
		is := func(what string, want broker.QueueStatus) {
			e.t.Helper()
			e.equal(what, e.queue(plainQueue).Status, want)
		}
		e.say(broker.QueueDisabled)
		is("stated", broker.QueueDisabled)
		d := e.queue(plainQueue).Disabled
		e.equal("who", []any{d.Reason, d.Client != ""}, []any{"operator", true})
		e.status(plainQueue, broker.QueueActive)
		e.alter(plainQueue, func(q *broker.QueueSettings) { q.MaxDelivery = 7 })
		is("stated as before", broker.QueueActive)
		e.say("")
		is("stated no more", broker.QueueActive)
		e.say(broker.QueueReceiveDisabled)
		is("stated anew", broker.QueueReceiveDisabled)
		e.say(broker.QueueActive)
		is("turned on", broker.QueueActive)
		q := broker.DefaultQueue("new", false)
		q.Said = broker.QueueSendDisabled
		e.apply(broker.Definitions{Queues: []broker.QueueSettings{q}})
		e.equal("of a new queue", e.queue("new").Status, broker.QueueSendDisabled)
		q.Said = broker.QueueOff
		_, err := e.h.Broker.Apply(e.ctx, broker.Definitions{Queues: []broker.QueueSettings{q}}, false)
		e.wantErr("off", err, broker.ErrInvalid)
	}},
	{"a stated status never switches a queue that poison turned off (ES-5)", func(e *env) {
		poison(e, "m")
		for _, st := range []broker.QueueStatus{broker.QueueActive, broker.QueueDisabled} {
			e.alter(workQueue, func(q *broker.QueueSettings) { q.Said = st })
			info := e.queue(workQueue)
			e.equal("status", []any{info.Status, info.Disabled.Reason}, []any{broker.QueueOff, "poison"})
		}
		e.status(workQueue, broker.QueueActive)
		e.alter(workQueue, func(q *broker.QueueSettings) { q.MaxDelivery = 7 })
		e.equal("what was stated meanwhile does not come back", e.queue(workQueue).Status, broker.QueueActive)
	}},
	{"dead letters of a disabled queue are not handed out, and those of any other can be (ES-4)", func(e *env) {
		e.died("a", "b", "c", "d")
		for _, st := range []broker.QueueStatus{broker.QueueReceiveDisabled, broker.QueueOff, broker.QueueSendDisabled, broker.QueueActive} {
			e.status(plainQueue, broker.QueueDisabled)
			_, err := e.h.Broker.Receive(e.ctx, deadPath, model.ReceiveOptions{Max: 1})
			e.wantErr("receive", err, broker.ErrQueueDisabled)
			_, err = e.h.Broker.OpenReader(e.ctx, deadPath, model.ReaderOptions{Slots: 1})
			e.wantErr("open a reader", err, broker.ErrQueueDisabled)
			e.status(plainQueue, st)
			got, err := e.h.Broker.Receive(e.ctx, deadPath, model.ReceiveOptions{Max: 1})
			e.equal("received while it is "+string(st), []any{len(got), err}, "[1 <nil>]")
		}
	}},
	{"locks outlive a change of status (ES-3)", func(e *env) {
		e.send(plainQueue, "m")
		d := e.token.take(plainQueue, 1, "m")[0]
		e.say(broker.QueueDisabled)
		e.token.settle(plainQueue, d.Token, model.Settlement{Unit: d.Unit, Verdict: model.VerdictCommit}, model.Committed)
		e.audit()
	}},
}

// say applies a config that sets plainQueue's status.
func (e *env) say(st broker.QueueStatus) {
	e.t.Helper()
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.Said = st })
}
