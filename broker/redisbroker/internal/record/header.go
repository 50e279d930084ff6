package record

import (
	"strings"

	"parley/broker"
	"parley/internal/model"
)

// Header is a parsed entry header, which is stored as the name of the entry's only field. Its parts stay escaped.
type Header struct {
	Owner    string // "" for a plain message, s:<session>, or the handle of a conversation
	Size     string // bytes of the body
	Seq      string // place in the conversation, from 0
	Expires  string // ms; for a dead letter, + and the sender's time to live, which a resubmit restarts
	Enqueued string // ms
	Kind     string
	Rest
	Dead *Dead // of a dead letter only
}

// Rest is the part of a header after the kind. Scripts do not parse it.
type Rest struct {
	ID         string
	Again      string // the mark after the id and a comma: its number as a dead letter (from the second resubmit on, plus a comma and the resubmit count), or unnamed
	Type       string // "" is broker.TypeDefault
	Properties string
}

// Dead holds the extra header fields of a dead letter, which follow its properties. Its owner and conversation seq are
// stored here instead of in their usual fields.
type Dead struct {
	Owner, Seq            string
	Number                string // its sequence number in the queue
	Reason, Description   string
	At                    string // ms
	Deliveries, Rollbacks string // its failed deliveries and its rollbacks
	LastError             string
	Group                 string // lock name; for a transfer dead letter, "queue:" and the name of the queue that rejected it
	Source                string // path of the queue
	History               string // its attempts, in the format of ParseHistory; "" from an earlier version
}

// undeliveredTo prefixes the name of the queue that rejected a transfer dead letter.
const undeliveredTo = "queue:"

// KindBroken is the kind of a dead letter made from a malformed entry. Its body holds the entry's raw fields.
const KindBroken = "M"

// RestOf encodes the Rest part of the header for m, sent with the given id.
func RestOf(m *broker.Outgoing, id string) string {
	typ := m.Type
	if typ == broker.TypeDefault {
		typ = ""
	}
	if len(m.Properties) == 0 && m.StandardProperties.Empty() {
		return Escape(id) + "|" + Escape(typ) + "|"
	}
	return Escape(id) + "|" + Escape(typ) + "|" + Properties(m)
}

// withProperty appends a property, which must be escaped, to the rest of a header.
func withProperty(rest, name, value string) string {
	if strings.HasSuffix(rest, "|") {
		return rest + name + "=" + value
	}
	return rest + "&" + name + "=" + value
}

// Unnamed marks in the rest of a header that its sender gave the message no id, for a queue that detects duplicates: an id followed by a comma is
// neither checked nor remembered (scripts/lazy/gate.lua).
func Unnamed(rest string) string { return strings.Replace(rest, "|", ","+unnamed+"|", 1) }

// MarksUnnamed reports whether a message sent to q needs that mark: q detects duplicates, or copies of the message may meet in a queue that does.
func MarksUnnamed(q *broker.QueueSettings) bool {
	return q.DetectDuplicates || q.Topic != nil || q.ForwardTo != ""
}

const unnamed = "-"

// splitID splits an id from the mark that follows it. ok is false if the mark is invalid.
func splitID(s string) (id, again string, ok bool) {
	id, again, marked := strings.Cut(s, ",")
	return id, again, !marked || again == unnamed || returned(again)
}

// ParseRest parses the Rest part of a header that is stored on its own; ok is false if it is malformed.
func ParseRest(s string) (r Rest, ok bool) {
	f := strings.SplitN(s, "|", 4)
	if len(f) < 3 {
		return r, false
	}
	r = Rest{ID: f[0], Type: f[1], Properties: f[2]}
	r.ID, r.Again, ok = splitID(r.ID)
	return r, ok
}

// String writes the rest of a header.
func (r Rest) String() string {
	if r.Again != "" {
		return r.ID + "," + r.Again + "|" + r.Type + "|" + r.Properties
	}
	return r.ID + "|" + r.Type + "|" + r.Properties
}

// String writes a header.
func (h Header) String() string {
	s := h.Owner + "|" + h.Size + "|" + h.Seq + "|" + h.Expires + "|" + h.Enqueued + "|" + h.Kind + "|" + h.Rest.String()
	if d := h.Dead; d != nil {
		s += "|" + strings.Join([]string{
			d.Owner, d.Seq, d.Number, d.Reason, d.Description, d.At, d.Deliveries, d.Rollbacks, d.LastError, d.Group, d.Source,
		}, "|")
		if d.History != "" {
			s += "|" + d.History
		}
	}
	return s
}

// ParseHeader parses a header; ok is false if it is not a Parley header.
func ParseHeader(s string) (h Header, ok bool) {
	var f [9]string
	for i := range 8 {
		j := strings.IndexByte(s, '|')
		if j < 0 {
			return h, false
		}
		f[i], s = s[:j], s[j+1:]
	}
	rest := ""
	f[8], rest, _ = strings.Cut(s, "|")
	id, again, known := splitID(f[6])
	h = Header{f[0], f[1], f[2], f[3], f[4], f[5], Rest{id, again, f[7], f[8]}, nil}
	if !known {
		return h, false
	}
	if rest != "" {
		if h.Dead = parseDead(rest); h.Dead == nil {
			return h, false
		}
	}
	return h, len(h.Kind) == 1 && (h.Dead != nil || h.sound())
}

// returned reports whether the mark after a message id comes from a resubmit.
func returned(mark string) bool {
	number, times, more := strings.Cut(mark, ",")
	return digits(number) && (!more || digits(times))
}

// escapeFullQueue mends a dead letter of release 0.5 or older, which left the name of a full queue unescaped in the description.
func escapeFullQueue(dead string) string {
	const before = "|" + model.ReasonForwardQuota + "|the queue "
	head, description, found := strings.Cut(dead, before)
	end := strings.Index(description, " is full: ")
	if !found || end < 0 {
		return dead
	}
	return head + before + strings.ReplaceAll(description[:end], "|", "%7C") + description[end:]
}

func parseDead(s string) *Dead {
	var f [12]string
	if copy(f[:], strings.Split(escapeFullQueue(s), "|")) < 11 {
		return nil
	}
	return &Dead{f[0], f[1], f[2], f[3], f[4], f[5], f[6], f[7], f[8], f[9], f[10], f[11]}
}

// sound reports whether every field of a live message's header is well-formed.
func (h *Header) sound() bool {
	dialog := IsHandle(h.Owner)
	if h.Owner != "" && !dialog && !(strings.HasPrefix(h.Owner, sessionGroup) && len(h.Owner) > 2 && wellEscaped(h.Owner)) {
		return false
	}
	switch h.Kind {
	case "S":
	case "D", "E", "T":
		if !dialog {
			return false
		}
	default:
		return false
	}
	sequenced := dialog && (h.Kind == "S" || h.Kind == "D")
	if !digits(h.Enqueued) || h.Expires != "" && !digits(h.Expires) || sequenced && h.Seq == "" || h.Seq != "" && !(dialog && digits(h.Seq)) {
		return false
	}
	return wellEscaped(h.ID) && wellEscaped(h.Type) && wellListed(h.Properties)
}

// Broken reports whether a dead letter was made from a malformed entry. Before KindBroken existed, those were marked by having no time.
func (h *Header) Broken() bool {
	return h.Dead != nil && (h.Kind == KindBroken || h.Enqueued == "" && h.Dead.Reason == model.ReasonMalformedEnvelope)
}
