package tracing

import (
	"go.opentelemetry.io/otel/attribute"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/workflow"
	"parley/internal/workflow/journal"
)

// Backends drop the spans of a trace beyond a few megabytes, so a long job goes on in linked traces.
const (
	maxWorkflowSpans = 2000
	maxJobAttempts   = 25 // of a job or of one step
	spansPerAttempt  = 3  // process, guest and settle
)

// workflowTrace is a parsed journal.Trace.
type workflowTrace struct {
	parent, signal trace.SpanContext
	spans          int
}

func (w *workflowTrace) hasRoom() bool { return w != nil && w.spans < maxWorkflowSpans }

// joinWorkflow adopts the trace that the workflow's last commit has stored, in place of the sender's.
func (at *attempt) joinWorkflow(head *broker.JournalHead) {
	if head == nil {
		return
	}
	stored := journal.TraceIn(head.Position)
	parent := parseTraceparent(stored.Parent).WithTraceState(at.lead.sender.TraceState())
	if parent.IsValid() {
		at.flow, at.links = &workflowTrace{parent, parseTraceparent(stored.Signal), stored.Spans}, nil
	}
}

// parentInJob is parentOf for a job, whose retries stay in its trace.
func (at *attempt) parentInJob(n int) trace.SpanContext {
	followsSender := at.flow == nil && (!at.lead.repeats || at.t.opt.OneTrace)
	switch {
	case at.flow.hasRoom():
		return at.flow.parent
	case followsSender && at.lead.sender.IsValid():
		return at.lead.sender
	case n > 1 && at.t.tracer == nil:
		return at.contextOf(1)
	}
	return trace.SpanContext{}
}

// workflowParent is the span that the workflow's waits and later deliveries are children of.
func (at *attempt) workflowParent() trace.SpanContext {
	if parent := at.parentInJob(at.number); parent.IsValid() {
		return parent
	}
	return at.context
}

// storeWorkflowTrace adds to a workflow's commit the trace context that its next delivery continues.
func (at *attempt) storeWorkflowTrace(res *host.Result) {
	report := res.Workflow
	if report == nil {
		return
	}
	perAttempt := spansPerAttempt + len(res.Spans) + len(res.Calls) + len(res.Statements)
	next := journal.Trace{
		Parent: traceparent(at.workflowParent()),
		Spans:  at.earlierSpans + min(at.number, maxJobAttempts)*perAttempt + len(report.Waits) + len(at.sends)*(1+spansPerAttempt),
	}
	if at.flow.hasRoom() {
		next.Spans += at.flow.spans
	}
	if report.Restarts {
		next.Spans = maxWorkflowSpans
	}
	if report.Step == "" && at.flow != nil && at.flow.signal.IsValid() {
		next.Signal = traceparent(at.flow.signal)
	}
	for _, wait := range report.Waits {
		if sender := parseTraceparent(wait.Sender); sender.IsValid() {
			next.Signal = traceparent(sender)
		}
	}
	for i := range res.Settlement.Effects {
		if commit := res.Settlement.Effects[i].Journal; commit != nil {
			commit.Position = next.Into(commit.Position)
		}
	}
}

// addWorkflow links s, the attempt's span, to signals and to the previous trace. After a commit it emits spans for the waits, and the workflow, that ended.
func (at *attempt) addWorkflow(s *span) {
	if at.flow != nil && !at.parent.IsValid() {
		s.link("previous_trace", at.flow.parent)
	}
	report := at.result.Workflow
	if report == nil {
		return
	}
	if at.flow != nil && report.Kind == "step" {
		s.link("signal", at.flow.signal)
	}
	for _, sender := range report.Signals {
		s.link("signal", parseTraceparent(sender))
	}
	if at.settled.Consequence != model.Committed {
		return
	}
	parent := at.emitWaits(report.Waits)
	if status := string(at.jobStatus()); status != "" {
		last := parent.below("workflow "+status, trace.SpanKindInternal, randomIDs().span, at.end(), at.end(),
			attr.Destination.String(clean(at.queue)), attr.MessageID.String(clean(at.lead.id)), attr.State.String(status))
		if at.workflowFailed() {
			last.failAs(model.ReasonWorkflowFailed, report.Error)
		}
		last.export()
	}
}

// emitWaits emits a span for each wait and returns their parent.
func (at *attempt) emitWaits(waits []workflow.Wait) *span {
	parent := &span{t: at.t, res: at.resource(), live: at.live, context: at.workflowParent().WithTraceFlags(at.context.TraceFlags())}
	for _, wait := range waits {
		waited := parent.below(at.commandName(wait.Kind, wait.Name), trace.SpanKindInternal, randomIDs().span, wait.Start, wait.End,
			attr.Destination.String(clean(at.queue)), attr.MessageID.String(clean(at.lead.id)),
			attr.Step.String(clean(wait.Name)), attr.State.String(wait.Status))
		waited.link("signal", parseTraceparent(wait.Sender))
		if wait.Status == string(broker.JobFailed) {
			waited.failAs("ChildFailed", wait.Error)
		}
		waited.export()
	}
	return parent
}

// failAs gives s the status and the attributes of an error.
func (s *span) failAs(errorType, text string) {
	s.attributes = append(s.attributes, attr.ErrorType.String(errorType), attr.Error.String(clean(text)))
	s.fail(errorType + ": " + text)
}

// link adds a link of that kind, if to is valid.
func (s *span) link(kind string, to trace.SpanContext) {
	if to.IsValid() && len(s.links) < maxLinks {
		s.links = append(s.links, sdktrace.Link{SpanContext: to, Attributes: []attribute.KeyValue{attr.Link.String(kind)}})
	}
}
