package tracing

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"parley/broker"
	"parley/broker/filter"
)

// The types of the events that report dead letters.
const (
	eventFirstOfReason = "dead_letters"
	eventByOperator    = "message_dead_lettered"
)

// reasonsWithoutAttempt are those of the dead letters that the broker makes by itself.
var reasonsWithoutAttempt = []string{
	broker.ReasonTTLExpired, broker.ReasonMalformedEnvelope, broker.ReasonCorruptBody, broker.ReasonJobNotFound, broker.ReasonJobEnded,
	broker.ReasonForwardNotFound, broker.ReasonForwardDisabled, broker.ReasonForwardQuota, broker.ReasonHops,
	broker.ReasonNoSession, broker.ReasonNoSubscription, broker.ReasonNoConversation,
	filter.FilterException, filter.RuleActionException, "HeaderSizeExceeded",
}

// TraceDeadLetters exports a span for each event about a dead letter that no attempt has made, such as an expired message, until ctx ends. It
// returns at once if failures are not exported.
func (t *Telemetry) TraceDeadLetters(ctx context.Context, events broker.EventReader) {
	query, began := broker.EventQuery{Types: []string{eventFirstOfReason, eventByOperator}, Follow: true}, time.Now()
	for t.exportsFailures {
		query.Within = time.Since(began) + time.Second // unlike Since, it does not compare two clocks
		err := events.Events(ctx, query, func(e broker.Event) bool {
			query.After = e.ID
			if d := (&deadLetterEvent{t, e}); e.Type == eventByOperator || slices.Contains(reasonsWithoutAttempt, d.field("reason")) {
				t.queue(d)
			}
			return true
		})
		select {
		case <-ctx.Done():
			return
		case <-time.After(maxBackoff):
			t.opt.Log.Debug("failed to follow the events of dead letters", slog.Any("error", err)) // the heartbeat warns of an outage
		}
	}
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

// emit derives the ids from the event, so that the spans of all hosts make one trace.
func (d *deadLetterEvent) emit() {
	s := &span{
		t: d.t, res: d.t.serviceOf(d.Queue).res, name: clean("dead-letter " + d.Queue), kind: trace.SpanKindInternal, start: d.Time, end: d.Time,
		context: contextOf(hashed(fmt.Appendln(nil, d.t.opt.Namespace, d.ID)), trace.FlagsSampled, trace.TraceState{}),
		attributes: []attribute.KeyValue{
			attr.TerminalFailure.Bool(true), attr.Destination.String(clean(d.Queue)),
			attr.MessageID.String(d.field("message_id")), attr.ErrorType.String(d.field("reason")),
		},
	}
	if d.t.tracer != nil { // only a sampled parent sways its sampler
		s.live = d.t.startLive(s.context, s.name, s.kind, s.start)
	}
	s.fail(d.field("reason"))
	s.export()
}
