package record

import (
	"maps"
	"slices"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/layout"
	"parley/internal/model"
)

// A header's property list is name=value pairs joined by &. A comma, which no escaped name contains, introduces a mark: name,i=9 is
// an integer, and ,Subject=hello is a standard property. An unmarked property is a string.

// removedMark is the mark of a property that a receiver removed, in a list of changes.
const removedMark = "-"

// Changes encodes a receiver's changes to a message: the properties that it sets, and the names of those that it removes.
func Changes(m *broker.Outgoing, removed []string) string {
	var s strings.Builder
	s.WriteString(Properties(m))
	for _, name := range removed {
		if _, has := m.Properties[name]; !has {
			writeProperty(&s, Escape(name), removedMark, "")
		}
	}
	return s.String()
}

// typeMarks are the letters after the comma, by type.
var typeMarks = [...]string{broker.PropertyInteger: "i", broker.PropertyFloat: "d", broker.PropertyBoolean: "b", broker.PropertyTime: "t"}

// Properties writes the properties of a message: the standard ones, then the sender's, sorted.
func Properties(m *broker.Outgoing) string {
	var s strings.Builder
	if !m.StandardProperties.Empty() {
		for _, name := range broker.StandardNames {
			if v := *m.Standard(name); v != "" {
				writeProperty(&s, "", name, v)
			}
		}
	}
	keys := make([]string, 0, len(m.Properties))
	for k := range m.Properties {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	for _, k := range keys {
		mark := ""
		if t := m.PropertyTypes[k]; t != broker.PropertyText && int(t) < len(typeMarks) {
			mark = typeMarks[t]
		}
		writeProperty(&s, Escape(k), mark, m.Properties[k])
	}
	return s.String()
}

// RestOfForwarded is RestOf for a message that was forwarded. The forwarding properties come last, where the scripts look for them.
func RestOfForwarded(m broker.Outgoing, uid, delivery string) string {
	var noted strings.Builder
	m.Properties = maps.Clone(m.Properties)
	for _, name := range []string{model.PropertyEnqueuedNumber, model.PropertyHops} {
		writeProperty(&noted, name, "", m.Properties[name])
		delete(m.Properties, name)
	}
	return WithUID(WithDelivery(RestOf(&m, m.MessageID), delivery), uid) + "&" + noted.String()
}

// Context encodes m's trace context as a property list. That is all that a system message inherits from its cause.
func Context(m *broker.Outgoing) string {
	if len(m.Properties) == 0 {
		return ""
	}
	own := broker.Outgoing{Properties: map[string]string{}}
	for k, v := range m.Properties {
		if broker.TraceProperty(k) {
			own.Properties[k] = v
		}
	}
	return Properties(&own)
}

// writeProperty writes one property, with a comma in front of its mark.
func writeProperty(s *strings.Builder, name, mark, value string) {
	if s.Len() > 0 {
		s.WriteByte('&')
	}
	s.WriteString(name)
	if mark != "" {
		s.WriteByte(',')
		s.WriteString(mark)
	}
	s.WriteByte('=')
	s.WriteString(Escape(value))
}

// DecodeProperties sets m's properties from an encoded list. An unknown mark stays part of the name, and its value is a string.
func DecodeProperties(m *broker.Message, list string) { decodeProperties(m, list) }

// decodeProperties also returns the value of compressedMark, which is not a property of the message.
func decodeProperties(m *broker.Message, list string) (originalSize string) {
	if list == "" {
		return ""
	}
	for part := range strings.SplitSeq(list, "&") {
		switch k, v, _ := strings.Cut(part, "="); {
		case k == uidProperty:
			m.StoredUID = v
		case k == layout.PropertyJob:
			m.JobUID = v
		case k == layout.PropertyPriority:
			m.Priority = int(Int(v))
		case k == layout.PropertyJournal:
			m.Journal = DecodeJournalHead(v)
		case k == layout.PropertyStep && m.Journal != nil:
			m.Journal.Step = decodeStep(v)
		case k == layout.PropertyWaits && m.Journal != nil:
			m.Journal.Step = stepInWords(Unescape(v))
		case k == layout.PropertyParent:
			m.ParentVersion = v
		case k == layout.PropertyOrigin:
			m.JobOrigin = v
		case k == layout.PropertyUnjournaled:
			m.Unjournaled = true
		case k == senderProperty, k == deliveryProperty: // only scripts read them
		case k == compressedMark:
			originalSize = v
		default:
			setProperty(m, k, Unescape(v))
		}
	}
	return originalSize
}

// setProperty sets or removes one property of the sender or a receiver. k is its escaped name, with its mark.
func setProperty(m *broker.Message, k, v string) {
	mark := strings.IndexByte(k, ',')
	name, t := Unescape(k), broker.PropertyText
	switch {
	case mark == 0 && m.Standard(k[1:]) != nil:
		*m.Standard(k[1:]) = v
		return
	case mark > 0 && k[mark+1:] == removedMark:
		delete(m.Properties, Unescape(k[:mark]))
		delete(m.PropertyTypes, Unescape(k[:mark]))
		return
	case mark > 0:
		name, t = typed(k[:mark], k[mark+1:], v)
	}

	if m.Properties == nil {
		m.Properties = map[string]string{}
	}
	m.Properties[name] = v
	switch {
	case t == broker.PropertyText:
		delete(m.PropertyTypes, name)
	case m.PropertyTypes == nil:
		m.PropertyTypes = map[string]broker.PropertyType{name: t}
	default:
		m.PropertyTypes[name] = t
	}
}

// typed returns name and type of a property with that mark and value.
func typed(name, mark, value string) (string, broker.PropertyType) {
	plain := Unescape(name)
	if t := typeMarked(mark); t != broker.PropertyText && typeable(plain) && t.ProperValue(value) {
		return plain, t
	}
	return Unescape(name + "," + mark), broker.PropertyText
}

// typeMarked is the type with that mark; PropertyText when there is none.
func typeMarked(mark string) broker.PropertyType {
	return broker.PropertyType(max(0, slices.Index(typeMarks[:], mark)))
}

// typeable reports whether a sender can give the property of that name a type.
func typeable(name string) bool {
	return !broker.TraceProperty(name) && !broker.SystemProperty(name)
}

// wellListed reports whether s is a list of properties. Their values may be any bytes.
func wellListed(s string) bool {
	if s == "" {
		return true
	}
	for part := range strings.SplitSeq(s, "&") {
		k, v, ok := strings.Cut(part, "=")
		if !ok || k == "" || !wellEscaped(k) || strings.IndexByte(v, '%') >= 0 && Escape(Unescape(v)) != v {
			return false
		}
	}
	return true
}
