package brokertest

import (
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// stuckBytes is so much of a queue of three rows that a double row does not fit beside it.
const stuckBytes = rowSize + 10

// besideStuckBytes tests a send that waits for room which is taken by something that no consumer gets.
func besideStuckBytes(what string, store func(e *env)) test {
	return test{"a send for which " + what + " no room reserves none (FC-11)", func(e *env) {
		e.quota(sinkQueue, 3*rowSize)
		store(e)
		e.sendDoubleRow(sinkQueue)
		for range 3 { // the sender also tries while the queue has something to deliver
			e.wantErr("a small send", e.sized(sinkQueue, 1), nil)
			e.keepFor(2 * time.Second)
		}
		e.equal("still waits", e.queue(workQueue).Counts.Transmission, 1)
	}}
}

func (e *env) sendDelayed(size int, delay time.Duration) {
	e.t.Helper()
	_, err := e.h.Broker.Send(e.ctx, sinkQueue, broker.Outgoing{Body: make([]byte, size), Delay: delay})
	e.must(err)
}

// settleFirst settles the first message of sinkQueue, and then polls it as an idle consumer does.
func (e *env) settleFirst(s model.Settlement) {
	e.t.Helper()
	got, err := e.h.Broker.Receive(e.ctx, sinkQueue, model.ReceiveOptions{Max: 1, Top: 1})
	e.must(err)
	s.Unit = got[0].Unit
	_, err = e.h.Broker.Settle(e.ctx, sinkQueue, got[0].Token, s)
	e.must(err)
	e.equal("deliverable", e.drainAll(sinkQueue), "[]")
}

// roomRules test which waiting send gets the room of a queue.
var roomRules = []test{
	besideStuckBytes("delayed messages leave", func(e *env) { e.sendDelayed(stuckBytes, 24*time.Hour) }),
	besideStuckBytes("deferred messages leave", func(e *env) {
		e.fill(sinkQueue, "old", stuckBytes)
		e.settleFirst(setAside)
	}),
	besideStuckBytes("messages in backoff leave", func(e *env) {
		e.fill(sinkQueue, "old", stuckBytes)
		e.settleFirst(model.Settlement{Verdict: model.VerdictPostpone, FailReason: model.ReasonRemoteUnavailable, Pause: time.Minute})
	}),
	besideStuckBytes("a parked session leaves", func(e *env) {
		e.alter(sinkQueue, func(q *broker.QueueSettings) { q.OnDeadLetter = "park" })
		_, err := e.h.Broker.Send(e.ctx, sinkQueue, broker.Outgoing{SessionID: "s"}, broker.Outgoing{SessionID: "s", Body: make([]byte, stuckBytes)})
		e.must(err)
		e.settleFirst(deadLetter(nil))
	}),
	besideStuckBytes("the messages of a paused queue leave", func(e *env) {
		e.fill(sinkQueue, "old", stuckBytes)
		e.status(sinkQueue, broker.QueueReceiveDisabled)
	}),
	{"a send reserves the room of delayed messages that are about to be due (FC-11)", func(e *env) {
		e.quota(sinkQueue, 3*rowSize)
		e.sendDelayed(stuckBytes, 20*time.Second)
		e.sendDoubleRow(sinkQueue)
		e.wantErr("long before", e.sized(sinkQueue, 1), nil)
		e.keepFor(17 * time.Second)
		e.wantErr("shortly before", e.sized(sinkQueue, 1), broker.ErrQuota)
	}},
	{"a send reserves its room again when a backoff ends (FC-11)", func(e *env) {
		e.quota(sinkQueue, 3*rowSize)
		e.fill(sinkQueue, "old", stuckBytes)
		e.settleFirst(model.Settlement{Verdict: model.VerdictPostpone, FailReason: model.ReasonRemoteUnavailable, Pause: 4 * time.Second})
		e.sendDoubleRow(sinkQueue)
		e.wantErr("in the backoff", e.sized(sinkQueue, 1), nil)
		e.keepFor(6 * time.Second)
		e.wantErr("after it", e.sized(sinkQueue, 1), broker.ErrQuota)
	}},
	{"senders take turns, however much one has committed before the other (FC-11)", func(e *env) {
		e.takesTurns(1, 3)
	}},
	{"more senders than a queue keeps reservations for take turns too (FC-11)", func(e *env) {
		e.takesTurns(16, 1)
	}},
}

// takesTurns has that many senders commit 30 rows each, and then another one its double rows. The consumer frees a row a second.
func (e *env) takesTurns(earlySenders, doubleRows int) {
	e.quota(sinkQueue, 2*rowSize)
	for _, name := range numbered("early", earlySenders) {
		sender := broker.DefaultQueue(name, false)
		sender.WaitOnFullTarget = true
		e.apply(broker.Definitions{Queues: []broker.QueueSettings{sender}})
		e.send(name, "m")
		e.tokenConsumer(name)(1)[0](rows(sinkQueue, "a", 30)...)
	}
	e.keepFor(2 * time.Second)
	e.setWait(workQueue)
	e.send(workQueue, "m")
	double := model.Effect{Kind: model.EffectSendTo, Queue: sinkQueue, Message: broker.Outgoing{Body: make([]byte, 2*rowSize)}}
	e.tokenConsumer(workQueue)(1)[0](slices.Repeat([]model.Effect{double}, doubleRows)...)
	consumer, small, large := e.open(sinkQueue, 1), 0, 0
	for second := 0; large < doubleRows && second < 20+2*earlySenders; second++ {
		for _, unit := range consumer.window(0, 1) {
			if len(unit.Messages[0].Body) > rowSize {
				large++
			} else {
				small++
			}
			consumer.commit(unit)
		}
		e.advance(time.Second)
	}
	if large < doubleRows || small <= doubleRows {
		e.t.Errorf("%d of the %d late rows have arrived, among %d early ones", large, doubleRows, small)
	}
}
