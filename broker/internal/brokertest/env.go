package brokertest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"parley/broker"
)

// Names of the entities that most tests use.
const (
	plainQueue = "plain" // serves no service; retries at once, and dead-letters at the tenth failure
	workQueue  = "work"  // serves workSvc; goes OFF at the fifth rollback
	homeQueue  = "home"  // serves homeSvc, which begins the dialogs
	sinkQueue  = "sink"  // the destination of handlers' sends
	workSvc    = "//t/Work"
	homeSvc    = "//t/Home"
	testLimit  = 10 * time.Minute // no test may take longer: a lost message must fail, not hang

	closedTargetLife = 31 * time.Minute // a closed target endpoint is deleted by then
)

// env is the test fixture: a broker with the usual entities, and common helpers. Helpers for one subject are in a separate part.
type env struct {
	*base
	dialog    dialogs
	contract  contracts
	token     tokens
	schedule  schedules
	priority  priorities
	retention retention
	parking   parking
}

// base holds the broker under test and the assertion helpers.
type base struct {
	t   testing.TB
	h   Harness
	ctx context.Context
}

// part is what the parts of an env have in common.
type part struct {
	*base
	env *env
}

// continuing gives a queue the behaviour of Service Broker and Service Bus, on which most rules build. defaultRules has Parley's own default.
func continuing(q broker.QueueSettings) broker.QueueSettings {
	q.OnDeadLetter = "continue"
	return q
}

// newEnv opens a broker with the usual entities.
func newEnv(t testing.TB, open New) *env {
	ctx, cancel := context.WithTimeout(t.Context(), testLimit)
	t.Cleanup(cancel)
	e := &env{base: &base{t: t, h: open(t), ctx: ctx}}
	p := part{e.base, e}
	e.dialog, e.contract, e.token, e.schedule = dialogs(p), contracts(p), tokens(p), schedules(p)
	e.priority, e.retention, e.parking = priorities(p), retention(p), parking(p)
	e.apply(broker.Definitions{
		Queues: []broker.QueueSettings{
			continuing(atOnce(broker.DefaultQueue(plainQueue, false))),
			continuing(broker.DefaultQueue(workQueue, true)),
			continuing(broker.DefaultQueue(homeQueue, true)),
			atOnce(broker.DefaultQueue(sinkQueue, false)),
		},
		Services: []broker.Service{
			{Name: workSvc, Queue: workQueue, Contracts: []string{broker.ContractDefault}},
			{Name: homeSvc, Queue: homeQueue, Contracts: []string{broker.ContractDefault}},
		},
	})
	if _, err := e.h.Peer.Queue(ctx, plainQueue); err != nil { // so that the peer has loaded the entities
		t.Fatalf("the other client does not see what was applied: %v", err)
	}
	return e
}

// atOnce returns q without a retry backoff.
func atOnce(q broker.QueueSettings) broker.QueueSettings {
	q.Retry.Initial, q.Retry.Max = 0, 0
	return q
}

// apply applies definitions.
func (e *env) apply(defs broker.Definitions) {
	e.t.Helper()
	if _, err := e.h.Broker.Apply(e.ctx, defs, false); err != nil {
		e.t.Fatalf("apply: %v", err)
	}
}

// alter applies queue name with change made to its settings.
func (e *env) alter(name string, change func(*broker.QueueSettings)) {
	e.t.Helper()
	info, err := e.h.Broker.Queue(e.ctx, name)
	if err != nil {
		e.t.Fatalf("queue %s: %v", name, err)
	}
	change(&info.QueueSettings)
	e.apply(broker.Definitions{Queues: []broker.QueueSettings{info.QueueSettings}})
}

// send sends plain messages named ids and returns their sequence numbers.
func (e *env) send(queue string, ids ...string) []int64 {
	e.t.Helper()
	return e.sendSession(queue, "", ids...)
}

// sendSession sends messages of one session, or plain ones for session "".
func (e *env) sendSession(queue, session string, ids ...string) []int64 {
	e.t.Helper()
	msgs := make([]broker.Outgoing, len(ids))
	for i, id := range ids {
		msgs[i] = message(id)
		msgs[i].SessionID = session
	}
	rs, err := e.h.Broker.Send(e.ctx, queue, msgs...)
	if err != nil {
		e.t.Fatalf("send %v to %s: %v", ids, queue, err)
	}
	if len(rs) != len(msgs) {
		e.t.Fatalf("send %v to %s: %d receipts", ids, queue, len(rs))
	}
	seqs := make([]int64, len(rs))
	for i, r := range rs {
		seqs[i] = r.SequenceNumber
	}
	return seqs
}

// status sets a queue's status.
func (e *env) status(queue string, st broker.QueueStatus) {
	e.t.Helper()
	if err := e.h.Broker.SetStatus(e.ctx, queue, st); err != nil {
		e.t.Fatalf("set %s %s: %v", queue, st, err)
	}
}

// until polls ok until it returns true, and fails the test if that takes too long.
func (b *base) until(what string, ok func() bool) {
	b.t.Helper()
	limit := time.Now().Add(time.Minute)
	for !ok() {
		if time.Now().After(limit) {
			b.t.Fatalf("never happened: %s", what)
		}
		select {
		case <-b.ctx.Done():
			b.t.Fatalf("never happened: %s", what)
		case <-time.After(2 * time.Millisecond):
		}
	}
}

// wantErr fails the test unless err is want.
func (b *base) wantErr(what string, err, want error) {
	b.t.Helper()
	if !errors.Is(err, want) {
		b.t.Fatalf("%s: got error %v, want %v", what, err, want)
	}
}

// equal fails the test unless got and want print the same.
func (b *base) equal(what string, got, want any) {
	b.t.Helper()
	if g, w := fmt.Sprint(got), fmt.Sprint(want); g != w {
		b.t.Fatalf("%s: got %s, want %s", what, g, w)
	}
}
