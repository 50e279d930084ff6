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

// PropertyType says what the text of a property stands for. A filter that asks for the number 2 does not find the text "2" (RU-7).
type PropertyType uint8

// The types of properties. Each has one form of text, which PropertyOf writes and no sender may replace by another.
const (
	PropertyText    PropertyType = iota // the text itself; bytes when it is not UTF-8
	PropertyInteger                     // int64: -9
	PropertyFloat                       // float64, neither infinite nor NaN: 1.5, 2.0, 1e+21
	PropertyBoolean                     // true or false
	PropertyTime                        // an instant by RFC 3339 in UTC, to the nanosecond: 2026-11-30T00:00:00Z
)

// typeNames are the types in the words of the documents.
var typeNames = [...]string{"text", "integer", "float", "boolean", "time"}

// String returns the name of the type: text, integer, float, boolean or time.
func (t PropertyType) String() string {
	if int(t) < len(typeNames) {
		return typeNames[t]
	}
	return "type " + strconv.Itoa(int(t))
}

// Value returns what text stands for: a string, int64, float64, bool or time.Time. It takes other forms than the one that PropertyOf writes too,
// such as 1.50 and times of other zones. For a text that is no value of the type it returns ErrPropertyValue.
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

// PropertyFromJSON returns the property value of v, which was decoded with json.Decoder.UseNumber. A number without a point or an exponent is an
// integer, and is never rounded to a float.
func PropertyFromJSON(v any) (any, error) {
	switch v := v.(type) {
	case json.Number:
		if strings.ContainsAny(string(v), ".eE") {
			return PropertyFloat.Value(string(v))
		}
		return PropertyInteger.Value(string(v))
	case bool, string:
		return v, nil
	}
	return nil, ErrInvalid.With("the value is not a scalar: it must be a string, a number or a boolean; put lists and objects into the body, and omit null values")
}

// PropertyOf returns text and type of a property with that value: a string, []byte, int, int64, float64, bool or time.Time. For any other kind of
// value, a float that is no number, and a time outside of the years 0 to 9999 it returns ErrPropertyValue.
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
			text += ".0" // what reads it as a number of JSON sees that it is a float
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

// ProperValue reports whether text is the one form in which PropertyOf writes its value of that type.
func (t PropertyType) ProperValue(text string) bool {
	v, err := t.Value(text)
	if err != nil {
		return false
	}
	proper, _, err := PropertyOf(v)
	return err == nil && proper == text
}

// SetProperty gives m a property with the type of value, in place of one of that name; PropertyOf says which values there are. Senders
// of texts only can write Properties themselves.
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
		return text // no broker hands such a message out
	}
	return v
}

// PropertyJSON returns what JSON has for a property of m: the literal of a number or a boolean, with every digit and the point of a float, else its
// text. ok is false when that is no UTF-8, which JSON cannot hold.
func (m *Message) PropertyJSON(name string) (v any, ok bool) {
	text := m.Properties[name]
	switch m.PropertyTypes[name] {
	case PropertyInteger, PropertyFloat, PropertyBoolean:
		return json.RawMessage(text), true
	}
	return text, utf8.ValidString(text)
}

// StandardProperties is what a sender says of a message in words that other systems know as well; Service Bus calls them system properties
// (RU-15). Parley keeps and shows them, and acts on none. Each is UTF-8, and empty when the sender did not say it.
type StandardProperties struct {
	ContentType      string // what the body is, such as application/json
	CorrelationID    string // what the message belongs to: of an answer, the id of the question
	PartitionKey     string // at most MaxIDChars characters
	ReplyTo          string // where answers are wanted, such as the name of a queue
	ReplyToSessionID string // session of the answers; at most MaxIDChars characters
	Subject          string // what the message is about; once called Label
	To               string // whom it is for
}

// StandardNames are the names of the standard properties, as they are stored and as filters will ask for them.
var StandardNames = [...]string{"ContentType", "CorrelationId", "PartitionKey", "ReplyTo", "ReplyToSessionId", "Subject", "To"}

// Empty reports whether the sender said none of them.
func (p *StandardProperties) Empty() bool { // lengths, since every send asks: to compare the texts takes ten times as long
	return len(p.ContentType)|len(p.CorrelationID)|len(p.PartitionKey)|len(p.ReplyTo)|len(p.ReplyToSessionID)|len(p.Subject)|len(p.To) == 0
}

// Standard returns where the standard property of that name is; nil when there is none.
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
