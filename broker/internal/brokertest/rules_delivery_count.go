package brokertest

import (
	"fmt"
	"sync"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// deliveryCountRules test the delivery count and its limit.
var deliveryCountRules = []test{
	{"as many deliveries as the limit allows, whichever way they fail (DC-9)", upToTheLimit},
	{"completing the last delivery that there is makes no dead letter (DC-9)", lastCompletes},
	{"an abandon and the end of its lock count one delivery (DC-9)", raceWithExpiry},
	{"an abandon after a renewal counts once, and a second one with its token not (DC-9)", abandonTwice},
	{"what counts no delivery (DC-3)", countsNothing},
	{"a lower limit acts at the next failure (DC-6)", lowerLimit},
	{"a dead letter can be abandoned any number of times (DC-8)", abandonDead},
}

// limit sets plainQueue's max_delivery_count.
func (e *env) limit(n int) {
	e.t.Helper()
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.MaxDelivery = n })
}

// lose fails the n-th delivery of m: by an abandon, or by letting its lock expire.
func (e *env) lose(n int, expires bool) {
	e.t.Helper()
	d := e.token.take(plainQueue, 1, "m")[0]
	e.equal("delivery", d.Unit.Messages[0].Delivery(), n)
	if expires {
		e.advance(tokenLock + time.Millisecond)
		return
	}
	if _, err := e.h.Peer.Settle(e.ctx, plainQueue, d.Token, failure(nil)); err != nil { // another client, as after a restart
		e.t.Fatal(err)
	}
}

// counted asserts that m is waiting, with n failed deliveries.
func (e *env) counted(n int) {
	e.t.Helper()
	m, err := e.h.Broker.Peek(e.ctx, plainQueue, 0, 10)
	if err != nil || len(m) != 1 {
		e.t.Fatalf("peek: %d messages, %v", len(m), err)
	}
	e.equal("failed deliveries", m[0].DeliveryCount, n)
}

// upToTheLimit also checks the dead letter's reason, MaxDeliveryCountExceeded, and that its description names the limit (DC-5).
func upToTheLimit(e *env) {
	const limit = 3
	e.limit(limit)
	for _, ways := range [][limit]bool{{}, {true, true, true}, {false, true, false}, {true, false, true}} {
		e.send(plainQueue, "m")
		for i, expires := range ways {
			e.counted(i)
			e.lose(i+1, expires)
		}
		e.token.take(plainQueue, 1)
		d := e.dead(plainQueue)
		e.equal(fmt.Sprintf("dead letters after %v", ways), len(d), 1)
		e.equal("it says", []any{d[0].DeliveryCount, d[0].Dead.Reason, contains(d[0].Dead.Description, "after 3 delivery attempts")},
			[]any{limit, model.ReasonMaxDeliveryCount, true})
		if _, err := e.h.Broker.Purge(e.ctx, broker.FormatDeadLetterPath(plainQueue)); err != nil {
			e.t.Fatal(err)
		}
	}
	e.audit()
}

func lastCompletes(e *env) {
	e.limit(3)
	e.send(plainQueue, "m")
	e.lose(1, false)
	e.lose(2, true)
	d := e.token.take(plainQueue, 1, "m")[0]
	e.equal("delivery", d.Unit.Messages[0].Delivery(), 3)
	e.token.settle(plainQueue, d.Token, commit(nil), model.Committed)
	e.equal("left", []int{len(e.dead(plainQueue)), len(e.snapshot(plainQueue).Messages), e.snapshot(plainQueue).Attempts}, "[0 0 0]")
	e.audit()
}

// raceWithExpiry has a receiver abandon a message while maintenance reaps it, at the lock's expiry and after it.
func raceWithExpiry(e *env) {
	e.send(plainQueue, "m")
	for i, at := range []time.Duration{0, time.Millisecond, 0, time.Millisecond} {
		d := e.token.take(plainQueue, 1, "m")[0]
		e.h.Advance(tokenLock + at)
		var both sync.WaitGroup
		both.Go(func() { _, _ = e.h.Broker.Settle(e.ctx, plainQueue, d.Token, failure(nil)) })
		both.Go(func() { _, _ = e.h.Peer.Maintain(e.ctx) })
		both.Wait()
		e.advance(time.Second)
		e.token.lost("raced", plainQueue, d.Token)
		e.counted(i + 1)
	}
	e.audit()
}

func abandonTwice(e *env) {
	e.send(plainQueue, "m")
	d := e.token.take(plainQueue, 1, "m")[0]
	e.h.Advance(tokenLock / 2)
	if _, err := e.h.Broker.Renew(e.ctx, plainQueue, d.Token); err != nil {
		e.t.Fatal(err)
	}
	e.advance(tokenLock * 3 / 4) // it would have ended without the renewal
	e.token.settle(plainQueue, d.Token, failure(nil), model.RolledBack)
	e.token.lost("abandoned", plainQueue, d.Token)
	e.counted(1)
}

func countsNothing(e *env) {
	e.send(plainQueue, "m")
	e.lose(1, false)
	d := e.token.take(plainQueue, 1, "m")[0]
	if _, err := e.h.Broker.Renew(e.ctx, plainQueue, d.Token); err != nil {
		e.t.Fatal(err)
	}
	e.counted(1) // counted peeks, which must not count as a delivery either
	e.token.settle(plainQueue, d.Token, release(nil), model.Released)
	e.counted(1)
	d = e.token.take(plainQueue, 1, "m")[0]
	e.token.settle(plainQueue, d.Token, model.Settlement{Verdict: model.VerdictDeadLetter, Reason: "R"}, model.DeadLettered)
	e.equal("dead-lettered after one failure", e.dead(plainQueue)[0].DeliveryCount, 1)
}

func lowerLimit(e *env) {
	e.limit(10)
	e.send(plainQueue, "m")
	for n := range 4 {
		e.lose(n+1, false)
	}
	e.limit(2)
	e.counted(4)
	e.lose(5, false)
	d := e.dead(plainQueue)
	e.equal("dead letters", len(d), 1)
	e.equal("it says", []any{d[0].DeliveryCount, contains(d[0].Dead.Description, "after 2 ")}, "[5 true]")
}

func abandonDead(e *env) {
	path := broker.FormatDeadLetterPath(plainQueue)
	e.limit(1)
	e.send(plainQueue, "m")
	e.lose(1, true)
	for range 3 {
		d := e.token.take(path, 1, "m")[0]
		e.equal("delivery", d.Unit.Messages[0].Delivery(), 2)
		e.token.settle(path, d.Token, failure(nil), model.RolledBack)
		e.equal("failed deliveries", e.dead(plainQueue)[0].DeliveryCount, 1)
	}
	e.audit()
}
