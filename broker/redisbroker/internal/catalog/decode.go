package catalog

import (
	"parley/broker"
	"parley/broker/redisbroker/internal/record"
)

// Decode decodes a stream entry into a message, and fills in the fields that come from the directory.
func (d *Directory) Decode(ref, head string, body []byte) (m broker.Message, ok bool) {
	ok = d.DecodeInto(&m, ref, head, body)
	return m, ok
}

// DecodeInto is like Decode, but fills m, which must be zero.
func (d *Directory) DecodeInto(m *broker.Message, ref, head string, body []byte) bool {
	ok := record.DecodeInto(m, ref, head, body)
	if ok {
		m.Validation = d.Letter(m)
	}
	return ok
}

// DecodeOf is DecodeInto for an entry of a queue or sub-queue that is being delivered.
func (d *Directory) DecodeOf(queue string, m *broker.Message, ref, head string, body []byte) bool {
	ok := d.DecodeInto(m, ref, head, body)
	if ok {
		record.Expire(m, d.Now().queues.of(queue).Settings.DefaultTTL)
	}
	return ok
}

// DecodeStored is Decode without decompression: the message has the stored bytes until stored.Restore is called.
func (d *Directory) DecodeStored(ref, head string, body []byte) (m broker.Message, stored record.Body) {
	stored, ok := record.DecodeStored(&m, ref, head, body)
	if ok {
		m.Validation = d.Letter(&m)
	}
	return m, stored
}

// DecodeIn is DecodeStored for an entry of a lane.
func (d *Directory) DecodeIn(lane, id, head string, body []byte) (broker.Message, record.Body) {
	m, stored := d.DecodeStored(id, head, body)
	m.Ref = record.RefIn(lane, id, m.Kind).String()
	return m, stored
}

// Letter returns Service Broker's letter for the validation of m's body.
func (d *Directory) Letter(m *broker.Message) string {
	switch m.Kind {
	case broker.KindDialogTimer, broker.KindEndDialog:
		return "E"
	case broker.KindError:
		return "X"
	}
	return d.Now().letter(m.Type)
}

// EntryFields splits the single field of a stream entry into header and body.
func EntryFields(v map[string]any) (head string, body []byte) {
	for k, x := range v {
		s, _ := x.(string)
		return k, []byte(s)
	}
	return "", nil
}
