package brokertest

import (
	"fmt"
	"math"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// retryPauseRules test the backoff after a failure: what waits, for how long, and what follows.
var retryPauseRules = []test{
	{"a retry pause of 0 is none", pauseZero},
	{"END of a conversation in a retry pause keeps the counters right (EC-4)", endInPause},
	{"a retry pause ends although the conversation in front has ended", pauseBehindEnded},
	{"a group in a retry pause blocks (SM-5)", pausedGroupBlocks},
	{"a timer waits with its group in a retry pause, and comes first after it (SM-5)", timerInPause},
	{"a retry pause that a handler asks for is bounded, and shown", longPause},
	{"a queue may allow a longer retry pause", func(e *env) {
		e.alter(workQueue, func(q *broker.QueueSettings) { q.Retry.Max = 48 * time.Hour })
		e.send(workQueue, "m")
		w := e.open(workQueue, 1)
		w.settle(pause(w.one("m"), math.MaxInt64))
		e.equal("rests until", restsUntil(e, workQueue)["m"], 48*time.Hour)
	}},
	{"a retry pause grows up to its limit", growingPause},
	{"a retry pause begins when the last lock token of the group is settled", sharedPause},
}

func pauseZero(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.Retry.Initial, q.Retry.Max = time.Minute, time.Minute })
	e.send(plainQueue, "m")
	w := e.open(plainQueue, 1)
	w.want(model.RolledBack, pause(w.one("m"), 0))
	w.one("m")
}

func endInPause(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m0", "m1")
	w := e.open(workQueue, 1)
	u := w.one("m0")
	e.open(workQueue, 1).none() // moves m1 to the backlog
	w.want(model.RolledBack, pause(u, time.Minute))
	e.dialog.end(u.Messages[0].Conversation, 0)
	e.equal("counts", e.snapshot(workQueue).Counts, broker.Counts{})
	e.advance(2 * time.Minute)
	w = e.open(workQueue, 1)
	w.none()
	e.equal("counts", e.snapshot(workQueue).Counts, broker.Counts{})
}

// pauseBehindEnded gives a group a backoff after a unit with messages of two conversations, and ends the first of them.
func pauseBehindEnded(e *env) {
	a, b := e.dialog.sharedGroup()
	w := e.open(homeQueue, 1)
	w.top = 4
	w.want(model.RolledBack, pause(w.one("a0", "a1", "b0", "b1"), 3*time.Second))
	e.dialog.end(a, 0)
	e.advance(4 * time.Second)
	e.snapshot(homeQueue)
	e.equal("left", w.drain(), "[b0 b1]")
	_ = b
}

func pausedGroupBlocks(e *env) {
	e.sendSession(workQueue, "a", "m0", "m1")
	w := e.open(workQueue, 1)
	u := w.one("m0")
	w.want(model.RolledBack, pause(u, 2*time.Second))
	w.none()
	e.sendSession(workQueue, "a", "m2")
	w.none()
	e.equal("lock", e.snapshot(workQueue).Locks["s:a"], model.Lock{BackingOff: true})
	e.advance(1999 * time.Millisecond)
	w.none()
	e.advance(2 * time.Millisecond)
	e.equal("order after the pause", w.drain(), "[m0 m1 m2]")
}

func timerInPause(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m0")
	w := e.open(workQueue, 1)
	u := w.one("m0")
	w.commit(u, arm(u.Messages[0].Conversation, 2*time.Second))
	e.dialog.say(c, "m1")
	w.want(model.RolledBack, pause(w.one("m1"), 3*time.Second))
	e.dialog.say(c, "m2")
	e.advance(2500 * time.Millisecond)
	w.none() // the timer waits with its group, which is in a backoff
	e.advance(600 * time.Millisecond)
	e.equal("order", w.drain(), "[Timer m1 m2]")
}

// longPause requests a delay of 292 years for a plain, a session and a dialog message, and checks that it is capped at a day.
func longPause(e *env) {
	e.send(workQueue, "plain")
	e.sendSession(workQueue, "a|b %", "session")
	e.dialog.say(e.dialog.begin(), "dialog")
	w := e.open(workQueue, 3)
	for _, u := range w.receive().Units {
		w.settle(pause(u, math.MaxInt64))
	}
	e.equal("rest until", fmt.Sprint(restsUntil(e, workQueue)), "map[dialog:24h0m0s plain:24h0m0s session:24h0m0s]")
	w.close()
	e.advance(24*time.Hour - time.Millisecond)
	w = e.open(workQueue, 3)
	w.none()
	e.advance(time.Millisecond)
	e.equal("after a day", len(w.receive().Units), 3)
}

// restsUntil returns each message's remaining backoff, as Peek shows it.
func restsUntil(e *env, queue string) map[string]time.Duration {
	e.t.Helper()
	ms, err := e.h.Broker.Peek(e.ctx, queue, 0, 100)
	if err != nil {
		e.t.Fatalf("peek %s: %v", queue, err)
	}
	rest := map[string]time.Duration{}
	for _, m := range ms {
		if m.Status == broker.StatusRetrying {
			rest[name(m)] = m.ScheduledAt.Sub(e.snapshot(queue).Now)
		}
	}
	return rest
}

func growingPause(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) {
		q.Retry = broker.Retry{Initial: time.Second, Max: 4 * time.Second, Multiplier: 2}
	})
	e.send(plainQueue, "m")
	w := e.open(plainQueue, 1)
	for _, sec := range []int{1, 2, 4, 4} {
		w.fail(w.one("m"))
		e.advance(time.Duration(sec)*time.Second - time.Millisecond)
		w.none()
		e.advance(time.Millisecond)
	}
	w.commit(w.one("m"))
}

func sharedPause(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) {
		q.Retry.Initial, q.Retry.Max = 10*time.Second, 10*time.Second
	})
	e.sendSession(plainQueue, "x", "m0", "m1", "m2")
	got := e.token.take(plainQueue, 2, "m0", "m1")
	e.token.settle(plainQueue, got[0].Token, failure(nil), model.RolledBack)
	e.audit()
	e.advance(4 * time.Second)
	e.token.settle(plainQueue, got[1].Token, commit(nil), model.Committed)
	e.equal("it rests", e.snapshot(plainQueue).Locks["s:x"].BackingOff, true)
	e.audit()
	e.advance(5900 * time.Millisecond)
	e.token.take(plainQueue, 9)
	e.advance(100 * time.Millisecond)
	again := e.token.take(plainQueue, 9, "m0", "m2")
	e.token.settle(plainQueue, again[0].Token, failure(nil), model.RolledBack)
	e.advance(11 * time.Second) // the pause is over before the last is settled
	e.token.settle(plainQueue, again[1].Token, commit(nil), model.Committed)
	e.token.take(plainQueue, 9, "m0")
}
