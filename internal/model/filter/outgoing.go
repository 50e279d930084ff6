package filter

import (
	"time"

	"parley/broker"
)

// Changed returns out with m's properties, which an action may have changed: the user properties and the settable system ones. The scheduled enqueue time
// (RU-5) and the system-reserved properties are unchanged. Null values are omitted, and durations become strings. The result may exceed a queue's limits;
// check it with model.CheckOutgoing.
func (m *Message) Changed(out *broker.Outgoing) (broker.Outgoing, error) {
	c := *out
	c.Properties, c.PropertyTypes = nil, nil
	for name, value := range out.Properties {
		if broker.SystemProperty(name) || broker.TraceProperty(name) {
			if err := c.SetProperty(name, value); err != nil {
				return c, err
			}
		}
	}
	var noted Message // rules see these as user properties, but they must not be stored twice
	noted.setForwarded(out.Properties)
	for name, v := range m.All() {
		if v.absent() || len(noted.user) > 0 && noted.Get(name) == v {
			continue
		}
		if v.kind == KindDuration {
			v, _ = v.convert(KindString)
		}
		if err := c.SetProperty(name, v.Any()); err != nil {
			return c, err
		}
	}
	for s, to := range map[System]*string{
		ContentType: &c.ContentType, CorrelationID: &c.CorrelationID, Subject: &c.Subject, MessageID: &c.MessageID, PartitionKey: &c.PartitionKey,
		ReplyTo: &c.ReplyTo, ReplyToSessionID: &c.ReplyToSessionID, SessionID: &c.SessionID, To: &c.To,
	} {
		*to = m.system[s].text
	}
	c.TTL = 0
	if v := m.system[TimeToLive]; v.kind == KindDuration && v != forever {
		c.TTL = max(time.Duration(v.num), time.Millisecond)
	}
	return c, nil
}

// Sent converts out, accepted by a topic at the time at, to the form that rules see. It has no sequence number yet.
func Sent(out *broker.Outgoing, at time.Time) *Message {
	m := broker.Message{
		MessageID: out.MessageID, SessionID: out.SessionID, EnqueuedAt: at, Body: out.Body, Properties: out.Properties, PropertyTypes: out.PropertyTypes,
		StandardProperties: out.StandardProperties,
	}
	if out.TTL > 0 {
		m.ExpiresAt = at.Add(out.TTL)
	}
	f := Of(&m)
	f.SetSystem(SequenceNumber, Null())
	if f.system[EnqueuedSequenceNumber].num == 0 { // it was not forwarded
		f.SetSystem(EnqueuedSequenceNumber, Null())
	}
	return f
}
