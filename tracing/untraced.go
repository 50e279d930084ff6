package tracing

import (
	"cmp"
	"sync"
	"time"

	"go.opentelemetry.io/otel/trace"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// untraced follows an attempt that gets no span, as nearly all do at a low sampling ratio. It holds only what metrics need, and is upgraded to a
// full attempt if its context is requested or it does not commit.
type untraced struct {
	t       *Pipeline
	told    host.Attempt
	ended   time.Time // of the handler; zero without metrics
	fuel    uint64
	whole   *attempt // nil until it is needed
	targets []string // see appendTargets

	jobEnqueued time.Time // zero unless it runs a job
}

var spareUntraced = sync.Pool{New: func() any { return new(untraced) }}

// unsampled is a fast check that a gets no span: spans are off, or a is the first attempt at a single message without trace context and its trace is not
// sampled.
func (t *Pipeline) unsampled(a *host.Attempt) bool {
	if !t.traces {
		return true
	}
	if keepsAll := t.limit == limitOf(1); keepsAll {
		return false
	}
	m := &a.Unit.Messages[0]
	if t.tracer != nil || a.Number != 1 || m.Journal != nil || len(a.Unit.Messages) > 1 || len(m.Properties) > 0 && carriedBy(m.Properties).parent != "" {
		return false
	}
	return !t.keeps(samplingBits(t.opt.Namespace, a.Queue, m.MessageID, m.SequenceNumber, 1))
}

// attempt returns the whole attempt, with what is known so far.
func (u *untraced) attempt() *attempt {
	if u.whole == nil {
		u.whole = u.t.newAttempt(&u.told)
		u.whole.ended, u.whole.result.Fuel = u.ended, u.fuel
	}
	return u.whole
}

// Traceparent implements host.AttemptSpan.
func (u *untraced) Traceparent() string {
	if !u.t.traces {
		return ""
	}
	return u.attempt().Traceparent()
}

// Ran implements host.AttemptSpan.
func (u *untraced) Ran(res *host.Result) {
	switch s := &res.Settlement; {
	case u.whole != nil || res.Workflow != nil || s.Verdict != model.VerdictCommit || u.t.traces && len(s.Effects) > 0 || model.FailsMessage(s) || model.Defers(s) || countsOnCommit(res):
		u.attempt().Ran(res)
	case u.t.metrics != nil:
		u.ended, u.fuel, u.targets = time.Now(), res.Fuel, appendTargets(u.targets, s.Effects)
		u.t.metrics.called(u.told.Queue, u.told.Plugin, res)
	}
}

// Revise implements host.Revised.
func (u *untraced) Revise(res *host.Result) { u.attempt().Revise(res) }

// Settled implements host.AttemptSpan.
func (u *untraced) Settled(s host.Settled) {
	switch m := u.t.metrics; {
	case u.whole != nil || s.Consequence != model.Committed:
		u.attempt().Settled(s)
	case m != nil:
		key := attemptKey{queue: u.told.Queue, plugin: u.told.Plugin, outcome: outcomes[model.Committed], trial: u.told.Trial}
		series := m.seriesOf(key)
		series.add(u.fuel, u.told.Start, u.ended, &s, trace.SpanContext{})
		series.deliveries.Add(int64(len(u.told.Unit.Messages)))
		for i := range u.told.Unit.Messages {
			m.seriesOfType(typeKey{key.queue, key.plugin, u.told.Unit.Messages[i].Type, key.outcome}).add(u.told.Start, cmp.Or(s.End, u.ended), trace.SpanContext{})
		}
		m.countStaged(u.targets)
		m.jobEnded(jobKey{u.told.Queue, broker.JobCompleted}, u.jobEnqueued, trace.SpanContext{})
	}
	clear(u.targets)
	*u = untraced{targets: u.targets[:0]}
	spareUntraced.Put(u)
}
