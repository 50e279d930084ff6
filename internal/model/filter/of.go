package filter

import (
	"cmp"
	"time"
	"unicode/utf8"

	"parley/broker"
)

// Of converts a broker message to the form that rules see. It omits system-reserved properties and trace context. A dead letter, even a forwarded
// one, gets properties with its reason.
func Of(m *broker.Message) *Message {
	f, noted := &Message{}, false
	for name := range m.Properties {
		if broker.SystemProperty(name) {
			noted = true
		} else if !broker.TraceProperty(name) {
			f.Set(name, valueOf(m.Property(name)))
		}
	}
	for s, text := range [...]string{ // a topic does this for each message
		ContentType: m.ContentType, CorrelationID: m.CorrelationID, Subject: m.Subject, MessageID: m.MessageID, PartitionKey: m.PartitionKey,
		ReplyTo: m.ReplyTo, ReplyToSessionID: m.ReplyToSessionID, SessionID: m.SessionID, To: m.To,
	} {
		if text != "" {
			f.SetSystem(System(s), String(text))
		}
	}
	f.SetSystem(EnqueuedTimeUTC, Time(m.EnqueuedAt))
	if m.Status == broker.StatusScheduled {
		f.SetSystem(ScheduledEnqueueTimeUTC, Time(m.ScheduledAt))
	}
	if !m.ExpiresAt.IsZero() {
		f.SetSystem(ExpiresAtUTC, Time(m.ExpiresAt))
		f.SetSystem(TimeToLive, Duration(m.ExpiresAt.Sub(cmp.Or(m.EnqueuedAt, m.ScheduledAt))))
	}
	f.SetSystem(SequenceNumber, Int(m.SequenceNumber))
	f.SetSystem(EnqueuedSequenceNumber, Int(m.SequenceNumber))
	f.SetSystem(DeliveryCount, Int(int64(m.DeliveryCount)))
	f.SetSystem(Size, Int(int64(m.Size())))
	f.SetSystem(State, String(stateOf(m.Status)))
	if noted {
		f.setForwarded(m.Properties)
	}
	if m.Dead != nil {
		f.setDead(m.Dead)
		f.Set(ResubmitCount, Int(int64(m.ResubmitCount)))
	}
	return f
}

// valueOf is the value of a property as broker.Message.Property returns it.
func valueOf(v any) Value {
	switch v := v.(type) {
	case int64:
		return Int(v)
	case float64:
		return Float(v)
	case bool:
		return Bool(v)
	case time.Time:
		return Time(v)
	case string:
		if !utf8.ValidString(v) {
			return Bytes([]byte(v))
		}
		return String(v)
	}
	return Value{}
}

// stateOf maps a status to one of Service Bus's three message states.
func stateOf(s broker.Status) string {
	switch s {
	case broker.StatusDeferred:
		return "Deferred"
	case broker.StatusScheduled:
		return "Scheduled"
	}
	return "Active"
}
