package tracing

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"go.opentelemetry.io/otel/trace"

	"parley/broker"
	"parley/internal/model"
)

// This file has the metrics that count messages, whereas the others count attempts: those by reason and by message type, and OpenTelemetry's for sends.

// typeKey says which series a delivery of a message adds to.
type typeKey struct{ queue, plugin, kind, outcome string }

type typeSeries struct {
	deliveries, consumed *counter
	duration             *histogram
}

// add counts a message whose attempt ran from start to end, which is zero if that is not known.
func (s *typeSeries) add(start, end time.Time, span trace.SpanContext) {
	s.deliveries.Add(1)
	s.consumed.Add(1)
	if !end.IsZero() {
		s.duration.record(end.Sub(start), span, end)
	}
}

// seriesOfType bounds the message type, which senders choose.
func (m *metrics) seriesOfType(k typeKey) *typeSeries {
	k.queue, k.plugin = m.groups.names(k.queue, k.plugin)
	k.kind = cmp.Or(k.kind, broker.TypeDefault)
	if s, ok := m.found.Load(k); ok {
		return s.(*typeSeries)
	}
	if k.kind != broker.TypeDefault { // which would use up the allowance if there are many queues
		k.kind = m.types.label(k.queue, k.kind)
	}
	if s, ok := m.found.Load(k); ok {
		return s.(*typeSeries)
	}
	k.kind = strings.Clone(k.kind) // it may be part of a whole reply of Redis
	queue, plugin, kind := attr.Destination.String(label(k.queue)), attr.Plugin.String(label(k.plugin)), attr.MessageType.String(k.kind)
	s, _ := m.found.LoadOrStore(k, &typeSeries{
		deliveries: m.typeDeliveries.of(present(queue, plugin, kind, attr.Outcome.String(k.outcome))...),
		duration:   m.typeDurations.of(present(queue, plugin, kind)...),
		consumed:   m.consumed.of(present(queue, system, attr.OperationName.String("process"), subscriptionOf(k.queue))...),
	})
	return s.(*typeSeries)
}

// deliveriesOf takes a key whose names and reason are bounded.
func (m *metrics) deliveriesOf(k attemptKey) *counter {
	return m.deliveries.of(present(attr.Destination.String(label(k.queue)), attr.Plugin.String(label(k.plugin)), attr.Outcome.String(k.outcome), attr.ErrorType.String(k.reason),
		attr.Trial.String(k.trial))...)
}

// countMessages counts what a settled attempt has received and sent.
func (m *metrics) countMessages(at *attempt, series *attemptSeries, span trace.SpanContext) {
	var end time.Time
	if !at.ended.IsZero() {
		end = at.end()
	}
	key, committed := typeKey{queue: at.queue, plugin: at.plugin}, at.settled.Consequence == model.Committed
	for _, d := range at.delivered {
		key.kind, key.outcome = d.kind, at.outcome()
		if d.fate != model.Committed && committed {
			queue, plugin := m.groups.names(at.queue, at.plugin)
			key.outcome = outcomes[d.fate]
			m.deliveriesOf(attemptKey{queue, plugin, key.outcome, m.reasons.label(queue, d.reason), at.trial}).Add(1)
		} else {
			series.deliveries.Add(1)
		}
		m.seriesOfType(key).add(at.start, end, span)
	}
	if committed {
		m.countStaged(at.targets)
	}
}

// delivered is a message of an attempt.
type delivered struct {
	kind   string
	fate   model.Consequence // Committed, unless the attempt's commit dead-letters or retries it
	reason string            // of that
}

// appendTargets appends the queue or topic of each message that effects send, and "" for one on a conversation.
func appendTargets(targets []string, effects []model.Effect) []string {
	for i := range effects {
		if e := &effects[i]; e.Kind == model.EffectSend || e.Kind == model.EffectSendTo {
			targets = append(targets, e.Queue)
		}
	}
	return targets
}

// stagedKey says which series of messaging.client.sent.messages a handler's message adds to.
type stagedKey struct{ queue string }

func (m *metrics) countStaged(targets []string) {
	for _, queue := range targets {
		queue = m.groups.queue(queue)
		c, ok := m.found.Load(stagedKey{queue})
		if !ok {
			queue = strings.Clone(queue)
			c, _ = m.found.LoadOrStore(stagedKey{queue}, m.sent.of(present(attr.Destination.String(label(queue)), system, attr.OperationName.String("send"))...))
		}
		c.(*counter).Add(1)
	}
}

// sendKey says which series a client's send adds to.
type sendKey struct{ queue, errorType string }

type sendSeries struct {
	messages *counter
	duration *histogram
}

// clientSent records a call that began at start, and sent that many messages to queue, which is "" for a conversation.
func (m *metrics) clientSent(queue string, messages int, start time.Time, err error) {
	if m == nil {
		return
	}
	queue = m.groups.queue(queue)
	k := sendKey{queue: queue}
	if err != nil {
		k = sendKey{m.failedTargets.label("", queue), "_OTHER"} // the queue may not exist
		if known := (*broker.Error)(nil); errors.As(err, &known) && known.Reason != "" {
			k.errorType = known.Reason
		}
	}
	s, ok := m.found.Load(k)
	if !ok {
		k.queue = strings.Clone(k.queue)
		labels := present(attr.Destination.String(label(k.queue)), attr.ErrorType.String(k.errorType), system, attr.OperationName.String("send"))
		s, _ = m.found.LoadOrStore(k, &sendSeries{m.sent.of(labels...), m.sends.of(labels...)})
	}
	now := time.Now()
	s.(*sendSeries).messages.Add(int64(messages))
	s.(*sendSeries).duration.record(now.Sub(start), trace.SpanContext{}, now)
}
