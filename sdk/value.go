package sdk

import (
	"strconv"
	"time"

	"parley/sdk/abi"
)

// Value is a typed property value, made by Text, Integer, Float, Boolean or Time. The zero Value is the empty string.
type Value struct {
	typ  uint32
	text string
}

// Text returns a string Value. s may hold any bytes.
func Text(s string) Value { return Value{abi.PropertyText, s} }

// Integer returns an integer Value.
func Integer(n int64) Value { return Value{abi.PropertyInteger, strconv.FormatInt(n, 10)} }

// Float returns a floating-point Value. Sending an infinite or NaN value fails with abi.ErrInvalid.
func Float(f float64) Value {
	return Value{abi.PropertyFloat, strconv.FormatFloat(f, 'g', -1, 64)}
}

// Boolean returns a boolean Value.
func Boolean(b bool) Value { return Value{abi.PropertyBoolean, strconv.FormatBool(b)} }

// Time returns a timestamp Value, with nanosecond precision.
func Time(t time.Time) Value { return Value{abi.PropertyTime, t.UTC().Format(time.RFC3339Nano)} }

// String returns the text of v, whatever its type.
func (v Value) String() string { return v.text }

// IsText reports whether v is a string: true for Text("9"), false for Integer(9).
func (v Value) IsText() bool { return v.typ == abi.PropertyText }

// Integer returns v as an integer; ok is false if it has another type.
func (v Value) Integer() (n int64, ok bool) {
	if v.typ != abi.PropertyInteger {
		return 0, false
	}
	n, err := strconv.ParseInt(v.text, 10, 64)
	return n, err == nil
}

// Float returns v as a float64; ok is false unless v is a float or an integer.
func (v Value) Float() (f float64, ok bool) {
	if v.typ != abi.PropertyFloat && v.typ != abi.PropertyInteger {
		return 0, false
	}
	f, err := strconv.ParseFloat(v.text, 64)
	return f, err == nil
}

// Boolean returns v as a bool; ok is false if it has another type.
func (v Value) Boolean() (b, ok bool) { return v.text == "true", v.typ == abi.PropertyBoolean }

// Time returns v as a timestamp; ok is false if it has another type.
func (v Value) Time() (t time.Time, ok bool) {
	if v.typ != abi.PropertyTime {
		return t, false
	}
	t, err := time.Parse(time.RFC3339Nano, v.text)
	return t, err == nil
}

// Value returns the typed value of a property, or the zero Value if it is absent.
func (m Message) Value(name string) Value {
	n := m.unit.call(func(h host) int32 { return h.messagePropertyType(m.index, name) })
	return Value{uint32(max(n, 0)), m.Property(name)}
}

// Values is all of the sender's own properties with their types, to be sent on as they are; nil when there are none. Properties is faster.
func (m Message) Values() map[string]Value {
	props := m.Properties()
	if props == nil {
		return nil
	}
	values := make(map[string]Value, len(props))
	for name, text := range props {
		n := m.unit.call(func(h host) int32 { return h.messagePropertyType(m.index, name) })
		values[name] = Value{uint32(max(n, 0)), text}
	}
	return values
}

// Standard holds well-known message headers set by the sender. Parley stores them but acts on none.
type Standard struct {
	ContentType    string // what the body is, such as application/json
	CorrelationID  string // relates messages: in a reply, the id of the request
	PartitionKey   string // at most 128 characters
	ReplyTo        string // reply address, such as the name of a queue
	ReplyToSession string // session of the answers; at most 128 characters
	Subject        string // what the message is about
	To             string // destination address
}

// fields returns pointers to s's fields in ABI order, starting at abi.FieldContentType.
func (s *Standard) fields() [7]*string {
	return [...]*string{&s.ContentType, &s.CorrelationID, &s.PartitionKey, &s.ReplyTo, &s.ReplyToSession, &s.Subject, &s.To}
}

// Standard returns all standard properties of the message. Subject, ReplyTo and CorrelationID are cheaper for a single one.
func (m Message) Standard() (s Standard) {
	for i, text := range s.fields() {
		*text = m.field(abi.FieldContentType + uint32(i))
	}
	return s
}

// Subject is what the message is about; "" if unset.
func (m Message) Subject() string { return m.field(abi.FieldSubject) }

// ReplyTo is the reply address, such as the name of a queue; "" if unset.
func (m Message) ReplyTo() string { return m.field(abi.FieldReplyTo) }

// CorrelationID relates messages: in a reply it is the id of the request. It is "" if unset.
func (m Message) CorrelationID() string { return m.field(abi.FieldCorrelationID) }
