package brokertest

import (
	"time"

	"parley/broker"
)

// waits checks the longest wait, in whole minutes: the time since a backoff ended is by the server's own clock.
func (e *env) waits(what string, minutes int) {
	e.t.Helper()
	q := e.queue(plainQueue)
	got := int(q.LongestWait() / time.Minute)
	if q.WaitingSince.IsZero() {
		got = noWait
	}
	e.equal(what, got, minutes)
}

const noWait = -1

func waitOfPlainMessages(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.Retry.Max = time.Hour })
	e.send(plainQueue, "a")
	e.advance(2 * time.Minute)
	e.waits("unread", 2)
	w := e.open(plainQueue, 1)
	u := w.one("a")
	e.waits("locked", noWait)
	w.settle(release(u))
	e.waits("released", 2)
	w.settle(pause(w.one("a"), time.Hour))
	w.close()
	e.advance(50 * time.Minute)
	e.waits("in backoff", noWait)
	e.advance(10 * time.Minute)
	e.waits("after the backoff", 0)
	e.send(plainQueue, "b")
	e.advance(3 * time.Minute)
	e.waits("behind one that has failed", 3)
}

func waitOfSessions(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.Retry.Max = time.Hour })
	e.sendSession(plainQueue, "s", "a", "b")
	e.advance(2 * time.Minute)
	w := e.open(plainQueue, 1)
	u := w.one("a")
	e.waits("behind a locked message", 2)
	w.settle(pause(u, time.Hour))
	w.close()
	e.sendSession(plainQueue, "s", "c")
	e.advance(50 * time.Minute)
	e.waits("behind a backoff", noWait)
	e.advance(10 * time.Minute)
	e.waits("after the backoff", 0)
}

func waitBehindManyBackoffs(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.Retry.Max = time.Hour })
	w := e.open(plainQueue, 1)
	for _, id := range numbered("m", 110) {
		e.sendSession(plainQueue, id, id)
		w.settle(pause(w.one(id), time.Hour))
	}
	e.sendSession(plainQueue, "s", "a")
	w.settle(release(w.one("a")))
	w.close()
	e.advance(4 * time.Minute)
	e.waits("a released session", 4)
}
