package tracing

import (
	"maps"
	"sync"
	"time"

	"go.opentelemetry.io/otel/trace"

	"parley/broker"
)

// This file has the exceptions to sampling by trace id: a trace that continues another inherits its decision, and failures are always exported.

// predecessor returns the span whose sampling decision attempt n inherits if it starts a trace. It is invalid if the decision is drawn anew.
func (at *attempt) predecessor(n int) trace.SpanContext {
	hasOneSender := at.lead.sender.IsValid() && (n > 1 || len(at.links) == 1)
	switch {
	case at.flow != nil:
		return at.flow.parent
	case hasOneSender && !at.lead.repeats: // or else one decision would hold for every run of a timer
		return at.lead.sender
	case n > 1 && at.t.tracer == nil:
		return at.contextOf(1)
	}
	return trace.SpanContext{}
}

// rootFlags returns the flags of the new trace id, which inherits the decision of predecessor if that is valid.
func (t *Telemetry) rootFlags(id trace.TraceID, predecessor trace.SpanContext) trace.TraceFlags {
	if predecessor.IsValid() {
		id = predecessor.TraceID()
	}
	return t.flags(id, predecessor) & trace.FlagsSampled
}

// IsSampled is for the recorder of the console's traces.
func (at *attempt) IsSampled() bool { return at.context.IsSampled() }

// IsSampled is as for an attempt.
func (*untraced) IsSampled() bool { return false }

// mustBeExported reports whether the attempt failed for good, or had its commit rejected, which its handler cannot see.
func (at *attempt) mustBeExported() bool {
	return at.final() || at.isTerminalFailure() || at.settled.Consequence == broker.Refused
}

// sampleFailure makes an unsampled attempt a sampled one, unless sampling is off or its queue has had too many failures.
func (at *attempt) sampleFailure() {
	t := at.t
	if at.traced || !t.exportsFailures || !at.context.IsValid() {
		return
	}
	if !t.failureLimit.admits(at.queue, time.Now()) {
		t.countDrop(&t.overFailureLimit, 1, "a queue has too many failures that are not sampled")
		return
	}
	sampled := at.context.WithTraceFlags(at.context.TraceFlags().WithSampled(true))
	if at.live == nil {
		at.context, at.traced = sampled, true
		return
	}
	at.startProcess(sampled) // only a sampled parent sways the sampler of a TracerProvider
}

// The unsampled failures that a host exports of one queue.
const (
	failureBurst    = 1000
	failureInterval = time.Second / 20
)

// failureLimit is a token bucket for each queue, so that a flood in one does not hide the failures of another.
type failureLimit struct {
	mu       sync.Mutex // guards the rest
	fullAt   map[string]time.Time
	prunedAt time.Time
}

func (l *failureLimit) admits(queue string, now time.Time) bool {
	const refill = failureBurst * failureInterval
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fullAt == nil {
		l.fullAt = map[string]time.Time{}
	}
	if now.Sub(l.prunedAt) > refill {
		maps.DeleteFunc(l.fullAt, func(_ string, at time.Time) bool { return at.Before(now) })
		l.prunedAt = now
	}
	debt := max(l.fullAt[queue].Sub(now), 0) + failureInterval
	if debt > refill {
		return false
	}
	l.fullAt[queue] = now.Add(debt)
	return true
}
