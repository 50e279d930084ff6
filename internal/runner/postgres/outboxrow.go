package postgres

import (
	"bytes"
	"cmp"
	"encoding/json"
	"math"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"parley/broker"
	"parley/internal/model"
)

const outboxColumns = `token, held, place, n, id::text, coalesce(body_bytes, convert_to(body, 'UTF8'), ''), coalesce(message_id, ''), coalesce(message_type, ''),
	coalesce(session_id, ''), properties, coalesce(content_type, ''), coalesce(correlation_id, ''), coalesce(subject, ''), coalesce(reply_to, ''),
	coalesce(extract(epoch FROM delay), 0)::float8, coalesce(extract(epoch FROM time_to_live), 0)::float8, coalesce(traceparent, ''), coalesce(tracestate, ''),
	extract(epoch FROM scheduled_time)::float8, extract(epoch FROM created_at)::text`

// outboxRow is a row of parley.outbox, before its values are checked.
type outboxRow struct {
	token                    []byte
	held                     bool // an earlier row of its session is not sent yet
	place                    pgtype.TID
	number                   int64
	id, created              string
	message                  broker.Outgoing
	properties               []byte
	delaySeconds, ttlSeconds float64
	scheduledSeconds         *float64 // since 1970
	traceparent, tracestate  string
}

func scanOutboxRow(from pgx.CollectableRow) (r outboxRow, err error) {
	m := &r.message
	err = from.Scan(&r.token, &r.held, &r.place, &r.number, &r.id, &m.Body, &m.MessageID, &m.Type, &m.SessionID, &r.properties, &m.ContentType, &m.CorrelationID, &m.Subject, &m.ReplyTo,
		&r.delaySeconds, &r.ttlSeconds, &r.traceparent, &r.tracestate, &r.scheduledSeconds, &r.created)
	return r, err
}

// effect returns the send of r. now is the broker's time.
func (r *outboxRow) effect(queue string, now time.Time) (e model.Effect, err error) {
	// The uid stays if the row is relayed again after a failover. The id alone would not do, because applications can repeat it.
	uid := broker.DeriveUID(r.id, strconv.FormatInt(r.number, 10)+"@"+r.created)
	e = model.Effect{Kind: model.EffectSendTo, Queue: queue, UID: uid, Message: r.message}
	m := &e.Message
	m.MessageID = cmp.Or(m.MessageID, r.id)
	if m.Delay, m.TTL, err = r.times(now); err != nil {
		return e, err
	}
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
	model.TruncateTraceContext(m)
	return e, nil
}

// longestSeconds is 290 years, about the most that a time.Duration holds.
const longestSeconds = 290 * 365 * 24 * 60 * 60

// times takes a time in the past as now, as a send does. An application that computes a delay gets a negative one for it.
func (r *outboxRow) times(now time.Time) (delay, ttl time.Duration, err error) {
	seconds := r.delaySeconds
	if r.scheduledSeconds != nil {
		seconds = math.Ceil(*r.scheduledSeconds*1000-float64(now.UnixMilli())+1) / 1000 // never early, although Redis counts whole milliseconds
	}
	switch {
	case r.scheduledSeconds != nil && r.delaySeconds != 0:
		return 0, 0, broker.ErrInvalid.With("both delay and scheduled_time are set: set one")
	case seconds > longestSeconds:
		return 0, 0, broker.ErrInvalid.With("delay or scheduled_time is more than 290 years ahead")
	case r.ttlSeconds < 0:
		return 0, 0, broker.ErrInvalid.With("time_to_live is negative: set a positive one or NULL, or delete the row")
	}
	return time.Duration(max(seconds, 0) * float64(time.Second)), time.Duration(min(r.ttlSeconds, longestSeconds) * float64(time.Second)), nil
}

// setProperty sets a JSON scalar. It leaves out null, which is what jsonb_build_object makes of a NULL column.
func setProperty(m *broker.Outgoing, name string, value any) error {
	if value == nil {
		return nil
	}
	value, err := model.PropertyFromJSON(value)
	if err != nil {
		detail, _ := broker.Explain(err)
		return broker.ErrPropertyValue.With("the property %.100q: %s", name, detail)
	}
	return m.SetProperty(name, value)
}
