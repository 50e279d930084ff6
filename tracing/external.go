package tracing

import (
	"cmp"
	"context"
	"sync"
	"time"

	"go.opentelemetry.io/otel/trace"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// This file observes attempts under lock tokens. Redis ends a token only once, and the process that did so reports the
// attempt. It derives the same span id as the process that received the message.

// Received implements client.Telemetry.
func (t *Pipeline) Received(ctx context.Context, path string, d model.Delivery) (context.Context, string) {
	if t.Observer() == nil {
		return ctx, ""
	}
	at := t.externalAttempt(path, d)
	defer t.received.put(d.Token, at)
	t.metrics.waited(waitKey{queue: at.queue}, d.Unit.Messages, at.start, at.exemplar())
	if !at.context.IsValid() {
		return ctx, ""
	}
	return at.Context(ctx), at.Traceparent()
}

func (t *Pipeline) externalAttempt(path string, d model.Delivery) *attempt {
	start := time.Now()
	if !d.ReceivedAt.IsZero() && d.ReceivedAt.Before(start) { // the receiver's clock may be ahead
		start = d.ReceivedAt
	}
	queue := broker.ParsePath(path).String()
	at := t.newAttempt(&host.Attempt{Queue: queue, Number: attemptNumber(&d.Unit.Messages[0]), Unit: d.Unit, Start: start})
	at.external = true
	if !d.ReceivedAt.IsZero() { // it is on the same clock as WaitingSince, even if that is another process's
		at.wait, at.hasWait = d.Unit.WaitUntil(d.ReceivedAt)
	}
	return at
}

func attemptNumber(m *broker.Message) int { return m.Delivery() + model.Postponements(m) }

// Settling implements client.Telemetry.
func (t *Pipeline) Settling(
	path, client string, all []model.TokenSettlement, locked func(tokens []string) []model.Delivery,
) func([]model.SettleResult) {
	if t.Observer() == nil {
		return func([]model.SettleResult) {}
	}
	start, attempts := time.Now(), make(map[string]*attempt, len(all))
	var unknown []string
	for i := range all {
		token := all[i].Token
		if at := t.received.take(token); at != nil {
			attempts[token] = at
		} else if attempts[token] == nil {
			unknown = append(unknown, token)
		}
	}
	for _, d := range locked(unknown) {
		attempts[d.Token] = t.externalAttempt(path, d)
	}
	for i := range all { // for the history of the message, and so for its dead letter
		if at, s := attempts[all[i].Token], &all[i].Settlement; at != nil && at.context.IsValid() && s.Verdict != model.VerdictCommit && s.Ran == nil {
			s.Ran = &model.Ran{TraceID: at.context.TraceID().String(), Step: at.result.Workflow.Summary()}
		}
	}
	return func(results []model.SettleResult) {
		end := time.Now()
		for i, result := range results {
			at, asked := attempts[all[i].Token], all[i].Settlement
			staysLocked := result.Consequence == model.Refused && asked.Verdict != model.VerdictCommit
			if at == nil || staysLocked || result.Consequence == model.Lost {
				continue
			}
			delete(attempts, all[i].Token)
			asked.Unit, asked.Effects, asked.JobCancelled = nil, nil, result.JobCancelled
			at.reader, at.ended, at.result.Settlement = client, start, asked
			if at.start.After(start) {
				at.start = start
			}
			at.Settled(host.Settled{Consequence: result.Consequence, Err: result.Err, Start: start, End: end, WasLast: result.WasLast})
		}
		for token, at := range attempts {
			t.received.put(token, at)
		}
	}
}

func (t *Pipeline) lockExpired(d *model.DeadAttempt) {
	at := t.received.take(d.Token)
	if at == nil {
		unit := &model.Unit{Messages: []broker.Message{d.Message}}
		at = t.externalAttempt(d.Queue, model.Delivery{Unit: unit, ReceivedAt: d.ReceivedAt})
	}
	at.reader, at.ended, at.reaped = d.Reader, time.Now(), true
	at.result.Settlement = model.Settlement{
		Verdict: model.VerdictRollback, FailReason: model.ReasonLeaseLost, FailText: "the lock expired before the message was settled",
	}
	t.metrics.leaseLost(d.Queue, 1)
	at.Settled(host.Settled{Consequence: d.Consequence})
}

// maxOpenAttempts bounds each generation of openAttempts.
const maxOpenAttempts = 4096

// openAttempts caches the attempts that began here, by token. That saves a call at their settlement, and keeps the span of a
// TracerProvider, whose id cannot be derived. Attempts settled by another process are evicted with their generation.
type openAttempts struct {
	mu            sync.Mutex // guards the maps
	recent, older map[string]*attempt

	recentTraces, olderTraces map[trace.TraceID]bool // the sampled ones of those attempts, also after they have ended
}

func (o *openAttempts) put(token string, at *attempt) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.recent == nil || len(o.recent) >= maxOpenAttempts {
		o.recent, o.older = map[string]*attempt{}, o.recent
	}
	o.recent[token] = at
	if !at.traced {
		return
	}
	if o.recentTraces == nil || len(o.recentTraces) >= maxOpenAttempts {
		o.recentTraces, o.olderTraces = map[trace.TraceID]bool{}, o.recentTraces
	}
	o.recentTraces[at.context.TraceID()] = true
}

// hasTrace reports whether this process has recently delivered a message of that trace to a worker.
func (o *openAttempts) hasTrace(id trace.TraceID) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.recentTraces[id] || o.olderTraces[id]
}

// take removes an attempt and returns it, or nil.
func (o *openAttempts) take(token string) *attempt {
	o.mu.Lock()
	defer o.mu.Unlock()
	at := cmp.Or(o.recent[token], o.older[token])
	delete(o.recent, token)
	delete(o.older, token)
	return at
}
