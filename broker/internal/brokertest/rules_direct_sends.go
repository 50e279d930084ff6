package brokertest

import (
	"fmt"

	"parley/broker"
)

// directSendRules need a store on which a send arrives at once when its queue takes it. On a Cluster everything waits in transmission first.
var directSendRules = []test{
	{"a transfer dead letter stays while its target is full (FW-9)", func(e *env) {
		e.quota(sinkQueue, 100)
		e.fill(sinkQueue, "old", 99)
		refusedSend(e, sendTo(sinkQueue, "it"))
		_, err := e.h.Broker.Resubmit(e.ctx, transferPath, 1)
		e.wantErr("while it is full", err, broker.ErrQuota)
		e.equal("room is made", len(e.drainAll(sinkQueue)), 1)
		_, err = e.h.Broker.Resubmit(e.ctx, transferPath, 1)
		e.equal("with room", []any{err, e.drainAll(sinkQueue)}, "[<nil> [it]]")
		e.audit()
	}},
	{"a send does not overtake what waits in transmission (G2)", sendBehindTransit},
	{"what a handler sends to a queue keeps its order", handlerSendsInOrder},
	{"what a handler publishes is shared out by the client that commits it, though nobody keeps house (RU-21)", func(e *env) {
		e.topic(broker.Topic{}, sub("a"), sub("b", broker.Rule{Name: "none", SQL: "1 = 2"}))
		e.send(plainQueue, "m0", "m1")
		w := e.open(plainQueue, 1)
		for i := 1; i <= 2; i++ { // the second send sees the topic's state after the first
			u := w.receive().Units[0]
			w.commit(u, sendTo(newsTopic, fmt.Sprint("n", i)))
			e.until("a copy", func() bool { return len(e.snapshot(path("a")).Messages) == i })
		}
		e.until("the end of it", func() bool { return len(e.snapshot(newsTopic).Messages) == 0 })
		e.equal("to whom the rules give nothing", len(e.snapshot(path("b")).Messages), 0)
		e.audit(newsTopic, path("a"))
	}},
}

func sendBehindTransit(e *env) {
	c := e.dialog.begin()
	e.status(workQueue, broker.QueueOff)
	e.dialog.say(c, "m0")
	e.equal("in transmission", e.dialog.endpoint(c).InTransmission, 1)
	e.status(workQueue, broker.QueueActive)
	e.dialog.say(c, "m1") // the queue takes it now, but m0 has to come first
	e.equal("in transmission", e.dialog.endpoint(c).InTransmission, 2)
	w := e.open(workQueue, 1)
	w.none()
	e.transmitAll(homeQueue)
	e.equal("order", w.drain(), "[m0 m1]")
	e.dialog.say(c, "m2")
	e.equal("direct again", w.drain(), "[m2]")
}

// handlerSendsInOrder: a session's message waits in transmission since its queue was off; the next is sent when it is on.
func handlerSendsInOrder(e *env) {
	e.send(plainQueue, "p0", "p1", "p2")
	w := e.open(plainQueue, 1)
	next := func(n int) {
		eff := sendTo(sinkQueue, fmt.Sprint("m", n))
		eff.Message.SessionID = "s"
		w.commit(w.one(fmt.Sprint("p", n)), eff)
	}
	e.status(sinkQueue, broker.QueueOff)
	next(0)
	e.status(sinkQueue, broker.QueueActive)
	next(1) // the queue takes it now, but m0 has to come first
	e.equal("in transmission", e.queue(plainQueue).Counts.Transmission, int64(2))
	e.transmitAll(plainQueue)
	next(2)
	e.equal("direct again", e.queue(plainQueue).Counts.Transmission, int64(0))
	e.equal("order", e.drainAll(sinkQueue), "[m0 m1 m2]")
}
