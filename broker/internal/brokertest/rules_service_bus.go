package brokertest

import (
	"context"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// serviceBusRules follow a message through several subjects: what it keeps on its way, and how it is counted and shown.
var serviceBusRules = []test{
	{"a queue tells its counts, and when it was defined and changed (CT-1)", countsAndTimes},
	{"a batch is stored whole or not at all, with numbers and times of the broker (SE-2)", batchNumbers},
	{"a message keeps its number, time and place, whatever receivers do (RM-5)", keepsNumber},
	{"a receive waits in vain without an error, and not to fill its batch (RM-10)", waitsForOne},
	{"a forwarded message is new in number, time and count, and its time to live begins anew (FW-6)", forwardedAnew},
	{"what a unit sends and schedules happens with its commit, once, and never shows in its own queue (FW-8)", sentVia},
	{"sends, dead letters and deferrals of a unit happen together or not at all (TX-1)", allInScope},
	{"a session is held as long as one of its locks, and counts what ends or fails (SS-4)", sessionLock},
	{"a scheduled message joins its session when its time comes, or at once when that has passed (SC-6)", scheduledInSession},
	{"a peek shows all but dead letters, from a number on, and changes nothing (PK-1)", peekShows},
	{"each message that a rule cannot judge is counted dead at its subscription, not at the topic (DL-9)", deadAtSubscription},
	{"counts that cannot be read are an error, not zero (ACT-2)", countsUnknown},
}

func countsAndTimes(e *env) {
	before := e.queue(plainQueue)
	e.oneInEachPlace()
	e.advance(time.Second)
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.MaxDelivery = 3 })
	e.advance(time.Second)
	e.alter(plainQueue, func(*broker.QueueSettings) {})
	q := e.queue(plainQueue)
	e.equal("counts", q.Counts, broker.Counts{Ready: 1, Locked: 1, Deferred: 1, Scheduled: 1, DeadLetter: 1, Total: 5})
	e.equal("defined and changed", []any{q.Created.Sub(before.At), q.Updated.Sub(before.At)}, "[0s 1s]")
}

// oneInEachPlace gives plainQueue five messages, each named by where it is.
func (e *env) oneInEachPlace() {
	e.t.Helper()
	e.died("dead")
	e.send(plainQueue, "deferred")
	e.token.putAside(plainQueue, "deferred")
	e.send(plainQueue, "locked", "ready")
	e.token.take(plainQueue, 1, "locked")
	e.sendTo(plainQueue, broker.Outgoing{MessageID: "scheduled", Delay: time.Hour})
}

// batchNumbers also tests SE-10: a batch is rejected as a whole, or gets consecutive sequence numbers.
func batchNumbers(e *env) {
	e.send(plainQueue, "first")
	_, err := e.h.Broker.Send(e.ctx, plainQueue, message("fits"), broker.Outgoing{Body: make([]byte, 1<<20)})
	e.wantErr("one is too large", err, broker.ErrMessageSize)
	e.advance(time.Minute)
	e.equal("numbers", e.send(plainQueue, "a", "b"), "[2 3]")
	e.sendTo(plainQueue, broker.Outgoing{MessageID: "c", Body: []byte("c"), TTL: time.Hour})
	e.equal("stored", e.peek(plainQueue), "[first a b c]")
	m, now := e.stored(plainQueue, "c"), e.queue(plainQueue).At
	e.equal("times", []any{m.EnqueuedAt.Sub(now), m.ExpiresAt.Sub(now)}, "[0s 1h0m0s]")
}

// keepsNumber also tests that an external receive prefetches nothing (RM-3), and that the lowest sequence number comes first (RM-4).
func keepsNumber(e *env) {
	e.send(plainQueue, "m", "behind")
	at := e.stored(plainQueue, "m").EnqueuedAt
	e.advance(time.Second)
	d := e.token.take(plainQueue, 1, "m")[0]
	e.equal("nothing is taken ahead", e.queue(plainQueue).Counts.Locked, 1)
	e.token.settle(plainQueue, d.Token, failure(nil), model.RolledBack)
	e.token.take(plainQueue, 1, "m")
	e.equal("while its lock lasts", e.stored(plainQueue, "m").DeliveryCount, 1)
	e.advance(10 * time.Minute)
	e.token.settle(plainQueue, e.token.take(plainQueue, 1, "m")[0].Token, deadLetter(nil), model.DeadLettered)
	m := e.dead(plainQueue)[0]
	e.equal("number, time and count", []any{m.SequenceNumber, m.EnqueuedAt.Sub(at), m.DeliveryCount}, "[1 0s 2]")
	e.equal("what nobody asked for", e.stored(plainQueue, "behind").DeliveryCount, 0)
}

