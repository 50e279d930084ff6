package guest

import (
	"maps"

	"parley/broker"
	"parley/sdk/abi"
)

// standardName returns the name of the standard property with that field number, or "".
func standardName(field uint32) string {
	if i := uint64(field) - uint64(abi.FieldContentType); i < uint64(len(broker.StandardNames)) {
		return broker.StandardNames[i]
	}
	return ""
}

// said holds the properties that a guest has set for the next message that it sends.
type said struct {
	message broker.Outgoing // properties only
	bytes   int
}

// say returns the pending properties of the next message, and accounts n more bytes against the limit on staged bytes.
func (in *instance) say(n int) *broker.Outgoing {
	in.charge(n * bytesPerUnit) // properties are many small pieces
	if in.next == nil {
		in.next = &said{}
	}
	in.next.bytes += n
	in.checkEffectBytes(in.effectBytes + in.next.bytes)
	return &in.next.message
}

// give adds the pending properties to m, replacing those of the same name.
func (s *said) give(m *broker.Outgoing) {
	m.StandardProperties, m.PropertyTypes = s.message.StandardProperties, s.message.PropertyTypes
	if m.Properties == nil {
		m.Properties = s.message.Properties
		return
	}
	maps.Copy(m.Properties, s.message.Properties)
}

// sendProperty keeps a property for the next message. A value that does not match its type is kept as it is, and the broker then rejects
// the message.
func sendProperty(in *instance, a args) int64 {
	name, typ, value := a.view(), a.u32(), a.view()
	if typ > abi.PropertyTime {
		a.refuse(abi.ErrField)
	}
	if a.err != 0 {
		return int64(a.err)
	}
	m, t, text := in.say(len(name)+len(value)), broker.PropertyType(typ), string(value)
	if v, err := t.Value(text); err == nil {
		if err := m.SetProperty(string(name), v); err == nil {
			return 0
		}
	}
	_ = m.SetProperty(string(name), text) // setting a string cannot fail
	if m.PropertyTypes == nil {
		m.PropertyTypes = map[string]broker.PropertyType{}
	}
	m.PropertyTypes[string(name)] = t
	return 0
}

// sendField keeps a standard property for the next message.
func sendField(in *instance, a args) int64 {
	name, text := standardName(a.u32()), a.view()
	if name == "" {
		a.refuse(abi.ErrField)
	}
	if a.err != 0 {
		return int64(a.err)
	}
	*in.say(len(text)).Standard(name) = string(text)
	return 0
}
