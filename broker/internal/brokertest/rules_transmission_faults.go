package brokertest

import (
	"fmt"
	"time"

	"parley/broker"
)

// transmitterRules are about transmitters that die, or lose a call or its reply, at any point.
var transmitterRules = []test{
	{"a transmitter that dies doubles nothing (TX-4)", transmitterDies},
	{"a transmitter whose reply is lost doubles nothing (TX-4)", transmitterReplyLost},
	{"a transmitter that dies doubles no plain message, even after hours (TX-4)", plainNotDoubled},
	{"a repeated transmission does not revive a conversation (ST-3)", noRevival},
	{"a late transmission delivers nothing that was delivered (TX-4)", lateTransmission},
	{"a late transmission delivers nothing that was given up", lateAfterGivenUp},
	{"a transmitter that dies giving up loses nothing (G5)", givingUpDies},
}

func transmitterDies(e *env) {
	faultyCalls(e, func(k int, keep func()) {
		ids := waitingSends(e, k)
		e.h.LoseCall(k, 100) // from its k-th call on this transmitter is dead
		keep()
		e.transmitAll(homeQueue)
		e.equal(fmt.Sprint("arrived after a death at call ", k), e.drainAll(workQueue), ids)
	})
}

// waitingSends leaves three messages of a dialog in transmission to a queue that is on again. It returns their ids, which contain k.
func waitingSends(e *env, k int) (ids []string) {
	ids = numbered(fmt.Sprintf("k%d-", k), 3)
	c := e.dialog.begin()
	e.status(workQueue, broker.QueueOff)
	e.dialog.say(c, ids...)
	e.status(workQueue, broker.QueueActive)
	e.h.Advance(65 * time.Second)
	return ids
}

func transmitterReplyLost(e *env) {
	faultyCalls(e, func(k int, keep func()) {
		ids := waitingSends(e, k)
		e.h.LoseReply(k, 1)
		keep()
		e.transmitAll(homeQueue)
		e.equal(fmt.Sprint("arrived after a lost reply of call ", k), e.drainAll(workQueue), ids)
	})
}

func plainNotDoubled(e *env) {
	faultyCalls(e, func(k int, keep func()) {
		ids := numbered(fmt.Sprintf("k%d-", k), 2)
		e.send(plainQueue, "p")
		w := e.open(plainQueue, 1)
		e.status(sinkQueue, broker.QueueOff)
		u := w.one("p")
		w.commit(u, sendTo(sinkQueue, ids[0]), sendTo(sinkQueue, ids[1]))
		w.close()
		e.status(sinkQueue, broker.QueueActive)
		e.h.Advance(65 * time.Second)
		e.h.LoseCall(k, 100)
		keep()
		e.h.Advance(3 * time.Hour)
		e.transmitAll(plainQueue)
		e.equal(fmt.Sprint("arrived after a death at call ", k), e.drainAll(sinkQueue), ids)
	})
}

func noRevival(e *env) {
	faultyCalls(e, func(k int, keep func()) {
		c := e.dialog.begin()
		id := fmt.Sprint("k", k)
		e.status(workQueue, broker.QueueOff)
		e.dialog.say(c, id)
		e.status(workQueue, broker.QueueActive)
		e.h.Advance(65 * time.Second)
		e.h.LoseCall(k, 100)
		keep()
		arrived := e.stored(workQueue, id)
		if arrived != nil {
			e.dialog.end(arrived.Conversation, 127)
		}
		e.h.Advance(31 * time.Minute) // the closed endpoint is gone
		e.transmitAll(homeQueue)
		want := "[" + id + "]"
		if arrived != nil {
			want = "[]"
		}
		e.equal(fmt.Sprint("delivered after a death at call ", k), e.drainAll(workQueue), want)
		for h := range e.snapshot(workQueue).Conversations {
			e.dialog.end(h, 0)
		}
	})
}

func lateTransmission(e *env) {
	for k := range 100 {
		ids := waitingSends(e, k)
		deliver := e.h.HoldCall(k)
		_, _ = e.h.Broker.Maintain(e.ctx)
		e.h.Calm()
		e.transmitAll(homeQueue)
		got := e.drainAll(workQueue)
		late := deliver()
		e.snapshot(workQueue)
		e.equal(fmt.Sprint("arrived before and after the late call ", k), append(got, e.drainAll(workQueue)...), ids)
		if !late {
			return
		}
	}
	e.t.Fatalf("one pass of housekeeping makes more than 100 calls")
}

func lateAfterGivenUp(e *env) {
	for k := range 100 {
		id := fmt.Sprint("k", k)
		sendToSink(e, id)
		deliver := e.h.HoldCall(k)
		_, _ = e.h.Broker.Maintain(e.ctx) // this transmitter stalls in its k-th call
		e.h.Calm()
		giveUp(e)
		remake(e)
		late := deliver()
		e.equal(fmt.Sprint("copies after the late call ", k), copies(e, id), 1)
		if !late {
			return
		}
	}
	e.t.Fatalf("one pass of housekeeping makes more than 100 calls")
}

// sendToSink leaves one message named id in transmission from plainQueue to sinkQueue, which is off.
func sendToSink(e *env, id string) {
	e.t.Helper()
	e.status(sinkQueue, broker.QueueOff)
	e.send(plainQueue, "p")
	w := e.open(plainQueue, 1)
	w.commit(w.one("p"), sendTo(sinkQueue, id))
	w.close()
	e.h.Advance(65 * time.Second)
}

// giveUp deletes the target queue, so that the other client's maintenance dead-letters what was in transit to it.
func giveUp(e *env) {
	e.t.Helper()
	if err := e.h.Broker.DeleteQueue(e.ctx, sinkQueue); err != nil {
		e.t.Fatalf("delete: %v", err)
	}
	e.until("given up", func() bool {
		e.h.Advance(65 * time.Second)
		if _, err := e.h.Peer.Maintain(e.ctx); err != nil {
			e.t.Fatalf("keep: %v", err)
		}
		return e.queue(plainQueue).Counts.Transmission == 0
	})
}

// remake recreates the sink queue.
func remake(e *env) {
	e.t.Helper()
	e.apply(broker.Definitions{Queues: []broker.QueueSettings{atOnce(broker.DefaultQueue(sinkQueue, false))}})
}

// copies counts the copies of a message that plainQueue transmitted, whether dead-lettered or delivered.
func copies(e *env, id string) int {
	e.t.Helper()
	n := 0
	for _, q := range []string{plainQueue, sinkQueue} {
		for _, m := range e.snapshot(q).Messages {
			if m.MessageID == id {
				n++
			}
		}
	}
	return n
}

func givingUpDies(e *env) {
	faultyCalls(e, func(k int, keep func()) {
		id := fmt.Sprint("k", k)
		sendToSink(e, id)
		if err := e.h.Broker.DeleteQueue(e.ctx, sinkQueue); err != nil {
			e.t.Fatalf("delete: %v", err)
		}
		e.h.LoseCall(k, 100)
		keep()
		remake(e)
		e.transmitAll(plainQueue)
		e.equal(fmt.Sprint("copies after a death at call ", k), copies(e, id), 1)
	})
}
