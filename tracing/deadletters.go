package tracing

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"parley/broker"
)

// TraceDeadLetters exports a span for each dead letter that no attempt has made, such as an expired message, until ctx ends. take is
// redisbroker.Broker.TakeUnattempted. It returns at once if failures are not exported.
func (t *Telemetry) TraceDeadLetters(ctx context.Context, take func(context.Context, func(broker.Event))) {
	if !t.exportsFailures {
		return
	}
	take(ctx, func(e broker.Event) {
		if omitted, isOverflow := e.Fields["omitted"].(int); isOverflow {
			t.countDrop(&t.overFailureLimit, omitted, "queue "+e.Queue+" has made dead letters faster than hosts could trace them")
		} else {
			t.queue(&deadLetterEvent{t, e})
		}
	})
}

type deadLetterEvent struct {
	t *Telemetry
	broker.Event
}

func (d *deadLetterEvent) field(name string) string {
	text, _ := d.Fields[name].(string)
	return clean(text)
}

func (*deadLetterEvent) rank() rank { return rankTerminal }
func (*deadLetterEvent) free()      {}

// emit puts the span into the trace of the message, if that has one.
func (d *deadLetterEvent) emit() {
	sender, own := parseTraceparent(d.field("traceparent")), randomIDs()
	if sender.IsValid() {
		own.trace = sender.TraceID()
	}
	s := &span{
		t: d.t, res: d.t.serviceOf(d.Queue).res, name: clean("dead-letter " + d.Queue), kind: trace.SpanKindInternal, start: d.Time, end: d.Time,
		context: contextOf(own, trace.FlagsSampled, trace.TraceState{}), parent: sender,
		attributes: []attribute.KeyValue{
			attr.TerminalFailure.Bool(true), attr.Destination.String(clean(d.Queue)),
			attr.MessageID.String(d.field("message_id")), attr.ErrorType.String(d.field("reason")),
		},
	}
	if d.t.tracer != nil { // only a sampled parent sways its sampler
		parent := s.context
		if sender.IsValid() {
			parent = sender.WithTraceFlags(trace.FlagsSampled)
		}
		s.live = d.t.startLive(parent, s.name, s.kind, s.start)
	}
	s.fail(d.field("reason"))
	s.export()
}
