package tracing

import (
	"maps"
	"slices"
	"sync"
	"time"

	"go.opentelemetry.io/otel/trace"

	"parley/broker"
	"parley/internal/model"
)

// This file has the exceptions to sampling by trace id: a trace that continues another inherits its decision, and the attempts at a message that
// fails are always exported.

// predecessor returns the span whose sampling decision attempt n inherits if it starts a trace. It is invalid if the decision is drawn anew.
func (at *attempt) predecessor(n int) trace.SpanContext {
	hasOneSender := at.lead.sender.IsValid() && (n > 1 || len(at.links) == 1 && !at.isMixed)
	sampled := slices.IndexFunc(at.members, func(m unitMember) bool { return m.decision.IsSampled() })
	switch {
	case at.flow != nil:
		return at.flow.parent
	case hasOneSender && !at.lead.repeats: // or else one decision would hold for every run of a timer
		return at.lead.sender
	case sampled >= 0: // so that a sampled message does not lose its attempt
		return at.members[sampled].decision
	case n > 1 && at.t.tracer == nil:
		return at.contextOf(1)
	}
	return trace.SpanContext{}
}

// unitMember is a message of an attempt at several.
type unitMember struct {
	id       string
	sender   trace.SpanContext // not valid without one
	decision trace.SpanContext // sampled if an attempt at it alone would be; only set in a mixed attempt
}

// sampleMembers decides for each message of a mixed attempt. A group's message without a sender, such as a timer, goes with the others.
func (at *attempt) sampleMembers(messages []broker.Message) {
	lacksSender := slices.ContainsFunc(at.members, func(m unitMember) bool { return !m.sender.IsValid() })
	at.isMixed = len(at.links) > 1 || lacksSender && (at.isBatch || len(at.links) == 0)
	for i := 0; at.isMixed && i < len(at.members); i++ {
		switch m, t := &at.members[i], at.t; {
		case t.tracer != nil && m.sender.IsValid():
			m.decision = m.sender
		case t.tracer != nil: // a TracerProvider decides only when a span starts. This one is never ended, and so never exported
			m.decision = t.startLive(m.sender, "process "+at.queue, trace.SpanKindConsumer, at.start).SpanContext()
		case m.sender.IsValid():
			m.decision = m.sender.WithTraceFlags(t.flags(m.sender.TraceID(), m.sender))
		default:
			id := samplingBits(t.opt.Namespace, at.queue, m.id, messages[i].SequenceNumber, 1)
			m.decision = contextOf(ids{id, trace.SpanID{1}}, t.flags(id, m.sender), trace.TraceState{})
		}
	}
}

// samplesEffect reports whether the trace may go on through one of the attempt's effects. Nothing says which message of a mixed attempt has caused
// it, so the effects take the decisions of the messages in order. That samples the same share, and the right ones if each message has as many.
func (at *attempt) samplesEffect(index, effects int) bool {
	return !at.isMixed || at.members[index*len(at.members)/effects].decision.IsSampled()
}

// isPassedOn reports whether the handler of a mixed attempt has given a send the trace of one of its messages.
func (at *attempt) isPassedOn(own trace.SpanContext) bool {
	return at.isMixed && own.IsValid() && slices.ContainsFunc(at.members, func(m unitMember) bool {
		return m.sender.TraceID() == own.TraceID() && (m.sender.SpanID() == own.SpanID() || own.TraceID() != at.context.TraceID())
	})
}

// rootFlags returns the flags of the new trace id, which inherits the decision of predecessor if that is valid.
func (t *Pipeline) rootFlags(id trace.TraceID, predecessor trace.SpanContext) trace.TraceFlags {
	if predecessor.IsValid() {
		id = predecessor.TraceID()
	}
	return t.flags(id, predecessor) & trace.FlagsSampled
}

// IsSampled is for the recorder of the console's traces.
func (at *attempt) IsSampled() bool { return at.context.IsSampled() }

// IsSampled is as for an attempt.
func (*untraced) IsSampled() bool { return false }

// sampleIfFailing samples an attempt that has failed, or that follows a failure. Each kind has its own limit, so that a flood of retries hides
// neither the terminal failures nor the commits that end the retries.
func (at *attempt) sampleIfFailing() {
	c := at.settled.Consequence
	switch {
	case at.final() || at.isTerminalFailure() || c == model.Refused: // a handler cannot see that its commit was rejected
		at.sampleFailure()
	case c == model.RolledBack || at.settled.Retried == model.RolledBack || c == model.Lost || c == model.Postponed && at.hasFailed:
		at.sampleRetry(&at.t.retryLimit)
	case at.hasFailed && c != model.Released:
		at.sampleRetry(&at.t.endingLimit)
	}
}

// sampleFailure samples a terminal failure.
func (at *attempt) sampleFailure() {
	if !at.sampleWithin(&at.t.failureLimit) {
		at.t.countDrop(&at.t.overFailureLimit, 1, "a queue has too many failures that are not sampled")
	}
}

// sampleRetry counts what it leaves out as routine, since a busy queue has many retries.
func (at *attempt) sampleRetry(limit *failureLimit) {
	if !at.sampleWithin(limit) {
		at.t.trimmedSpans.Add(1)
	}
}

// sampleWithin makes an unsampled attempt a sampled one, unless sampling is off. It returns false if the limit has prevented that.
func (at *attempt) sampleWithin(limit *failureLimit) bool {
	if at.traced || !at.t.exportsFailures || !at.context.IsValid() {
		return true
	}
	if !limit.admits(at.queue, time.Now()) {
		return false
	}
	sampled := at.context.WithTraceFlags(at.context.TraceFlags().WithSampled(true))
	if at.live == nil {
		at.context, at.traced = sampled, true
	} else {
		at.startProcess(sampled) // only a sampled parent sways the sampler of a TracerProvider
	}
	return true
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
