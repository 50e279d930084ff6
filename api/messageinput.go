package api

import (
	"bytes"
	"cmp"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/text/near"
	"parley/internal/text/timestamp"
)

// MessageInput is a message to send, in JSON: the fields of Message that a sender can set. An exported dead letter is valid input.
type MessageInput struct {
	MessageID        string                     `json:"message_id"`
	SessionID        string                     `json:"session_id"`
	MessageType      string                     `json:"message_type"`
	Properties       map[string]json.RawMessage `json:"properties"`
	PropertiesBase64 map[string][]byte          `json:"properties_base64"`
	PropertyTypes    map[string]string          `json:"property_types"`
	Body             *string                    `json:"body"`
	BodyBase64       *[]byte                    `json:"body_base64"`
	TimeToLive       string                     `json:"time_to_live"`
	Delay            string                     `json:"delay"`
	EnqueuedTime     timestampText              `json:"enqueued_time"`
	ScheduledTime    timestampText              `json:"scheduled_time"`
	ExpiresAt        timestampText              `json:"expires_at"`
	Status           string                     `json:"status"`
	Conversation     string                     `json:"conversation_handle"`
	Priority         int                        `json:"priority"`
	RawFields        []RawField                 `json:"raw_fields"`
	StandardProperties
}

// timestampText is a timestamp that is parsed after decoding, so that an error can name its field.
type timestampText = string

// lineFields are the fields that a line may have. Those that a sender cannot set are ignored.
var lineFields = func() map[string]bool {
	names := map[string]bool{"service_name": true, "far_service_name": true} // stored exports of dead letters have these names
	names["delay"] = true                                                    // a stored message has only its scheduled_time
	var add func(t reflect.Type)
	add = func(t reflect.Type) {
		for f := range t.Fields() {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			switch {
			case name == "-":
			case name != "":
				names[name] = true
			case f.Anonymous && f.Type.Kind() == reflect.Pointer:
				add(f.Type.Elem())
			case f.Anonymous:
				add(f.Type)
			}
		}
	}
	add(reflect.TypeFor[Message]())
	return names
}()

// plainPriority is the priority of a message that was given none.
const plainPriority = 5

// Parse fills l from one JSON object and returns its message.
func (l *MessageInput) Parse(text []byte) (broker.Outgoing, error) {
	if bytes.HasPrefix(text, []byte("{")) && jsonv2.Unmarshal(text, l, jsonv2.RejectUnknownMembers(true)) == nil {
		return l.Outgoing()
	}
	*l = MessageInput{} // the text is wrong, or has the fields of an exported message; the rest is slower, and tells which
	if err := checkLineSyntax(text); err != nil {
		return broker.Outgoing{}, err
	}
	all := map[string]json.RawMessage{}
	if err := json.Unmarshal(text, &all); err != nil {
		return broker.Outgoing{}, invalid("it is not a JSON object: %v", err)
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if !lineFields[name] {
			known := slices.Sorted(maps.Keys(lineFields))
			return broker.Outgoing{}, invalid("a message has no field %q; %s", name, near.Hint(name, known, "parley docs json lists the fields"))
		}
	}
	if err := json.Unmarshal(text, l); err != nil {
		return broker.Outgoing{}, lineFieldError(err)
	}
	return l.Outgoing()
}

// Outgoing converts l.
func (l *MessageInput) Outgoing() (m broker.Outgoing, err error) {
	if l.RawFields != nil {
		return m, invalid("this entry is not a message (another program wrote it to the queue's stream); remove the line")
	}
	m = broker.Outgoing{MessageID: l.MessageID, SessionID: l.SessionID, Type: l.MessageType, StandardProperties: broker.StandardProperties(l.StandardProperties)}
	if l.Conversation == "" && l.Priority != plainPriority {
		m.Priority = l.Priority
	}
	if l.Body != nil {
		m.Body = []byte(*l.Body)
	}
	if l.BodyBase64 != nil {
		if l.Body != nil && !bytes.Equal(m.Body, *l.BodyBase64) {
			return m, invalid("body and body_base64 differ: remove one of them")
		}
		m.Body = *l.BodyBase64
	}
	if err := l.setTimes(&m); err != nil {
		return m, err
	}
	for name, raw := range l.Properties {
		if broker.SystemProperty(name) { // what the system said of the old message
			continue
		}
		v, err := l.property(name, raw)
		if err != nil {
			return m, err
		}
		if err := m.SetProperty(name, v); err != nil {
			return m, err
		}
	}
	for name, value := range l.PropertiesBase64 {
		if err := m.SetProperty(name, value); err != nil {
			return m, err
		}
	}
	return m, nil
}

// setTimes gives m the line's schedule and time to live. As with a resubmit, the time to live starts again.
func (l *MessageInput) setTimes(m *broker.Outgoing) (err error) {
	parse := func(field, text string) time.Time {
		t, bad := timestamp.Parse(text)
		if text != "" && bad != nil {
			err = invalid("%s must be a timestamp such as 2026-01-31T02:00:00Z, not %.100q", field, text)
		}
		return t
	}
	if l.Status != string(broker.StatusRetrying) { // there it is the end of the old message's backoff
		m.At = parse("scheduled_time", l.ScheduledTime)
	}
	if l.Delay != "" && err == nil {
		if m.Delay, err = timestamp.ParseDuration(l.Delay); err != nil {
			return invalid("delay %v", err)
		}
	}
	enqueued, expires := parse("enqueued_time", l.EnqueuedTime), parse("expires_at", l.ExpiresAt)
	switch {
	case err != nil:
		return err
	case l.TimeToLive != "":
		if m.TTL, err = timestamp.ParseDuration(l.TimeToLive); err != nil {
			return invalid("time_to_live %v", err)
		}
	case !expires.IsZero():
		if m.TTL = expires.Sub(cmp.Or(enqueued, m.At, time.Now())); m.TTL <= 0 {
			return invalid("with expires_at %s the message would expire before it is delivered: remove the field, or set time_to_live", l.ExpiresAt)
		}
	}
	return nil
}

// asDeclared converts the text of a property to the type of that name.
func asDeclared(typeName, text string) (any, error) {
	for t := broker.PropertyText; t <= broker.PropertyTime; t++ {
		if t.String() == typeName {
			return typedValue(t, text)
		}
	}
	return nil, invalid("unknown type %q: use text, integer, float, boolean or time", typeName)
}

// property is the value of a property, with the type that the line says or that its JSON has.
func (l *MessageInput) property(name string, raw json.RawMessage) (any, error) {
	v, err := ParseLiteral(string(raw))
	if declared := l.PropertyTypes[name]; declared != "" {
		text, isText := v.(string)
		if !isText {
			text = string(raw)
		}
		v, err = asDeclared(declared, text)
	}
	if err != nil {
		detail, _ := broker.Explain(err)
		return nil, invalid("the property %q: %s", name, detail)
	}
	return v, nil
}
