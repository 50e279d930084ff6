package brokertest

import (
	"strings"
	"time"

	"parley/broker"
)

// quotaRules test queues with a size limit (SE-5).
var quotaRules = []test{
	{"a full queue refuses a send whole, and takes it when there is room (SE-5)", func(e *env) {
		e.quota(plainQueue, 100)
		e.fill(plainQueue, "a", 60)
		e.wantErr("one too many of two", e.sized(plainQueue, 30, 11), broker.ErrQuota)
		e.equal("stored", e.queue(plainQueue).Bytes, 60)
		e.fill(plainQueue, "b", 40)
		e.wantErr("one byte", e.sized(plainQueue, 1), broker.ErrQuota)
		e.equal("an empty message", e.sized(plainQueue, 0), nil)
		e.equal("received", len(e.drainAll(plainQueue)), 3)
		e.equal("properties count", e.sized(plainQueue, 100), nil)
		_, err := e.h.Broker.Send(e.ctx, plainQueue, broker.Outgoing{Properties: map[string]string{"k": "v"}})
		e.wantErr("a property", err, broker.ErrQuota)
		e.quota(plainQueue, 0)
		e.equal("without a limit", e.sized(plainQueue, 100, 100, 100), nil)
		e.quota(plainQueue, 100)
		e.wantErr("a limit below what is there", e.sized(plainQueue, 1), broker.ErrQuota)
		e.audit()
	}},
	{"dead letters count, and room is made by deleting them (SE-5)", func(e *env) {
		e.quota(plainQueue, 100)
		e.fill(plainQueue, "a", 100)
		w := e.open(plainQueue, 1)
		w.commit(w.receive().Units[0], bury(0, "Bad"))
		e.equal("shown", e.queue(plainQueue).QuotaBytes, 100)
		e.wantErr("send", e.sized(plainQueue, 1), broker.ErrQuota)
		_, err := e.h.Broker.Resubmit(e.ctx, plainQueue, 1)
		e.equal("a resubmit needs no more room", err, nil)
		w.commit(w.receive().Units[0], bury(0, "Bad"))
		_, err = e.h.Broker.Purge(e.ctx, broker.FormatDeadLetterPath(plainQueue))
		e.equal("after a purge", []any{err, e.sized(plainQueue, 100)}, []any{nil, nil})
	}},
	{"scheduled messages count from their acceptance on (SE-5)", func(e *env) {
		e.quota(plainQueue, 100)
		later := func(id string) error {
			_, err := e.h.Broker.Send(e.ctx, plainQueue, broker.Outgoing{MessageID: id, Body: make([]byte, 50), Delay: time.Minute})
			return err
		}
		e.equal("two", []any{later("a"), later("b")}, []any{nil, nil})
		e.equal("shown", e.queue(plainQueue).QuotaBytes, 100)
		e.wantErr("a third", later("c"), broker.ErrQuota)
		e.equal("one is deleted", e.h.Broker.DeleteMessage(e.ctx, plainQueue, 1), nil)
		e.equal("room for one", e.sized(plainQueue, 50), nil)
		e.wantErr("no room for two", e.sized(plainQueue, 1), broker.ErrQuota)
		e.advance(time.Minute)
		e.wantErr("it counts once when its time has come", e.sized(plainQueue, 1), broker.ErrQuota)
		e.equal("received", len(e.drainAll(plainQueue)), 2)
		e.equal("all the room", []any{later("d"), later("e")}, []any{nil, nil})
		_, err := e.h.Broker.Purge(e.ctx, plainQueue)
		e.equal("purged", []any{err, e.sized(plainQueue, 100)}, []any{nil, nil})
	}},
	{"a dialog's messages wait for room, and its end does not overtake them (SE-5)", func(e *env) {
		e.quota(workQueue, 100)
		e.fill(workQueue, "full", 100)
		c := e.dialog.begin()
		e.dialog.say(c, "m0", "m1")
		e.dialog.end(c, 0)
		e.advance(5 * time.Second)
		e.equal("waiting", e.queue(homeQueue).Counts.Transmission > 0, true)
		e.equal("why", strings.Contains(e.queue(homeQueue).Transmit[0].Status, "is full"), true)
		e.equal("room is made", len(e.drainAll(workQueue)), 1)
		e.transmitAll(homeQueue)
		e.equal("received", e.drainAll(workQueue), "[m0 m1 EndDialog]")
	}},
	{"a dialog's message that exceeds the whole quota does not wait for ever (SE-5)", func(e *env) {
		e.quota(workQueue, 100)
		e.fill(workQueue, "full", 100)
		c := e.dialog.begin()
		_, err := e.h.Broker.SendOn(e.ctx, c, broker.Outgoing{MessageID: "large", Body: []byte(strings.Repeat("x", 200))})
		e.must(err)
		e.advance(5 * time.Second)
		e.equal("while it is full", e.queue(workQueue).Counts.Ready, 1)
		e.drainAll(workQueue)
		e.transmitAll(homeQueue)
		e.equal("afterwards", len(e.drainAll(workQueue)), 1)
	}},
	{"a queue that fills up tells it, once (BT-15)", func(e *env) {
		e.quota(plainQueue, 100)
		e.fill(plainQueue, "a", 79)
		e.equal("below", len(e.events(plainQueue, "queue_filling")), 0)
		e.fill(plainQueue, "b", 1)
		e.fill(plainQueue, "c", 10)
		ev := e.events(plainQueue, "queue_filling")
		e.equal("at four fifths", []any{len(ev), ev[0].Fields["bytes"], ev[0].Fields["max_size"]}, []any{1, 80, 100})
	}},
	{"a queue that could never take its largest message is refused (SE-5)", func(e *env) {
		q := broker.DefaultQueue("new", false)
		q.MaxSize = q.MaxMessageSize - 1
		_, err := e.h.Broker.Apply(e.ctx, broker.Definitions{Queues: []broker.QueueSettings{q}}, false)
		e.wantErr("apply", err, broker.ErrInvalid)
	}},
}

// quota limits queue to that many bytes, and its messages to 100.
func (e *env) quota(queue string, bytes int) {
	e.t.Helper()
	e.alter(queue, func(q *broker.QueueSettings) { q.MaxSize, q.MaxMessageSize = bytes, 100 })
}

// fill sends a message of that size, which fits.
func (e *env) fill(queue, id string, size int) {
	e.t.Helper()
	if _, err := e.h.Broker.Send(e.ctx, queue, broker.Outgoing{MessageID: id, Body: make([]byte, size)}); err != nil {
		e.t.Fatalf("send %d bytes to %s: %v", size, queue, err)
	}
}

// sized sends messages of these sizes in one call.
func (e *env) sized(queue string, sizes ...int) error {
	msgs := make([]broker.Outgoing, len(sizes))
	for i, n := range sizes {
		msgs[i].Body = make([]byte, n)
	}
	_, err := e.h.Broker.Send(e.ctx, queue, msgs...)
	return err
}
