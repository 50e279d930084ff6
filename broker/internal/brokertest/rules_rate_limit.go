package brokertest

import (
	"time"

	"parley/broker"
)

// rateLimitRules are about rate_limit (FC).
var rateLimitRules = []test{
	{"readers and receivers of all clients share the burst and the rate (FC-1)", func(e *env) {
		e.limitRate(plainQueue, 10, 3)
		e.send(plainQueue, numbered("m", 8)...)
		here, there := e.open(plainQueue, 2), e.openAt(e.h.Peer, plainQueue, 8)
		e.equal("first reader", names(here.receive().Units), "[m0 m1]")
		e.token.take(plainQueue, 5, "m2")
		e.h.Advance(99 * time.Millisecond)
		there.none()
		e.h.Advance(time.Millisecond)
		there.one("m3")
		e.h.Advance(5 * time.Second)
		e.equal("after a long pause", names(there.receive().Units), "[m4 m5 m6]")
	}},
	{"each message of a batch and each retry takes a token (FC-1)", func(e *env) {
		e.limitRate(plainQueue, 10, 3)
		e.sendSession(plainQueue, "s", numbered("m", 5)...)
		w := e.open(plainQueue, 1)
		w.top = 10
		w.fail(w.one("m0", "m1", "m2"))
		w.none()
		e.h.Advance(100 * time.Millisecond)
		w.commit(w.one("m0"))
		w.none()
	}},
	{"waiting counts no delivery, and the next token wakes the readers (FC-2)", wokenByToken},
	{"a changed rate applies at once (FC-1)", func(e *env) {
		e.alter(plainQueue, func(q *broker.QueueSettings) {
			q.RateLimit = broker.RateLimit{Rate: broker.Rate{Count: 1, Per: time.Hour}, Burst: 1}
		})
		e.send(plainQueue, numbered("m", 5)...)
		w := e.open(plainQueue, 5)
		w.one("m0")
		e.limitRate(plainQueue, 10, 1)
		w.none()
		e.h.Advance(100 * time.Millisecond)
		w.one("m1")
		w.none()
		e.alter(plainQueue, func(q *broker.QueueSettings) { q.RateLimit = broker.RateLimit{} })
		e.equal("asleep without a limit", e.snapshot(plainQueue).Asleep, false)
		e.equal("without a limit", names(w.receive().Units), "[m2 m3 m4]")
	}},
	{"a reader that was open before the limit obeys it (FC-1)", func(e *env) {
		w := e.open(plainQueue, 5)
		w.none()
		e.send(plainQueue, numbered("m", 5)...)
		e.limitRate(plainQueue, 10, 2)
		e.equal("received", names(w.receive().Units), "[m0 m1]")
		e.audit(plainQueue)
	}},
	{"a queue that ran empty stays limited (FC-1)", func(e *env) {
		e.limitRate(plainQueue, 10, 1)
		_, err := e.h.Broker.Sweep(e.ctx, []string{plainQueue})
		e.equal("sweep", err, nil)
		e.send(plainQueue, "a", "b")
		e.open(plainQueue, 2).one("a")
	}},
	{"a clock that is set back costs one burst at most (FC-1)", func(e *env) {
		e.limitRate(plainQueue, 10, 1)
		e.send(plainQueue, "a", "b")
		e.token.take(plainQueue, 2, "a")
		e.h.Advance(-time.Hour)
		e.token.take(plainQueue, 2)
		e.h.Advance(100 * time.Millisecond)
		e.token.take(plainQueue, 2, "b")
	}},
}

func perSecond(n int) broker.Rate { return broker.Rate{Count: n, Per: time.Second} }

// limitRate gives queue a rate per second.
func (e *env) limitRate(queue string, rate, burst int) {
	e.t.Helper()
	e.alter(queue, func(q *broker.QueueSettings) { q.RateLimit = broker.RateLimit{Rate: perSecond(rate), Burst: burst} })
}

func wokenByToken(e *env) {
	e.limitRate(plainQueue, 2, 1)
	e.send(plainQueue, "a", "b")
	e.keep()
	w := e.open(plainQueue, 2)
	w.one("a")
	rep := w.receive()
	e.equal("until the next token", rep.NextDue.Sub(rep.Now), 500*time.Millisecond)
	e.send(plainQueue, "c")
	work, err := e.h.Broker.Sweep(e.ctx, []string{plainQueue})
	e.equal("asleep despite a send, and work", []any{e.snapshot(plainQueue).Asleep, work, err}, "[true [] <nil>]")
	e.advance(500 * time.Millisecond)
	e.equal("asleep with a token", e.snapshot(plainQueue).Asleep, false)
	e.equal("deliveries, as of a first one", w.one("b").Messages[0].DeliveryCount, w.slots[0][0].Messages[0].DeliveryCount)
}
