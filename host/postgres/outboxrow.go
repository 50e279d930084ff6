package postgres

import (
	"bytes"
	"cmp"
	"encoding/json"
	"time"

	"github.com/jackc/pgx/v5"

	"parley/broker"
)

const outboxColumns = `n, id::text, coalesce(body_bytes, convert_to(body, 'UTF8'), ''), coalesce(message_id, ''), coalesce(message_type, ''),
	coalesce(session_id, ''), properties, coalesce(content_type, ''), coalesce(correlation_id, ''), coalesce(subject, ''), coalesce(reply_to, ''),
	coalesce(extract(epoch FROM delay), 0)::float8, coalesce(extract(epoch FROM time_to_live), 0)::float8, coalesce(traceparent, ''), coalesce(tracestate, '')`

// outboxRow is a row of parley.outbox, before its values are checked.
type outboxRow struct {
	number                   int64
	id                       string
	message                  broker.Outgoing
	properties               []byte
	delaySeconds, ttlSeconds float64
	traceparent, tracestate  string
}

func scanOutboxRow(from pgx.CollectableRow) (r outboxRow, err error) {
	m := &r.message
	err = from.Scan(&r.number, &r.id, &m.Body, &m.MessageID, &m.Type, &m.SessionID, &r.properties, &m.ContentType, &m.CorrelationID, &m.Subject, &m.ReplyTo,
		&r.delaySeconds, &r.ttlSeconds, &r.traceparent, &r.tracestate)
	return r, err
}

// effect returns the send of r. The row's id is the message's uid, and its message id unless it has one.
func (r *outboxRow) effect(queue string) (broker.Effect, error) {
	e := broker.Effect{Kind: broker.EffectSendTo, Queue: queue, UID: r.id, Message: r.message}
	m := &e.Message
	m.MessageID = cmp.Or(m.MessageID, r.id)
	if longest := broker.MaxLifetime.Seconds(); min(r.delaySeconds, r.ttlSeconds) < 0 || max(r.delaySeconds, r.ttlSeconds) > longest {
		return e, broker.ErrInvalid.With("delay and time_to_live must be between 0 and %.0f seconds", longest)
	}
	m.Delay, m.TTL = time.Duration(r.delaySeconds*float64(time.Second)), time.Duration(r.ttlSeconds*float64(time.Second))
	properties := map[string]any{}
	if r.properties != nil {
		decoder := json.NewDecoder(bytes.NewReader(r.properties))
		decoder.UseNumber()
		if err := decoder.Decode(&properties); err != nil {
			return e, broker.ErrPropertyValue.With("properties is not a JSON object: %v", err)
		}
	}
	for name, value := range map[string]string{broker.PropertyTraceparent: r.traceparent, broker.PropertyTracestate: r.tracestate} {
		if value != "" {
			properties[name] = value
		}
	}
	for name, value := range properties {
		if err := setProperty(m, name, value); err != nil {
			return e, err
		}
	}
	return e, nil
}

// setProperty sets a JSON scalar. It leaves out null, which is what jsonb_build_object makes of a NULL column.
func setProperty(m *broker.Outgoing, name string, value any) error {
	switch v := value.(type) {
	case nil:
		return nil
	case string, bool:
		return m.SetProperty(name, v)
	case json.Number:
		if whole, err := v.Int64(); err == nil {
			return m.SetProperty(name, whole)
		}
		if fraction, err := v.Float64(); err == nil {
			return m.SetProperty(name, fraction)
		}
	}
	return broker.ErrPropertyValue.With("the property %.100q must be a string, a number or a boolean: put lists and objects into the body", name)
}
