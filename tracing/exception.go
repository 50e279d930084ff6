package tracing

import (
	"cmp"
	"log/slog"
	"slices"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"parley/internal/model"
)

// addException gives the span of a failed attempt OpenTelemetry's exception event.
func (at *attempt) addException(s *span) {
	switch at.settled.Consequence {
	case model.RolledBack, model.DeadLettered, model.QueueTurned, model.Refused:
	default:
		if !at.workflowFailed() {
			return
		}
	}
	s.addException(cmp.Or(at.errorType(), at.outcome()), at.description(), at.stack(), at.end())
}

func (s *span) addException(kind, text, stack string, at time.Time) {
	e := sdktrace.Event{Name: "exception", Time: at, Attributes: append(
		[]attribute.KeyValue{attr.ExceptionType.String(clean(kind))},
		present(attr.ExceptionMessage.String(clean(text)), attr.ExceptionStack.String(clean(stack)))...)}
	if s.live != nil { // at its limit of events, the SDK drops the first and spanLimits the last
		s.events = append(s.events, e)
	} else {
		s.events = slices.Insert(s.events, 0, e)
	}
}

// stack returns the stack trace of the attempt's failure, or "". Each runtime reports it in its own place.
func (at *attempt) stack() string {
	res := &at.result
	if res.Settlement.Stack != "" {
		return res.Settlement.Stack
	}
	if res.Workflow != nil && res.Workflow.Stack != "" {
		return res.Workflow.Stack
	}
	if wasStopped := strings.HasPrefix(res.Trap, res.Settlement.FailText+"\n"); wasStopped { // what it has logged is about something else
		return res.Trap
	}
	if text := res.Settlement.FailText; strings.Contains(text, "\n\ngoroutine ") { // the panic of a Go plugin
		return text
	}
	for _, line := range slices.Backward(res.Logs) { // the TypeScript runtime logs what was thrown last
		if line.Stream != "log" {
			continue
		}
		if slog.Level(line.Level) == slog.LevelError && strings.Contains(line.Text, "\n    at ") {
			return line.Text
		}
		break
	}
	return res.Trap
}

// emitPointers leads from the senders' traces to s, the attempt's span, where a dead letter may show only its sender's trace id. Redis records
// that of the attempt only if the attempt has reported the failure itself.
func (at *attempt) emitPointers(s *span) {
	c := at.settled.Consequence
	if c == model.Refused || at.reaped && at.final() {
		at.emitPointer(s, at.lead.id, at.lead.sender)
	}
	for _, m := range at.apart[:min(len(at.apart), maxEvents)] {
		if m.fate == model.DeadLettered && c == model.Committed {
			at.emitPointer(s, m.id, m.sender)
		}
	}
}

func (at *attempt) emitPointer(s *span, messageID string, sender trace.SpanContext) {
	if !sender.IsValid() || sender.TraceID() == s.context.TraceID() {
		return
	}
	parent := &span{t: s.t, res: s.res, live: s.live, context: sender.WithTraceFlags(sender.TraceFlags().WithSampled(true))}
	pointer := parent.below("failed "+at.queue, trace.SpanKindInternal, randomIDs().span, at.end(), at.end(),
		attr.Destination.String(clean(at.queue)), attr.MessageID.String(clean(messageID)))
	pointer.link("attempt", s.context)
	pointer.status = s.status
	pointer.export()
}
