package brokertest

import (
	"fmt"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// administrationRules test operators' views and bulk actions.
var administrationRules = []test{
	{"a purge ends the sides whose Error or EndDialog it deletes", func(e *env) {
		for _, code := range []int{0, 12} {
			e.dialog.end(e.dialog.begun("m"), code)
		}
		open := e.dialog.begunTarget("open")
		e.dialog.timer(open, time.Second)
		e.advance(time.Second)
		e.keep()
		plan, err := e.h.Broker.PlanPurge(e.ctx, workQueue)
		e.equal("messages, Errors and timers", []any{plan.Messages, plan.Errors, plan.Timers, err}, "[6 1 1 <nil>]")
		n, err := e.h.Broker.PurgePlanned(e.ctx, plan)
		e.equal("purged", []any{n, err}, "[6 <nil>]")
		e.keep()
		e.equal("open sides", []any{e.queue(workQueue).Open, e.dialog.endpoint(open).State}, []any{1, broker.StateConversing})
		e.equal("initiators that await the far side's END", e.queue(homeQueue).Ended, 0)
		e.audit(workQueue)
	}},
	{"a purge leaves what came after the count", func(e *env) {
		e.send(plainQueue, "old1", "old2")
		sendLater(e, 2*time.Hour, "old3")
		plan, err := e.h.Broker.PlanPurge(e.ctx, plainQueue)
		e.equal("plan", []any{plan.Messages, err}, []any{3, nil})
		e.send(plainQueue, "new1")
		sendLater(e, time.Hour, "new2")
		n, err := e.h.Broker.PurgePlanned(e.ctx, plan)
		e.equal("purged", []any{n, err}, []any{3, nil})
		e.equal("ready", e.drainAll(plainQueue), "[new1]")
		e.equal("scheduled", e.queue(plainQueue).Counts.Scheduled, 1)
		e.audit()
	}},
	{"why a queue is off", whyOff},
	{"the oldest message, and who holds it", oldestAndHolder},
	{"the longest wait leaves out locks and backoffs", waitOfPlainMessages},
	{"the longest wait leaves out a session in backoff", waitOfSessions},
	{"the longest wait is found behind many backoffs", waitBehindManyBackoffs},
	{"the queue wait of a backlog, a batch and a rate limit", queueWaitOfABacklog},
	{"the queue wait leaves out a delay", queueWaitAfterADelay},
	{"the queue wait leaves out earlier attempts and their backoffs", queueWaitOfRetries},
	{"the queue wait of a session leaves out its backoff", queueWaitOfASession},
	{"the queue wait under lock tokens", queueWaitUnderTokens},
	{"the queue wait of a job", queueWaitOfAJob},
	{"the queue wait of many retries", queueWaitOfManyRetries},
	{"every queue at once is shown as one by one", everyQueue},
}

func sendLater(e *env, delay time.Duration, id string) {
	e.t.Helper()
	if _, err := e.h.Broker.Send(e.ctx, plainQueue, broker.Outgoing{MessageID: id, Body: []byte(id), Delay: delay}); err != nil {
		e.t.Fatal(err)
	}
}

func whyOff(e *env) {
	e.equal("active", e.queue(workQueue).Disabled, nil)
	poison(e, "m")
	d := e.queue(workQueue).Disabled
	e.equal("poison", []any{d.Reason, d.Failures, d.SequenceNumber, d.MessageID, d.LastError, d.Since.IsZero()}, []any{"poison", 5, 1, "m", "HandlerError: it broke", false})
	e.status(workQueue, broker.QueueActive)
	e.equal("on again", e.queue(workQueue).Disabled, nil)
	e.status(workQueue, broker.QueueDisabled)
	d = e.queue(workQueue).Disabled
	e.equal("operator", []any{d.Reason, d.Client != "", d.SequenceNumber, d.Since.IsZero()}, []any{"operator", true, 0, false})
}

func oldestAndHolder(e *env) {
	e.equal("nothing waits", e.queue(plainQueue).Oldest.IsZero(), true)
	e.send(plainQueue, "a")
	e.advance(1e9)
	e.send(plainQueue, "b")
	got, err := e.h.Broker.Receive(e.ctx, plainQueue, model.ReceiveOptions{Max: 1})
	if err != nil || len(got) != 1 {
		e.t.Fatal(got, err)
	}
	q := e.queue(plainQueue)
	e.equal("oldest", q.Oldest, got[0].Unit.Messages[0].EnqueuedAt)
	e.equal("holders", len(q.Holders), 1)
	h := q.Holders[0]
	e.equal("client", []any{h.Host, h.Messages, h.Name != "", h.Until.UnixMilli()}, []any{false, 1, true, got[0].LockedUntil.UnixMilli()})
	w := e.open(plainQueue, 1)
	w.one("b")
	m, err := e.h.Broker.Peek(e.ctx, plainQueue, 0, 10)
	if err != nil || len(m) != 2 || m[0].Holder == nil || m[1].Holder == nil {
		e.t.Fatalf("peek: %+v, %v", m, err)
	}
	e.equal("who has each", []any{m[0].Holder.Name == h.Name && m[0].Holder.Until.Equal(h.Until), m[1].Holder.Host}, []any{true, true})
}

func everyQueue(e *env) {
	poison(e, "m")
	e.send(plainQueue, "a")
	seen := []string{}
	err := e.h.Broker.EachQueue(e.ctx, func(name string, q broker.QueueInfo, err error) bool {
		one := e.queue(name)
		one.At = q.At
		e.equal(name, []any{fmt.Sprintf("%+v", q.Counts), q.Status, q.Oldest, q.Services, q.Disabled != nil, err},
			[]any{fmt.Sprintf("%+v", one.Counts), one.Status, one.Oldest, one.Services, one.Disabled != nil, nil})
		seen = append(seen, name)
		return true
	})
	names, _ := e.h.Broker.QueueNames(e.ctx)
	e.equal("queues", []any{seen, err}, []any{names, nil})
}
