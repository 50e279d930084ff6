package term

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"parley/broker"
	"parley/internal/model/convert"
)

// ByValidation is the body of a dialog message as its validation tells to print
// it: E is empty, X is text, N is anything. What is checked as JSON is N too,
// and no binary message.
func ByValidation(m *broker.Message) string {
	switch {
	case m.Conversation == "", json.Valid(m.Body):
		return Preview(m.Body)
	case m.Validation == "E":
		return "Empty message."
	case m.Validation == "X":
		return oneLine(string(m.Body))
	}
	return "No validation -- binary message: " + Preview(m.Body)
}

// propertyPairs is the properties of a message for people.
func propertyPairs(m *broker.Message) (pairs []any) {
	for _, name := range broker.StandardNames {
		if v := *m.Standard(name); v != "" {
			pairs = append(pairs, spaced(name), QuoteIfHidden(v))
		}
	}
	for _, k := range slices.Sorted(maps.Keys(m.Properties)) {
		v := QuoteIfHidden(m.Properties[k])
		if t := m.PropertyTypes[k]; t != broker.PropertyText {
			v += " (" + t.String() + ")"
		}
		pairs = append(pairs, "property "+QuoteIfHidden(k), v)
	}
	return pairs
}

// spaced is a name such as ReplyTo in words: reply to.
func spaced(name string) string {
	var s strings.Builder
	for i, r := range name {
		if i > 0 && r >= 'A' && r <= 'Z' {
			s.WriteByte(' ')
		}
		s.WriteRune(r)
	}
	return strings.ToLower(s.String())
}

// HolderText says who has messages, since when, and when that ends.
func HolderText(h *broker.Holder) string {
	text := convert.HolderKind(h) + " " + h.Name
	if !h.Since.IsZero() {
		text += ", since " + Cell(h.Since)
	}
	switch {
	case h.Host:
		return text + ", as long as it lives"
	case !h.Until.IsZero():
		return text + ", until " + Cell(h.Until)
	}
	return text
}

// WaitsFor is what has to come before a message is handed out (again); "" when
// a reader is all that it needs.
func WaitsFor(m *broker.Message) string {
	switch {
	case m.Status == broker.StatusLocked && m.Holder != nil:
		return HolderText(m.Holder)
	case m.Holder != nil:
		return "its group, held by " + m.Holder.Name
	case m.Parked:
		return "a dead letter that parks its group"
	case m.WaitsWithoutDeadline():
		return "what its workflow awaits"
	case m.ScheduledAt.IsZero():
		return ""
	case m.Status == broker.StatusRetrying:
		return "its retry at " + Cell(m.ScheduledAt)
	}
	return Cell(m.ScheduledAt)
}
