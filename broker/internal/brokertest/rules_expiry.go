package brokertest

import (
	"fmt"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// expiryRules are about times to live. Nobody receives unless a test says so.
var expiryRules = []test{
	{"what expires goes without a receiver, told by hints alone (TL-4)", func(e *env) {
		for _, dead := range []bool{false, true} {
			e.alter(plainQueue, func(q *broker.QueueSettings) { q.DeadLetterTTL = dead })
			e.living(plainQueue, time.Second, "old")
			e.send(plainQueue, "m")
			e.h.Hints(true)
			e.advance(999 * time.Millisecond)
			e.equal("before", ids(e.snapshot(plainQueue)), "[old m]")
			e.advance(time.Millisecond)
			e.h.Hints(false)
			e.equal("left", e.drainAll(plainQueue), "[m]")
		}
		d := e.dead(plainQueue)
		e.equal("why (TL-6)", []any{len(d), d[0].Dead.Reason, d[0].Dead.Description}, []any{1, model.ReasonTTLExpired, "the message expired and was dead-lettered"})
		e.audit()
	}},
	{"the shorter of the message's and the queue's time counts (TL-1)", func(e *env) {
		e.alter(plainQueue, func(q *broker.QueueSettings) { q.DefaultTTL = time.Minute })
		e.living(plainQueue, time.Second, "short")
		e.living(plainQueue, time.Hour, "long")
		e.living(plainQueue, 0, "none")
		e.equal("peek", lives(e, plainQueue), "[short 1s long 1m0s none 1m0s]")
		w := e.open(plainQueue, 3)
		for _, u := range w.receive().Units {
			m := &u.Messages[0]
			e.equal("received "+m.MessageID, m.ExpiresAt.Sub(m.EnqueuedAt) <= time.Minute, true)
			w.want(model.Released, release(u))
		}
		w.close()
		e.advance(time.Minute - time.Millisecond)
		e.equal("before", e.peek(plainQueue), "[long none]")
		e.advance(time.Millisecond)
		e.equal("after", e.peek(plainQueue), "[]")
		e.audit()
	}},
	{"the time of a scheduled message begins when it is enqueued (TL-2)", func(e *env) {
		m := message("m")
		m.Delay, m.TTL = 5*time.Minute, time.Minute
		e.alter(plainQueue, func(q *broker.QueueSettings) { q.DefaultTTL = 2 * time.Minute })
		if _, err := e.h.Broker.Send(e.ctx, plainQueue, m); err != nil {
			e.t.Fatal(err)
		}
		e.advance(5*time.Minute - time.Millisecond)
		e.equal("scheduled", e.queue(plainQueue).Counts.Scheduled, 1)
		e.advance(time.Millisecond)
		e.equal("enqueued", lives(e, plainQueue), "[m 1m0s]")
		e.advance(time.Minute)
		e.equal("expired", ids(e.snapshot(plainQueue)), "[]")
	}},
	{"a scheduled message does not expire before its time has come (TL-8)", func(e *env) {
		m := message("m")
		m.Delay, m.TTL = time.Hour, time.Second
		if _, err := e.h.Broker.Send(e.ctx, plainQueue, m); err != nil {
			e.t.Fatal(err)
		}
		e.advance(time.Hour)
		e.equal("received", e.drainAll(plainQueue), "[m]")
	}},
	{"a changed default counts for what waits (TL-3)", changedDefault},
	{"a message in somebody's hands may be committed after its time (TL-5)", func(e *env) {
		e.living(plainQueue, time.Second, "m")
		w := e.open(plainQueue, 1)
		u := w.one("m")
		e.keepFor(5 * time.Second)
		e.equal("held", ids(e.snapshot(plainQueue)), "[m]")
		w.want(model.Committed, commit(u))
		e.equal("gone", []any{len(ids(e.snapshot(plainQueue))), len(e.dead(plainQueue))}, "[0 0]")
		e.audit()
	}},
	{"what comes back after its time has expired, before any limit (TL-5)", backTooLate},
	{"reading commands never show as ready what has expired (TL-7)", func(e *env) {
		e.living(plainQueue, time.Second, "old")
		e.send(plainQueue, "m")
		e.h.Advance(time.Second) // without maintenance
		err := e.h.Broker.EachQueue(e.ctx, func(name string, q broker.QueueInfo, err error) bool {
			if name == plainQueue {
				e.equal("listed", []any{q.Counts.Ready, err}, []any{1, nil})
			}
			return true
		})
		if err != nil {
			e.t.Fatal(err)
		}
		e.living(plainQueue, time.Second, "old2")
		e.h.Advance(time.Second)
		e.equal("peek", e.peek(plainQueue), "[m]")
		e.living(plainQueue, time.Second, "old3")
		e.h.Advance(time.Second)
		e.equal("show", e.queue(plainQueue).Counts.Ready, 1)
	}},
	{"a dead letter never expires, and lives its own time anew when it is resubmitted (TL-9)", expiredComesBack},
	{"an expired message keeps its counts and last error (DL-4)", func(e *env) {
		e.alter(plainQueue, func(q *broker.QueueSettings) { q.DeadLetterTTL = true })
		e.living(plainQueue, time.Minute, "m")
		w := e.open(plainQueue, 1)
		w.want(model.RolledBack, failure(w.one("m")))
		w.want(model.RolledBack, failure(w.one("m")))
		w.close()
		e.advance(time.Minute)
		d := e.dead(plainQueue)[0]
		e.equal("dead letter", []any{d.DeliveryCount, d.Dead.LastError}, []any{2, "HandlerError: it broke"})
	}},
	{"messages of sessions expire alone, wherever they wait (TL-4)", expiredOfSessions}, // also TL-11: by default they expire one by one
	{"a thousand expire in one pass, large ones too (TL-4)", func(e *env) {
		body := make([]byte, 50_000)
		msgs := make([]broker.Outgoing, 1200)
		for i := range msgs {
			msgs[i] = broker.Outgoing{MessageID: fmt.Sprint("m", i), TTL: time.Second}
			if i%20 == 0 {
				msgs[i].Body = body
			}
		}
		if _, err := e.h.Broker.Send(e.ctx, plainQueue, msgs...); err != nil {
			e.t.Fatal(err)
		}
		e.send(plainQueue, "m")
		e.advance(time.Second)
		e.equal("left", ids(e.snapshot(plainQueue)), "[m]")
		e.audit()
	}},
	{"the audit finds a message that nobody knows to expire, and mends it (TL-4)", func(e *env) {
		e.living(plainQueue, time.Minute, "m", "n")
		e.h.LoseEntry(plainQueue, e.stored(plainQueue, "m").Ref)
		rep, err := e.h.Broker.Audit(e.ctx, plainQueue)
		if err != nil || rep.Clean() {
			e.t.Fatalf("%v, %+v", err, rep)
		}
		if _, err := e.h.Broker.Repair(e.ctx, plainQueue); err != nil {
			e.t.Fatal(err)
		}
		e.advance(time.Minute)
		e.equal("left", ids(e.snapshot(plainQueue)), "[]")
		e.audit()
	}},
	{"what lost its readers' group still expires (TL-4)", func(e *env) {
		e.living(plainQueue, time.Minute, "m", "n")
		w := e.open(plainQueue, 1)
		w.one("m")
		e.h.LoseGroup(plainQueue)
		e.advance(time.Second)
		e.equal("left", lives(e, plainQueue), "[m 1m0s n 1m0s]")
		e.advance(time.Minute)
		e.equal("left", ids(e.snapshot(plainQueue)), "[]")
		e.audit()
	}},
}

// living sends plain messages with the time to live ttl.
func (e *env) living(queue string, ttl time.Duration, ids ...string) {
	e.t.Helper()
	for _, id := range ids {
		m := message(id)
		m.TTL = ttl
		if _, err := e.h.Broker.Send(e.ctx, queue, m); err != nil {
			e.t.Fatal(err)
		}
	}
}

// lives returns the peeked messages, each with its total time to live.
func lives(e *env, queue string) []string {
	e.t.Helper()
	ms, err := e.h.Broker.Peek(e.ctx, queue, 0, 1000)
	if err != nil {
		e.t.Fatal(err)
	}
	var out []string
	for _, m := range ms {
		life := "for ever"
		if !m.ExpiresAt.IsZero() {
			life = m.ExpiresAt.Sub(m.EnqueuedAt).String()
		}
		out = append(out, m.MessageID, life)
	}
	return out
}

// ids returns the ids of the snapshot's messages, except dead letters.
func ids(s model.Snapshot) []string {
	var out []string
	for i := range s.Messages {
		if s.Messages[i].Place != model.PlaceDead {
			out = append(out, s.Messages[i].MessageID)
		}
	}
	return out
}

func changedDefault(e *env) {
	limit := func(ttl time.Duration) {
		e.alter(plainQueue, func(q *broker.QueueSettings) { q.DefaultTTL = ttl })
	}
	e.send(plainQueue, "m")
	e.living(plainQueue, 30*time.Second, "own")
	w := e.open(plainQueue, 1)
	limit(time.Hour)
	e.equal("an hour", lives(e, plainQueue), "[m 1h0m0s own 30s]")
	limit(time.Minute)
	e.audit()
	e.equal("a minute", lives(e, plainQueue), "[m 1m0s own 30s]")
	e.audit()
	limit(0)
	e.equal("for ever", lives(e, plainQueue), "[m for ever own 30s]")
	e.audit()
	limit(time.Second)
	e.h.Advance(time.Second)
	w.none() // before the new messages are indexed for expiry
	e.equal("expired", ids(e.snapshot(plainQueue)), "[]")
	e.keep()
	e.audit()
	e.send(plainQueue, numbered("m", 1500)...)
	limit(2 * time.Second)
	e.advance(2 * time.Second)
	e.equal("many", len(ids(e.snapshot(plainQueue))), 0)
	e.audit()
}

func backTooLate(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.MaxDelivery, q.DeadLetterTTL = 1, true })
	for i, back := range []func(*worker, *model.Unit){
		func(w *worker, u *model.Unit) { w.settle(failure(u)) },
		func(w *worker, u *model.Unit) { w.want(model.Released, release(u)) },
		func(w *worker, _ *model.Unit) { w.close() },
		func(*worker, *model.Unit) { e.expire() },
	} {
		id := fmt.Sprint("m", i)
		e.living(plainQueue, time.Second, id)
		w := e.open(plainQueue, 1)
		u := w.one(id)
		e.advance(time.Second) // the locked message expires; the broker checks it again in 2 s, not sooner
		back(w, u)
		e.equal("ready after "+id, e.peek(plainQueue), "[]")
		e.equal("dead", len(e.dead(plainQueue)), i+1)
	}
	for _, d := range e.dead(plainQueue) {
		e.equal("reason", d.Dead.Reason, model.ReasonTTLExpired)
	}
	e.living(plainQueue, 10*time.Second, "token")
	got := e.token.take(plainQueue, 1, "token")
	e.advance(11 * time.Second)
	e.token.settle(plainQueue, got[0].Token, release(nil), model.Released)
	e.equal("ready", e.peek(plainQueue), "[]")
	e.audit()
}

