package record

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// DecodeInto fills m, which must be zero, from the header and body of the entry at ref, except for the validation letter, which only the
// directory knows. Messages are large, so a turn decodes them in place. For a malformed entry it returns false, and m has only its reference,
// number and body. It also rejects a body that cannot be decompressed, except that of a dead letter, which has nowhere else to go.
func DecodeInto(m *broker.Message, ref, head string, body []byte) bool {
	stored, ok := DecodeStored(m, ref, head, body)
	return ok && (stored.Restore(m) || m.Dead != nil)
}

// DecodeStored is DecodeInto without decompression: m gets the stored bytes as its body.
func DecodeStored(m *broker.Message, ref, head string, body []byte) (stored Body, ok bool) {
	m.Body = body
	mark, ok := decodeHeader(m, ref, head, len(body))
	return Body{body, mark}, ok
}

// decodeHeader fills in m from the header of a body that is stored in size bytes, and returns the value of compressedMark.
func decodeHeader(m *broker.Message, ref, head string, size int) (mark string, ok bool) {
	m.Ref, m.SequenceNumber = ref, SeqOf(ref)
	h, ok := ParseHeader(head)
	if n, err := strconv.Atoi(h.Size); !ok || err != nil || n != size {
		return "", false
	}
	m.MessageID, m.Kind, m.Type = Unescape(h.ID), broker.Kind(h.Kind[0]), cmp.Or(Unescape(h.Type), broker.TypeDefault)
	m.MessageSeq, m.Priority, m.EnqueuedAt, m.ExpiresAt = -1, 5, Time(h.Enqueued), Time(h.Expires)
	mark = decodeProperties(m, h.Properties)
	if h.Again != "" && h.Again != unnamed {
		resubmitted(m, h.Again)
	}
	owner, seq := h.Owner, h.Seq
	if h.Dead != nil {
		owner, seq = h.Dead.Owner, h.Dead.Seq
		h.decodeDead(m)
	}
	if s, ok := strings.CutPrefix(owner, sessionGroup); ok {
		m.SessionID = Unescape(s)
		m.Group = ""
	} else {
		m.Conversation = owner
	}
	if seq != "" {
		m.MessageSeq, _ = strconv.ParseInt(seq, 10, 64)
	}
	if h.ID == "" && m.Conversation != "" {
		m.MessageID = m.Conversation + "/" + strconv.FormatInt(m.SequenceNumber, 10)
	}
	return mark, true
}

// Expire shortens m's expiry to the queue's default time to live, if that ends sooner.
func Expire(m *broker.Message, queue time.Duration) {
	if queue == 0 {
		return
	}
	isDeadLetter := m.Dead != nil || m.Properties[model.PropertyDeadLetterSource] != ""
	if m.Conversation == "" && !isDeadLetter && !m.EnqueuedAt.IsZero() {
		m.ExpiresAt = model.Expiry(m.EnqueuedAt, m.ExpiresAt, queue)
	}
}

// resubmitted records m's former number as a dead letter, and its resubmit count. The matching properties are only for users and handlers: the broker
// ignores them, since senders used to be able to write them.
func resubmitted(m *broker.Message, mark string) {
	number, times, more := strings.Cut(mark, ",")
	if !more {
		times = "1"
	}
	m.Resubmitted, m.ResubmitCount = Int(number), int(Int(times))
	if m.Properties == nil {
		m.Properties = map[string]string{}
	}
	m.Properties[model.PropertyResubmitted], m.Properties[model.PropertyResubmitCount] = number, times
}

// decodeDead fills in the extra fields of a dead letter.
func (h *Header) decodeDead(m *broker.Message) {
	d := h.Dead
	m.SequenceNumber, _ = strconv.ParseInt(d.Number, 10, 64)
	m.Status, m.ExpiresAt = broker.StatusDead, time.Time{} // a dead letter's expiry field holds its time to live instead
	m.DeliveryCount, _ = strconv.Atoi(d.Deliveries)
	m.PoisonCount, _ = strconv.Atoi(d.Rollbacks)
	m.Group = strings.TrimPrefix(Unescape(d.Group), dialogGroup)
	m.Dead = &broker.DeadLetter{
		Reason: Unescape(d.Reason), Description: Unescape(d.Description), At: Time(d.At), LastError: Unescape(d.LastError), Source: Unescape(d.Source),
		Attempts: ParseHistory(d.History), TTL: time.Duration(Int(strings.TrimPrefix(h.Expires, "+"))) * time.Millisecond,
	}
	if target, undelivered := strings.CutPrefix(d.Group, undeliveredTo); undelivered {
		m.Group, m.Dead.Target = "", Unescape(target)
	}
	if h.Broken() {
		m.Kind = broker.KindApp
		m.Dead.Raw, _ = rawFields(m.Body)
	}
}

// DecodeHead decodes a header without its body.
func DecodeHead(ref, head string) (m broker.Message, ok bool) {
	stored := max(0, bodySize(head))
	mark, ok := decodeHeader(&m, ref, head, stored)
	m.Omitted = originalSize(mark, stored)
	return m, ok
}

// bodySize is how long a header says that its body is, or -1.
func bodySize(head string) int {
	_, rest, _ := strings.Cut(head, "|")
	n, _, _ := strings.Cut(rest, "|")
	l, err := strconv.Atoi(n)
	if err != nil {
		return -1
	}
	return l
}

// IsPlain reports whether a header is that of a plain message whose body has that size. It looks at nothing else.
func IsPlain(head string, size int) bool {
	return strings.HasPrefix(head, "|") && bodySize(head) == size
}

// DecodeScheduled decodes a scheduled message from its value in schm: owner, time to live, rest of the header and body, one per line. Like
// DecodeStored, it does not decompress. ok is false if v is malformed.
func DecodeScheduled(number, v string, due time.Time) (m broker.Message, stored Body, ok bool) {
	f := strings.SplitN(v, "\n", 4)
	if len(f) != 4 {
		return m, stored, false
	}
	head := Header{Owner: f[0], Size: strconv.Itoa(len(f[3])), Enqueued: "0", Kind: "S"}
	head.Rest, _ = ParseRest(f[2])
	stored, _ = DecodeStored(&m, number, head.String(), []byte(f[3]))
	m.Status, m.EnqueuedAt, m.ScheduledAt = broker.StatusScheduled, time.Time{}, due
	if ttl := Int(f[1]); ttl > 0 {
		m.ExpiresAt = due.Add(time.Duration(ttl) * time.Millisecond)
	}
	return m, stored, true
}

// rawFields reads the netstrings in which a dead letter keeps the fields of a malformed entry. ok is false if body has another
// format.
func rawFields(body []byte) (fields [][]byte, ok bool) {
	for len(body) > 0 {
		digits, _, found := strings.Cut(string(body[:min(len(body), 20)]), ":")
		n, err := strconv.Atoi(digits)
		if !found || err != nil || n < 0 {
			return nil, false
		}
		body = body[len(digits)+1:]
		if len(body) <= n || body[n] != ',' {
			return nil, false
		}
		fields = append(fields, body[:n:n])
		body = body[n+1:]
	}
	return fields, true
}
