package brokertest

import (
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// sessionExpiryRules are about sessions that expire whole.
var sessionExpiryRules = []test{
	{"with expire_whole_sessions a session expires with one of its messages (TL-11)", sessionExpires},
	{"what somebody has of an expired session is committed, or expires when it comes back (TL-11)", heldOfExpiredSession},
	{"a session that rests expires whole, until the setting is turned off (TL-11)", restingSessionExpires},
}

// sendBrief sends a message of a session that lives for a second.
func (e *env) sendBrief(session, id string) {
	m := message(id)
	m.SessionID, m.TTL = session, time.Second
	e.sendTo(workQueue, m)
}

func sessionExpires(e *env) {
	e.alter(workQueue, func(q *broker.QueueSettings) { q.ExpireSessions, q.DeadLetterTTL = true, true })
	e.sendSession(workQueue, "a", "before")
	e.sendBrief("a", "brief")
	e.sendBrief("", "alone")
	e.sendSession(workQueue, "b", "other")
	e.send(workQueue, "plain")
	for range 6 { // more than one call can expire
		e.sendSession(workQueue, "a", slices.Repeat([]string{"behind"}, 100)...)
	}
	e.advance(time.Second)
	e.sendSession(workQueue, "a", "later")
	e.keepUntil("all are dead", func() bool { return e.queue(workQueue).Counts.DeadLetter == 603 })
	e.audit()
	_, err := e.h.Broker.Resubmit(e.ctx, workQueue, 1)
	e.must(err)
	e.equal("left", slices.Sorted(slices.Values(e.drainAll(workQueue))), "[before later other plain]")
	e.audit()
}

func heldOfExpiredSession(e *env) {
	e.alter(workQueue, func(q *broker.QueueSettings) { q.ExpireSessions = true })
	for _, s := range []string{"a", "b", "c"} {
		e.sendSession(workQueue, s, s+"0")
	}
	w := e.open(workQueue, 3)
	us := w.receive().Units
	for _, s := range []string{"a", "b", "c"} {
		e.sendBrief(s, s+"1")
		e.sendSession(workQueue, s, s+"2")
	}
	e.advance(2 * time.Second)
	e.sendSession(workQueue, "c", "later")
	e.advance(2 * time.Second)
	e.equal("left", slices.Sorted(slices.Values(ids(e.snapshot(workQueue)))), "[a0 b0 c0 later]")
	e.audit()
	w.commit(us[0])
	w.want(model.DeadLettered, failure(us[1]))
	w.close()
	e.equal("handed out, and dead", []any{e.drainAll(workQueue), reasons(e, workQueue)}, "[[later] []]")
	e.advance(2 * time.Second)
	e.audit()
}

func restingSessionExpires(e *env) {
	e.alter(workQueue, func(q *broker.QueueSettings) {
		q.ExpireSessions, q.Retry = true, broker.Retry{Initial: time.Minute, Max: time.Minute, Multiplier: 1}
	})
	e.sendSession(workQueue, "a", "rests")
	w := e.open(workQueue, 1)
	w.want(model.RolledBack, failure(w.receive().Units[0]))
	w.close()
	e.sendBrief("a", "brief")
	e.advance(time.Second)
	e.equal("left", ids(e.snapshot(workQueue)), "[]")
	e.audit()
	e.alter(workQueue, func(q *broker.QueueSettings) { q.ExpireSessions = false })
	e.sendBrief("a", "brief")
	e.sendSession(workQueue, "a", "stays")
	e.advance(time.Second)
	e.equal("turned off", e.drainAll(workQueue), "[stays]")
}
