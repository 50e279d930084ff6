package tracing

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"go.opentelemetry.io/otel/trace"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/workflow"
)

// Advancing implements client.Telemetry. A worker runs many steps in one attempt, so each gets a child span of the attempt's, from the host that stores
// it.
func (t *Pipeline) Advancing(path string, d model.Delivery, round *workflow.Round) (stored func()) {
	if t.Observer() == nil {
		return func() {}
	}
	at := t.received.take(d.Token)
	if at == nil {
		at = t.externalAttempt(path, d)
	}
	defer t.received.put(d.Token, at)
	report, effects := round.Report, round.Checkpoint
	commits := round.Settlement != nil && round.Settlement.Verdict == model.VerdictCommit
	if commits {
		effects = round.Settlement.Effects
	}
	if at.context.IsValid() {
		for i := range round.Task.Steps {
			step := &round.Task.Steps[i]
			step.Traceparent = traceparent(at.stepContext(step.Call, step.Attempt))
		}
	}
	liveSteps := make([]trace.Span, len(report.Attempts))
	for i, step := range report.Attempts {
		liveSteps[i] = at.liveSteps[stepAttempt{step.Call, step.Number}]
	}
	at.targets = appendTargets(at.targets[:0], effects)
	part := *at
	if part.targets = slices.Clone(at.targets); !commits {
		at.targets = at.targets[:0] // a checkpoint's are counted when it is stored, and a commit's with the attempt
	}
	part.ended, part.sends = time.Now(), nil
	if at.context.IsValid() {
		part.context = at.context.WithSpanID(randomIDs().span) // the ids of sends derive from it, and must differ in each round
		if at.live != nil {
			part.context = at.context
		}
		part.injectInto(d.Unit, effects)
		part.context = at.context
		at.earlierSpans += len(report.Attempts) + len(part.sends)*(1+spansPerAttempt)
	}
	if commits && at.context.IsValid() {
		at.storeWorkflowTrace(&host.Result{Workflow: report, Settlement: *round.Settlement})
	}
	if round.Settlement != nil {
		at.result.Workflow = report
	}
	if !commits {
		at.earlierSpans += len(report.Waits)
	}
	return func() {
		if t.metrics != nil && !commits {
			t.metrics.countStaged(part.targets)
		}
		for i := range report.Attempts {
			if step := &report.Attempts[i]; t.metrics != nil && !step.Postponed {
				t.metrics.addStep(stepKey{part.queue, statusOfStep(step)})
			}
		}
		if !part.traced && slices.ContainsFunc(report.Attempts, func(step workflow.StepAttempt) bool { return step.LastTry }) {
			part.sampleFailure()
			clear(liveSteps) // they do not record
		}
		if part.traced {
			t.queue(&taskSpans{&part, report, liveSteps, !commits})
		}
	}
}

type stepAttempt struct{ call, number int }

// stepContext returns the parent for a worker's spans. A TracerProvider chooses its own ids, so its span starts now, and gets its name at its end.
func (at *attempt) stepContext(call, number int) trace.SpanContext {
	if at.live == nil {
		return at.context.WithSpanID(stepSpanID(at.context, call, number))
	}
	if at.liveSteps == nil {
		at.liveSteps = map[stepAttempt]trace.Span{}
	}
	key := stepAttempt{call, number}
	if at.liveSteps[key] == nil {
		at.liveSteps[key] = at.t.startLive(at.context, "step", trace.SpanKindInternal, time.Now())
	}
	return at.liveSteps[key].SpanContext()
}

// stepSpanID is derived, because one host gives it to the worker and another may report the span.
func stepSpanID(delivery trace.SpanContext, call, attempt int) trace.SpanID {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s step %d %d", delivery.SpanID(), call, attempt))
	return trace.SpanID(sum[:8])
}

func statusOfStep(step *workflow.StepAttempt) string {
	switch {
	case step.Postponed:
		return "postponed"
	case step.Reason != "":
		return string(broker.JobFailed)
	}
	return string(broker.JobCompleted)
}

// taskSpans are the spans for one reply of a workflow worker.
type taskSpans struct {
	at        *attempt
	report    *workflow.Report
	liveSteps []trace.Span // for each of the report's attempts; nil if no TracerProvider has started it
	withWaits bool         // include the spans of waits; on a commit they are emitted with the attempt's span instead
}

func (*taskSpans) free() {}

func (ts *taskSpans) emit() {
	at := ts.at
	parent := &span{t: at.t, live: at.live, context: at.context}
	for i := range ts.report.Attempts {
		step := &ts.report.Attempts[i]
		var s *span
		if name, live := at.commandName(step.Kind, step.Name), ts.liveSteps[i]; live != nil {
			s = parent.child(live, name, trace.SpanKindInternal, live.SpanContext().SpanID(), step.Start, at.ended)
		} else {
			s = parent.below(name, trace.SpanKindInternal, stepSpanID(at.context, step.Call, step.Number), step.Start, step.End)
		}
		s.attributes = append(s.attributes, attr.Destination.String(clean(at.queue)), attr.MessageID.String(clean(at.lead.id)),
			attr.Step.String(clean(step.Name)), attr.Attempt.Int(step.Number), attr.State.String(statusOfStep(step)))
		if step.LastTry {
			s.failAs(clean(step.Reason), step.Error)
		} else if step.Reason != "" {
			s.attributes = append(s.attributes, attr.ErrorType.String(clean(step.Reason)), attr.Error.String(clean(step.Error)))
		}
		if step.Reason != "" && !step.Postponed {
			s.addException(step.Reason, step.Error, ts.report.Stack, step.End)
		}
		s.export()
	}
	at.emitSends(parent, at.ended, at.ended)
	if ts.withWaits {
		at.emitWaits(ts.report.Waits)
	}
}
