package broker

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// PropertyType is the type that a property's string value encodes. A filter for the number 2 does not match the string "2" (RU-7).
type PropertyType uint8

// The property types. Each has one canonical string form, which PropertyOf writes and senders must use.
const (
	PropertyText    PropertyType = iota // the text itself; bytes when it is not UTF-8
	PropertyInteger                     // int64: -9
	PropertyFloat                       // float64, neither infinite nor NaN: 1.5, 2.0, 1e+21
	PropertyBoolean                     // true or false
	PropertyTime                        // an RFC 3339 timestamp in UTC, to the nanosecond: 2026-11-30T00:00:00Z
)

// typeNames are the documented names of the types.
var typeNames = [...]string{"text", "integer", "float", "boolean", "time"}

// String returns the name of the type: text, integer, float, boolean or time.
func (t PropertyType) String() string {
	if int(t) < len(typeNames) {
		return typeNames[t]
	}
	return "type " + strconv.Itoa(int(t))
}

// Value parses text as type t into a string, int64, float64, bool or time.Time. It also accepts non-canonical forms, such as 1.50 and other time
// zones. It returns ErrPropertyValue if text is not a value of the type.
func (t PropertyType) Value(text string) (any, error) {
	var v any
	var err error
	switch t {
	case PropertyText:
		return text, nil
	case PropertyInteger:
		v, err = strconv.ParseInt(text, 10, 64)
	case PropertyFloat:
		v, err = strconv.ParseFloat(text, 64)
	case PropertyBoolean:
		if text != "true" && text != "false" {
			return nil, ErrPropertyValue.With("%.100q is neither true nor false", text)
		}
		return text == "true", nil
	case PropertyTime:
		v, err = time.Parse(time.RFC3339Nano, text)
	default:
		return nil, ErrPropertyValue.With("there is no %v of properties", t)
	}
	switch outOfRange := errors.Is(err, strconv.ErrRange); {
	case outOfRange && t == PropertyInteger:
		return nil, ErrPropertyValue.With("the integer %.100s is out of range (-9223372036854775808 to 9223372036854775807): send it as a string", text)
	case outOfRange:
		return nil, ErrPropertyValue.With("the number %.100s is out of range for a 64-bit float: send it as a string", text)
	case err != nil:
		return nil, ErrPropertyValue.With("%.100q is no %v: write %s", text, t, [...]string{
			PropertyInteger: "digits, from -9223372036854775808 to 9223372036854775807", PropertyFloat: "a number such as 1.5",
			PropertyTime: "an instant such as 2026-11-30T00:00:00Z",
		}[t])
	}
	return v, nil
}

// PropertyOf returns text and type of a property with that value: a string, []byte, int, int64, float64, bool or time.Time. For any other kind of
// value, a non-finite float, and a time outside of the years 0 to 9999 it returns ErrPropertyValue.
func PropertyOf(value any) (text string, t PropertyType, err error) {
	switch v := value.(type) {
	case string:
		return v, PropertyText, nil
	case []byte:
		return string(v), PropertyText, nil
	case int:
		return strconv.Itoa(v), PropertyInteger, nil
	case int64:
		return strconv.FormatInt(v, 10), PropertyInteger, nil
	case float64:
		if math.IsInf(v, 0) || math.IsNaN(v) {
			return "", 0, ErrPropertyValue.With("%v is no number", v)
		}
		text = strconv.FormatFloat(v, 'g', -1, 64)
		if !strings.ContainsAny(text, ".e") {
			text += ".0" // so that a JSON reader sees a float
		}
		return text, PropertyFloat, nil
	case bool:
		return strconv.FormatBool(v), PropertyBoolean, nil
	case time.Time:
		if v = v.UTC(); v.Year() < 0 || v.Year() > 9999 {
			return "", 0, ErrPropertyValue.With("the year %d is outside of 0 to 9999", v.Year())
		}
		return v.Format(time.RFC3339Nano), PropertyTime, nil
	}
	return "", 0, ErrPropertyValue.With("a %T; a property is a text, bytes, a whole number, a float, a boolean or a time", value)
}

// ProperValue reports whether text is in the canonical form that PropertyOf writes for type t.
func (t PropertyType) ProperValue(text string) bool {
	v, err := t.Value(text)
	if err != nil {
		return false
	}
	proper, _, err := PropertyOf(v)
	return err == nil && proper == text
}

// SetProperty sets or replaces a property of m, typed after value; see PropertyOf for the supported types. String properties can also
// be written to Properties directly.
func (m *Outgoing) SetProperty(name string, value any) error {
	text, t, err := PropertyOf(value)
	if err != nil {
		return fmt.Errorf("the property %q: %w", name, err)
	}
	if m.Properties == nil {
		m.Properties = map[string]string{}
	}
	m.Properties[name] = text
	if t == PropertyText {
		delete(m.PropertyTypes, name)
		return nil
	}
	if m.PropertyTypes == nil {
		m.PropertyTypes = map[string]PropertyType{}
	}
	m.PropertyTypes[name] = t
	return nil
}

// Property returns the value of a property: a string, int64, float64, bool or time.Time; nil when m has none of that name.
func (m *Message) Property(name string) any {
	text, ok := m.Properties[name]
	if !ok {
		return nil
	}
	v, err := m.PropertyTypes[name].Value(text)
	if err != nil {
		return text // unreachable: no broker delivers such a message
	}
	return v
}

// PropertyJSON returns a property of m as a JSON value: a number literal that keeps every digit and a float's point, a boolean, or else a string.
// ok is false if the string is not UTF-8, which JSON cannot hold.
func (m *Message) PropertyJSON(name string) (v any, ok bool) {
	text := m.Properties[name]
	switch m.PropertyTypes[name] {
	case PropertyInteger, PropertyFloat, PropertyBoolean:
		return json.RawMessage(text), true
	}
	return text, utf8.ValidString(text)
}

// StandardProperties are well-known message headers set by the sender; Service Bus calls them system properties (RU-15). Parley stores and
// shows them, but acts on none. Each is UTF-8, and empty if unset.
type StandardProperties struct {
	ContentType      string // what the body is, such as application/json
	CorrelationID    string // relates messages: in a reply, the id of the request
	PartitionKey     string // at most model.MaxIDChars characters
	ReplyTo          string // reply address, such as the name of a queue
	ReplyToSessionID string // session of the answers; at most model.MaxIDChars characters
	Subject          string // what the message is about; once called Label
	To               string // destination address
}

// StandardNames are the names of the standard properties, as they are stored and as filters will ask for them.
var StandardNames = [...]string{"ContentType", "CorrelationId", "PartitionKey", "ReplyTo", "ReplyToSessionId", "Subject", "To"}

// Empty reports whether no standard property is set.
func (p *StandardProperties) Empty() bool { // compares lengths: every send calls this, and comparing strings takes ten times as long
	return len(p.ContentType)|len(p.CorrelationID)|len(p.PartitionKey)|len(p.ReplyTo)|len(p.ReplyToSessionID)|len(p.Subject)|len(p.To) == 0
}

// Standard returns a pointer to the named standard property, or nil for an unknown name.
func (p *StandardProperties) Standard(name string) *string {
	switch name {
	case "ContentType":
		return &p.ContentType
	case "CorrelationId":
		return &p.CorrelationID
	case "PartitionKey":
		return &p.PartitionKey
	case "ReplyTo":
		return &p.ReplyTo
	case "ReplyToSessionId":
		return &p.ReplyToSessionID
	case "Subject":
		return &p.Subject
	case "To":
		return &p.To
	}
	return nil
}