func expiredComesBack(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.DefaultTTL, q.DeadLetterTTL = time.Minute, true })
	e.living(plainQueue, 10*time.Second, "own")
	e.living(plainQueue, 0, "default")
	e.advance(time.Minute)
	e.advance(1000 * time.Hour)
	e.equal("dead letters", len(e.dead(plainQueue)), 2)
	for _, d := range e.dead(plainQueue) {
		e.equal("expires", d.ExpiresAt.IsZero(), true)
		if _, err := e.h.Broker.Resubmit(e.ctx, plainQueue, d.SequenceNumber); err != nil {
			e.t.Fatal(err)
		}
	}
	e.equal("anew", lives(e, plainQueue), "[own 10s default 1m0s]")
	e.audit()
	e.advance(10 * time.Second)
	e.equal("and again", e.peek(plainQueue), "[default]")
}

// expiredOfSessions expires messages that wait after a locked unit, ahead of others, and while their session is in backoff.
func expiredOfSessions(e *env) {
	e.alter(workQueue, func(q *broker.QueueSettings) {
		q.Retry = broker.Retry{Initial: 10 * time.Second, Max: 10 * time.Second, Multiplier: 1}
	})
	send := func(session, id string, ttl time.Duration) {
		m := message(id)
		m.SessionID, m.TTL = session, ttl
		if _, err := e.h.Broker.Send(e.ctx, workQueue, m); err != nil {
			e.t.Fatal(err)
		}
	}
	for _, s := range []string{"a", "b"} {
		send(s, s+"0", 5*time.Second)
		send(s, s+"1", 2*time.Second)
		send(s, s+"2", 0)
	}
	w := e.open(workQueue, 2)
	us := w.receive().Units
	e.equal("received", names(us), "[a0 b0]")
	w.receive()
	w.want(model.RolledBack, failure(us[1])) // b is in backoff
	e.advance(2 * time.Second)
	e.equal("behind", slices.Sorted(slices.Values(ids(e.snapshot(workQueue)))), "[a0 a2 b0 b2]")
	e.audit()
	e.advance(3 * time.Second)
	e.equal("what rests", slices.Sorted(slices.Values(ids(e.snapshot(workQueue)))), "[a0 a2 b2]")
	e.audit()
	w.commit(us[0])
	w.close()
	e.advance(10 * time.Second)
	e.equal("go on", e.drainAll(workQueue), "[b2 a2]") // a has had a turn of over a second
	e.audit()
}