func waitsForOne(e *env) {
	got, err := e.h.Broker.Receive(e.ctx, plainQueue, model.ReceiveOptions{Max: 9, Top: 1, Wait: 10 * time.Millisecond})
	e.equal("empty", []any{len(got), err}, "[0 <nil>]")
	e.send(plainQueue, "m")
	got, err = e.h.Broker.Receive(e.ctx, plainQueue, model.ReceiveOptions{Max: 9, Top: 1, Wait: 2 * testLimit})
	e.equal("one of nine", []any{len(got), err, e.ctx.Err()}, "[1 <nil> <nil>]")
}

// forwardedAnew also tests TL-10: forwarding restarts the time to live, bounded by the destination's default.
func forwardedAnew(e *env) {
	e.send(sinkQueue, "before")
	e.alter(sinkQueue, func(q *broker.QueueSettings) { q.DefaultTTL = 2 * time.Hour })
	e.sendTo(plainQueue, broker.Outgoing{MessageID: "short", Body: []byte("short"), TTL: time.Hour})
	e.sendTo(plainQueue, broker.Outgoing{MessageID: "long", Body: []byte("long"), TTL: 9 * time.Hour})
	e.token.settle(plainQueue, e.token.take(plainQueue, 1, "short")[0].Token, failure(nil), model.RolledBack)
	e.advance(30 * time.Minute)
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.ForwardTo = sinkQueue })
	now := e.queue(plainQueue).At
	e.forwarded(plainQueue)
	m := e.stored(sinkQueue, "short")
	e.equal("there", []any{
		m.SequenceNumber, m.Properties[model.PropertyEnqueuedNumber], m.DeliveryCount, m.EnqueuedAt.Before(now), m.ExpiresAt.Sub(m.EnqueuedAt),
	}, "[2 1 0 false 1h0m0s]")
	e.advance(100 * time.Minute)
	e.equal("by its own time", e.peek(sinkQueue), "[long]")
	e.advance(time.Hour)
	e.equal("by that of the queue", e.peek(sinkQueue), "[]")
}

// sentVia also tests SC-5: a unit of work can schedule a message, which is delivered once.
func sentVia(e *env) {
	later := sendOut("later")
	later.Message.Delay = time.Hour
	e.status(sinkQueue, broker.QueueOff)
	refusedSend(e, later)
	e.equal("on its way", e.queue(plainQueue).Counts, broker.Counts{Transmission: 1, Total: 1})
	e.token.take(plainQueue, 1)
	e.status(sinkQueue, broker.QueueActive)
	e.transmitAll(plainQueue)
	for _, want := range []string{"[]", "[later]", "[]"} {
		e.equal("received", e.drainAll(sinkQueue), want)
		e.advance(time.Hour)
	}
}

func allInScope(e *env) {
	e.sendSession(plainQueue, "s", "done", "dead", "aside")
	w := e.open(plainQueue, 1)
	w.top = 3
	effects := []model.Effect{sendTo(plainQueue, "sent"), bury(1, "Bad"), {Kind: model.EffectDefer, Index: 2}}
	w.commit(w.one("done", "dead", "aside"), effects...)
	e.equal("all", e.queue(plainQueue).Counts, broker.Counts{Ready: 1, Deferred: 1, DeadLetter: 1, Total: 3})
	w.commit(w.one("sent"))
	e.sendSession(plainQueue, "t", "a", "b", "c")
	effects = append(effects, model.Effect{Kind: model.EffectCancelTimer, Conversation: "00000002-0000-8000-8000-00000000beef"})
	w.want(model.Refused, commit(w.one("a", "b", "c"), effects...))
	c := e.queue(plainQueue).Counts
	e.equal("none", []int64{c.Deferred, c.DeadLetter, c.Total}, "[1 1 5]")
}

