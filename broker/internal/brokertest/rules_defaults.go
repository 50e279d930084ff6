package brokertest

import (
	"time"

	"parley/broker"
	"parley/internal/model"
)

// defaultRules are about what a queue without settings keeps from being lost or overtaken.
var defaultRules = []test{
	{"a session waits behind its dead letter", func(e *env) {
		e.withDefaultOrder(workQueue)
		e.sendSession(workQueue, "a", "m0", "m1")
		w := e.open(workQueue, 1)
		w.want(model.DeadLettered, deadLetter(w.one("m0")))
		w.none()
		e.parking.resubmit(1)
		e.equal("in order", w.drain(), "[m0 m1]")
	}},
	{"a dialog waits behind its dead letter, but not behind that of a timer or a call", dialogWaitsByDefault},
	{"a queue that forwards its dead letters parks nothing", func(e *env) {
		e.alter(workQueue, func(q *broker.QueueSettings) { q.OnDeadLetter, q.ForwardDeadTo = "", sinkQueue })
		e.sendSession(workQueue, "a", "m0", "m1")
		w := e.open(workQueue, 1)
		w.want(model.DeadLettered, deadLetter(w.one("m0")))
		e.equal("goes on", w.drain(), "[m1]")
	}},
	{"a side whose END gets no answer closes after a week", func(e *env) {
		c := e.dialog.begin()
		e.dialog.say(c, "m0")
		e.dialog.end(c, 0)
		e.advance(7*24*time.Hour - time.Second)
		e.equal("before", e.dialog.endpoint(c).State, "DO")
		e.advance(time.Second)
		_, err := e.h.Broker.Endpoint(e.ctx, c)
		e.wantErr("after", err, broker.ErrUnknownConversation)
		e.equal("the far side still gets everything", e.drainAll(workQueue), "[m0 EndDialog]")
	}},
	{"a timer's message counts the firings that it has missed", timerCountsMissed},
	{"a message is no duplicate of the one that its commit removes", sentBack},
	{"a start whose id a cancelled job holds is a transfer dead letter", func(e *env) {
		js := e.jobs()
		js.start("a", 0)
		e.open(jobQueue, 1).one("a")
		js.cancel("a")
		e.send(plainQueue, "p")
		w := e.open(plainQueue, 1)
		w.commit(w.one("p"), sendTo(jobQueue, "a"))
		e.transmitAll(plainQueue)
		kept, err := e.h.Broker.Peek(e.ctx, broker.FormatTransferDeadLetterPath(plainQueue), 0, 10)
		e.equal("peeked", err, nil)
		e.equal("kept", messageIDs(kept), "[a]")
		e.equal("reason", kept[0].Dead.Reason, model.ReasonJobBeingCancelled)
	}},
}

func (e *env) withDefaultOrder(queue string) {
	e.alter(queue, func(q *broker.QueueSettings) { q.OnDeadLetter = "" })
}

func dialogWaitsByDefault(e *env) {
	e.withDefaultOrder(workQueue)
	w := e.open(workQueue, 1)
	request := message("call")
	request.IsCall = true
	_, err := e.h.Broker.SendOn(e.ctx, e.dialog.begin(), request)
	e.equal("sent", err, nil)
	w.want(model.DeadLettered, deadLetter(w.one("call")))

	c := e.dialog.begin()
	e.dialog.say(c, "m0")
	first := w.one("m0")
	w.commit(first, arm(first.Messages[0].Conversation, time.Second))
	e.advance(time.Second)
	w.want(model.DeadLettered, deadLetter(w.one("Timer")))
	e.equal("parked so far", e.queue(workQueue).Parked, 0)

	e.dialog.say(c, "m1", "m2")
	failed := w.one("m1")
	w.want(model.DeadLettered, deadLetter(failed))
	w.none()
	e.parking.resubmit(failed.Messages[0].SequenceNumber)
	e.equal("in order", w.drain(), "[m1 m2]")
}

func timerCountsMissed(e *env) {
	c := e.dialog.begin()
	e.dialog.cron(c, "*/10 * * * * *", "")
	missed := func() string {
		w := e.open(homeQueue, 1)
		defer w.close()
		u := w.one("Timer")
		w.commit(u)
		return u.Messages[0].Properties[model.PropertyMissed]
	}
	e.advance(40 * time.Second)
	e.equal("after an outage", missed(), "3")
	e.advance(10 * time.Second)
	e.equal("in time", missed(), "")
	for range 3 {
		e.advance(10 * time.Second)
	}
	e.equal("the message that waited", missed(), "")
	e.advance(10 * time.Second)
	e.equal("those that it kept out", missed(), "2")
	events := e.events(homeQueue, "schedule_missed")
	e.equal("events", []any{len(events), events[0].Fields["conversation_handle"]}, []any{2, c})
}

func sentBack(e *env) {
	e.detect(time.Minute)
	e.told(message("a"), message("b"))
	w := e.open(onceQueue, 1)
	w.commit(w.one("a"), sendTo(onceQueue, "a"), sendTo(onceQueue, "b"))
	w.want(model.DeadLettered, deadLetter(w.one("b")))
	repairer := e.open(broker.FormatDeadLetterPath(onceQueue), 1)
	repairer.commit(repairer.one("b"), sendTo(onceQueue, "b"))
	e.transmitAll(onceQueue)
	e.equal("each came back once", w.drain(), "[a b]")

	e.send(plainQueue, "a")
	upstream := e.open(plainQueue, 1)
	upstream.commit(upstream.one("a"), sendTo(onceQueue, "a"))
	e.transmitAll(plainQueue)
	e.equal("another queue's message with that id is a duplicate", w.drain(), "[]")
}
