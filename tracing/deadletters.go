package tracing

import (
	"context"
	"errors"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"parley/broker"
	"parley/internal/model"
)

// ExportDeadLetters exports a span for each dead letter that no attempt has made, such as an expired message, until ctx ends. each is
// redisbroker.Broker.ExportUnattempted, which keeps them while the collector is unavailable. It returns at once if failures are not exported.
func (t *Pipeline) ExportDeadLetters(ctx context.Context, each func(context.Context, func(context.Context, []broker.Event) error)) {
	if !t.exportsFailures {
		return
	}
	timeouts := 0
	each(ctx, func(ctx context.Context, events []broker.Event) error {
		if t.direct != nil { // else no collector says whether it has them
			if err := t.uploadDeadLetters(ctx, events, &timeouts); err != nil {
				return err
			}
		}
		for _, e := range events {
			if t.direct == nil || isOverflow(e) {
				t.queueDeadLetter(e)
			}
		}
		return nil
	})
}

// uploadDeadLetters tries once, and returns an error if a later try may succeed. timeouts counts those of consecutive calls.
func (t *Pipeline) uploadDeadLetters(ctx context.Context, events []broker.Event, timeouts *int) (temporary error) {
	var batch []finishedSpan
	for _, e := range events {
		if !isOverflow(e) {
			s := (&deadLetterEvent{t, e}).span()
			t.spanLimits.apply(s)
			batch = append(batch, finishedSpan{whole: s})
		}
	}
	requests := t.pipe.requests
	upload := func(part []finishedSpan) error {
		return requests.try(ctx, func(ctx context.Context) error { return t.uploadSpans(ctx, part) })
	}
	t.pipe.splitting(batch, upload, func(spans int, err error) {
		failure := failureOf(err)
		if failure.timedOut {
			*timeouts++
		}
		if failure.isTemporary && *timeouts < maxTimeouts || err != nil && errors.Is(ctx.Err(), context.Canceled) {
			temporary = err
			requests.lines.export(ctx, "the spans of dead letters could not be exported yet and stay in Redis", err, requests.to)
			return
		}
		*timeouts = 0
		t.spansExported(spans, err, requests.to)
	})
	requests.probeWhileFailing(func(ctx context.Context) error { return t.uploadSpans(ctx, nil) })
	return temporary
}

func isOverflow(e broker.Event) bool { return e.Fields["omitted"] != nil }

func (t *Pipeline) queueDeadLetter(e broker.Event) {
	if omitted, isCount := e.Fields["omitted"].(int); isCount {
		t.countDrop(&t.overFailureLimit, omitted, "queue "+e.Queue+" has made dead letters faster than hosts could trace them")
	} else {
		t.queue(&deadLetterEvent{t, e})
	}
}

type deadLetterEvent struct {
	t *Pipeline
	broker.Event
}

func (d *deadLetterEvent) field(name string) string {
	text, _ := d.Fields[name].(string)
	return clean(text)
}

func (*deadLetterEvent) rank() rank { return rankTerminal }
func (*deadLetterEvent) free()      {}

func (d *deadLetterEvent) emit() { d.span().export() }

// span is in the trace of the message, if that has one.
func (d *deadLetterEvent) span() *span {
	sender, own := parseTraceparent(d.field("traceparent")), randomIDs()
	if sender.IsValid() {
		own.trace = sender.TraceID()
	}
	s := &span{
		t: d.t, res: d.t.serviceOf(d.Queue).res, name: clean("dead-letter " + d.Queue), kind: trace.SpanKindInternal, start: d.Time, end: d.Time,
		context: contextOf(own, trace.FlagsSampled, trace.TraceState{}), parent: sender,
		attributes: []attribute.KeyValue{
			attr.Destination.String(clean(d.Queue)), attr.MessageID.String(d.field("message_id")),
		},
	}
	isDropped := d.field("reason") == model.NoteDuplicate || d.field("reason") == model.NoteUnrouted
	if isDropped {
		s.name = clean("drop " + strings.TrimPrefix(d.field("reason"), "parley.") + " " + d.Queue)
	}
	if d.t.tracer != nil { // only a sampled parent sways its sampler
		parent := s.context
		if sender.IsValid() {
			parent = sender.WithTraceFlags(trace.FlagsSampled)
		}
		s.live = d.t.startLive(parent, s.name, s.kind, s.start)
	}
	if !isDropped {
		s.attributes = append(s.attributes, attr.TerminalFailure.Bool(true), attr.ErrorType.String(d.field("reason")))
		s.fail(d.field("reason"))
	}
	return s
}
