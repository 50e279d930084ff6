package guest

import (
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/sdk/abi"
)

// messageCount returns how many messages the unit has.
func messageCount(in *instance, _ args) int64 { return int64(len(in.messages())) }

// message reads a message index and returns that message. For an invalid index it records an error and returns an empty result.
func (t *attempt) message(a *args) seen {
	messages, i := t.messages(), a.u32()
	switch {
	case uint64(i) < uint64(len(messages)):
		t.touch(i)
		return seen{Message: &messages[i], queue: t.inv.Queue, status: broker.StatusLocked, retained: retainedReady, delivery: messages[i].Delivery()}
	case i >= abi.FirstSeen && uint64(i-abi.FirstSeen) < uint64(len(t.seen)):
		return t.seen[i-abi.FirstSeen]
	}
	a.refuse(abi.ErrIndex)
	return seen{}
}

// messageField returns a string field of a message: an id, a name, its kind, its queue or its status.
func messageField(in *instance, a args) int64 {
	m, field, buf := in.message(&a), a.u32(), a.buf()
	if a.err != 0 {
		return int64(a.err)
	}
	switch field {
	case abi.FieldMessageID:
		return fill(in, buf, m.MessageID)
	case abi.FieldSessionID:
		return fill(in, buf, m.SessionID)
	case abi.FieldType:
		return fill(in, buf, m.Type)
	case abi.FieldConversation:
		return fill(in, buf, m.Conversation)
	case abi.FieldGroup:
		return fill(in, buf, m.Group)
	case abi.FieldService:
		return fill(in, buf, m.Service)
	case abi.FieldFarService:
		return fill(in, buf, m.FarService)
	case abi.FieldContract:
		return fill(in, buf, m.Contract)
	case abi.FieldValidation:
		return fill(in, buf, m.Validation)
	case abi.FieldKind:
		return fill(in, buf, kindName(m.Kind))
	case abi.FieldQueue:
		return fill(in, buf, m.queue)
	case abi.FieldUID:
		return fill(in, buf, m.UID(m.queue))
	case abi.FieldStatus:
		return fill(in, buf, string(m.status))
	}
	if name := standardName(field); name != "" {
		return fill(in, buf, *m.Standard(name))
	}
	return int64(abi.ErrField)
}

// kindName is the letter of a kind; a message without one is an application message.
func kindName(k broker.Kind) string {
	switch k {
	case broker.KindEndDialog:
		return "D"
	case broker.KindError:
		return "E"
	case broker.KindDialogTimer:
		return "T"
	}
	return "S"
}

// messageNumber writes a number of a message as 8 bytes: a sequence number, a time or a count.
func messageNumber(in *instance, a args) int64 {
	m, number, out := in.message(&a), a.u32(), a.read(a.u32(), 8)
	if a.err != 0 {
		return int64(a.err)
	}
	var v int64
	switch number {
	case abi.NumberSequence:
		v = m.SequenceNumber
	case abi.NumberMessageSequence:
		v = m.MessageSeq
	case abi.NumberPriority:
		v = int64(m.Priority)
	case abi.NumberEnqueued:
		v = unixMilli(m.EnqueuedAt)
	case abi.NumberExpires:
		v = unixMilli(m.ExpiresAt)
	case abi.NumberDeliveryCount:
		v = int64(m.DeliveryCount)
	case abi.NumberAttempt:
		v = int64(in.inv.Attempt)
	case abi.NumberRollbacks:
		v = int64(m.PoisonCount)
	case abi.NumberRetained:
		v = int64(m.retained)
	case abi.NumberDelivery:
		v = int64(m.delivery)
	default:
		return int64(abi.ErrField)
	}
	binary.LittleEndian.PutUint64(out, uint64(v))
	return 0
}

// unixMilli returns t in milliseconds since 1970, and 0 for the zero time.
func unixMilli(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

// messageProperty returns the value of one property.
func messageProperty(in *instance, a args) int64 {
	m, name, buf := in.message(&a), a.view(), a.buf()
	if a.err != 0 {
		return int64(a.err)
	}
	value, ok := m.Properties[string(name)]
	if !ok {
		value, ok = model.DeadLetterProperty(m.Message, string(name))
	}
	if !ok {
		return int64(abi.ErrNotFound)
	}
	return fill(in, buf, value)
}

// messagePropertyType returns the type of one property.
func messagePropertyType(in *instance, a args) int64 {
	m, name := in.message(&a), a.view()
	if a.err != 0 {
		return int64(a.err)
	}
	if _, ok := m.Properties[string(name)]; !ok {
		return int64(abi.ErrNotFound)
	}
	return int64(m.PropertyTypes[string(name)])
}

// messageProperties returns all properties that the sender set, in the form in which they can be sent again.
func messageProperties(in *instance, a args) int64 {
	m, buf := in.message(&a), a.buf()
	if a.err != 0 {
		return int64(a.err)
	}
	var list []byte
	for _, name := range slices.Sorted(maps.Keys(m.Properties)) {
		if !broker.SystemProperty(name) { // omit system properties, so that the list can be sent again
			list = abi.AppendProperty(list, name, m.Properties[name])
		}
	}
	in.charge(len(list) * bytesPerUnit) // the list is built from many small pieces
	return fill(in, buf, list)
}

// messageBody returns the body of a message.
func messageBody(in *instance, a args) int64 {
	m, buf := in.message(&a), a.buf()
	if a.err != 0 {
		return int64(a.err)
	}
	return fill(in, buf, m.Body)
}