// sessionLock also tests that lock expiry and abandon count as deliveries, unlike a release (SS-6), and that a session continues after a dead letter (SS-7).
func sessionLock(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.LockDuration, q.MaxDelivery = time.Minute, 2 })
	e.sendSession(plainQueue, "s", "m", "next")
	e.token.settle(plainQueue, e.token.take(plainQueue, 1, "m")[0].Token, release(nil), model.Released)
	d := e.token.take(plainQueue, 1, "m")[0]
	e.equal("given back", d.Unit.Messages[0].DeliveryCount, 0)
	e.advance(40 * time.Second)
	_, err := e.h.Broker.Renew(e.ctx, plainQueue, d.Token)
	e.must(err)
	e.advance(40 * time.Second)
	e.token.take(plainQueue, 1)
	e.advance(40 * time.Second)
	e.token.lost("a lock that has ended", plainQueue, d.Token)
	d = e.token.take(plainQueue, 1, "m")[0]
	e.equal("ended", d.Unit.Messages[0].DeliveryCount, 1)
	e.token.settle(plainQueue, d.Token, failure(nil), model.DeadLettered)
	_, err = e.h.Broker.Resubmit(e.ctx, plainQueue, 1)
	e.must(err)
	e.equal("it goes on, and the place is lost", e.drainAll(plainQueue), "[next m]")
}

// scheduledInSession tests scheduled messages in a session. It also covers rule SC-1 of rules.md: an enqueue time in the past means now.
func scheduledInSession(e *env) {
	now := e.queue(plainQueue).At
	e.sendTo(plainQueue, broker.Outgoing{MessageID: "later", Body: []byte("later"), SessionID: "s", At: now.Add(time.Hour)})
	e.sendTo(plainQueue, broker.Outgoing{MessageID: "past", Body: []byte("past"), SessionID: "s", At: now.Add(-time.Minute)})
	e.equal("at once", e.drainAll(plainQueue), "[past]")
	e.sendSession(plainQueue, "s", "before")
	e.advance(time.Hour)
	e.sendSession(plainQueue, "s", "after")
	e.equal("then", e.drainAll(plainQueue), "[before later after]")
}

// peekShows also tests that a peek shows each message's status and no dead letters (PK-2), and returns at most the requested number (PK-3).
func peekShows(e *env) {
	e.oneInEachPlace()
	before := e.queue(plainQueue).Counts
	for _, x := range []struct {
		from int64
		most int
		want string
	}{{0, 9, "[deferred locked ready scheduled]"}, {3, 2, "[locked ready]"}, {5, 2, "[scheduled]"}, {6, 2, "[]"}} {
		got, err := e.h.Broker.Peek(e.ctx, plainQueue, x.from, x.most)
		e.must(err)
		e.equal("peeked", messageIDs(got), x.want)
		for _, m := range got {
			e.equal("status and count", []any{m.Status, m.DeliveryCount}, []any{m.MessageID, 0})
		}
	}
	e.equal("counts", e.queue(plainQueue).Counts, before)
}

// deadAtSubscription also tests RU-19: a message is dead-lettered if a rule fails on it, but not if the rule merely does not match.
func deadAtSubscription(e *env) {
	e.topic(broker.Topic{}, sub("s", broker.Rule{Name: "r", SQL: "size > 8"}))
	for range 3 {
		e.sendTo(newsTopic, with(message("text"), "size", "9"))
	}
	e.send(newsTopic, "matches nothing")
	e.equal("dead letters", []int64{e.queue(path("s")).Counts.DeadLetter, e.queue(newsTopic).Counts.DeadLetter}, "[3 0]")
}

func countsUnknown(e *env) {
	e.send(plainQueue, "m")
	ctx, cancel := context.WithCancel(e.ctx)
	cancel()
	q, err := e.h.Broker.Queue(ctx, plainQueue)
	e.equal("an error, or the truth", err != nil || q.Counts.Ready == 1, true)
}
