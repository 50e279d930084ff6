package model

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"parley/broker"
)

// Limits of properties, in bytes of names and values (SE-4).
const (
	MaxPropertySize = 32 << 10 // one property
	MaxHeaderSize   = 64 << 10 // all of the sender's own
	MaxProperties   = 1000     // the sender's own properties per message (a count, not bytes)
	MaxTraceContext = 512      // each of traceparent and tracestate: the size that W3C requires to be propagated
	MaxBaggage      = 8 << 10  // baggage, for the same reason
)

// PropertyResubmitted exposes Message.Resubmitted, a message's former sequence number as a dead letter, to users and handlers. The
// broker itself uses only the field.
const PropertyResubmitted = "parley.resubmitted"

// PropertyResubmitCount exposes Message.ResubmitCount to users and handlers.
const PropertyResubmitCount = "parley.resubmit_count"

// PropertyPlanned is the planned time, in ms, of a schedule's run or of a cron timer.
const PropertyPlanned = "parley.planned"

// PropertyMissed is the number of a cron timer's firings that no message stands for. It is absent if there were none.
const PropertyMissed = "parley.missed"

// NoteDuplicate is the reason of an unattempted event that stands for no dead letter, but for a message that duplicate detection has dropped.
const NoteDuplicate = "parley.duplicate"

// NoteUnrouted is NoteDuplicate for a message that no subscription of a topic selected.
const NoteUnrouted = "parley.unrouted"

// PropertyCall marks the request of a call; see Outgoing.IsCall.
const PropertyCall = "parley.call"

// Names of the properties of a message that was forwarded (forward_to of a queue).
const (
	PropertyHops           = "parley.hops"                     // times forwarded, at most MaxHops
	PropertyEnqueuedNumber = "parley.enqueued_sequence_number" // its sequence number in the first queue
)

// maxTraceProperty returns the size limit, in bytes, of the named trace context property.
func maxTraceProperty(name string) int {
	if name == broker.PropertyBaggage {
		return MaxBaggage
	}
	return MaxTraceContext
}

// SystemType reports whether the message type of that name belongs to the system: Service Broker's, in either spelling, and Parley's.
// Handlers trust these types to report what the system did, so applications may not send them (CT-9).
func SystemType(name string) bool {
	if strings.HasPrefix(name, "parley/") {
		return true
	}
	if rest, found := strings.CutPrefix(name, "https://"); found {
		name = "http://" + rest
	}
	return name == broker.TypeError || name == broker.TypeEndDialog || name == broker.TypeDialogTimer
}

// CheckOutgoing validates m for a queue with the given size limit. It returns nil, ErrReservedProperty, ErrPropertySize, ErrPropertyValue,
// ErrTraceContextSize, ErrHeaderSize, ErrPropertyCount, ErrMessageSize, ErrName or ErrInvalid.
func CheckOutgoing(m *broker.Outgoing, limit int) error {
	own, err := checkProperties(m)
	if err != nil {
		return err
	}
	if n := len(m.Body) + own; n > limit {
		return broker.ErrMessageSize.With("body and properties have %d bytes, and the queue takes %d: send less, or raise its max_message_size", n, limit)
	}
	for _, n := range [...]struct{ what, id string }{{"message id", m.MessageID}, {"session id", m.SessionID}} {
		if n.id == "" {
			continue
		}
		if err := CheckID(n.what, n.id, MaxIDChars); err != nil {
			return err
		}
	}
	if m.Type != "" {
		if err := CheckTypeName("message type", m.Type); err != nil {
			return err
		}
	}
	if m.TTL < 0 || m.Delay < 0 {
		return broker.ErrInvalid.With("a time to live or delay below 0")
	}
	if m.Delay > 0 && !m.At.IsZero() {
		return broker.ErrInvalid.With("both a delay and an enqueue time")
	}
	return nil
}

// headers sums a message's property sizes to enforce the per-property and total limits.
type headers struct {
	own, count  int
	largest     string // name of the largest property
	largestSize int
}

// add counts a property of n bytes.
func (h *headers) add(name string, n int) error {
	if n > MaxPropertySize {
		return broker.ErrPropertySize.With("%.100q has %d bytes of name and value, the limit is %d; put it into the body", name, n, MaxPropertySize)
	}
	if n > h.largestSize || n == h.largestSize && name < h.largest {
		h.largest, h.largestSize = name, n
	}
	h.own += n
	return nil
}

// checkProperties validates m's properties and returns their total size, which is Outgoing.Size minus the body.
func checkProperties(m *broker.Outgoing) (own int, err error) {
	said := !m.StandardProperties.Empty()
	if len(m.Properties) == 0 && len(m.PropertyTypes) == 0 && !said {
		return 0, nil
	}
	h := headers{}
	if err := h.addOwn(m); err != nil {
		return 0, err
	}
	if said {
		if err := h.addStandard(&m.StandardProperties); err != nil {
			return 0, err
		}
	}
	if h.count > MaxProperties {
		return 0, broker.ErrPropertyCount.With("%d properties, the limit is %d; put them into the body", h.count, MaxProperties)
	}
	if h.own > MaxHeaderSize {
		return 0, broker.ErrHeaderSize.With("%d bytes of names and values, the limit is %d; put them into the body, first %.100q with %d", h.own, MaxHeaderSize, h.largest, h.largestSize)
	}
	return h.own, nil
}

// addOwn checks and counts the properties that the sender named.
func (h *headers) addOwn(m *broker.Outgoing) error {
	for name := range m.PropertyTypes {
		if _, ok := m.Properties[name]; !ok {
			return broker.ErrPropertyValue.With("%.100q has a type and no value", name)
		}
	}
	for name, value := range m.Properties {
		if err := checkPropertyName(name); err != nil {
			return err
		}
		n, t := len(name)+len(value), m.PropertyTypes[name]
		if t != broker.PropertyText {
			n += broker.PropertyTypeSize
		}
		if broker.TraceProperty(name) {
			if most := maxTraceProperty(name); len(value) > most {
				return broker.ErrTraceContextSize.With("%s has %d bytes, the limit is %d", name, len(value), most)
			}
			if t != broker.PropertyText {
				return broker.ErrPropertyValue.With("%s is a text, and has the type %v", name, t)
			}
			continue
		}
		if err := h.add(name, n); err != nil {
			return err
		}
		if t != broker.PropertyText && !t.ProperValue(value) {
			return improper(name, value, t)
		}
		h.count++
	}
	return nil
}

// addStandard checks and counts the standard properties.
func (h *headers) addStandard(p *broker.StandardProperties) error {
	for _, name := range broker.StandardNames {
		v := *p.Standard(name)
		if v == "" {
			continue
		}
		if !utf8.ValidString(v) {
			return broker.ErrPropertyValue.With("%s is %.100q, which is not UTF-8", name, v)
		}
		if name == "PartitionKey" || name == "ReplyToSessionId" {
			if err := CheckID(name, v, MaxIDChars); err != nil {
				return err
			}
		}
		if err := h.add(name, 1+len(name)+len(v)); err != nil {
			return err
		}
	}
	return nil
}

// improper returns the error for a value that is not in the canonical form of its type.
func improper(name, text string, t broker.PropertyType) error {
	v, err := t.Value(text)
	if err == nil {
		if text, _, err = broker.PropertyOf(v); err == nil {
			err = broker.ErrPropertyValue.With("write the %v as %s", t, text)
		}
	}
	return fmt.Errorf("the property %.100q: %w", name, err)
}

// CheckPlainType rejects system message types in a send to a queue or by a schedule. On a conversation, the contract rejects them
// (CT-9).
func CheckPlainType(name string) error {
	if SystemType(name) {
		return broker.ErrName.With("the message type %q belongs to the system", name)
	}
	return nil
}

// Bounds of idempotency keys.
const (
	DefaultIdempotencyWindow = 24 * time.Hour
	MaxIdempotencyWindow     = 7 * 24 * time.Hour
)

// SendResult is the result of a send with options.
type SendResult struct {
	Receipts []Receipt
	Replayed bool // the idempotency key was known: nothing was stored, and Receipts are those of the first send
}

// OptionSender is a Sender that takes options.
type OptionSender interface {
	// SendWith is Send with options. After ErrUnknownStored, repeating the call with the same idempotency key is safe from any client.
	SendWith(ctx context.Context, queue string, opt broker.SendOptions, msgs ...broker.Outgoing) (SendResult, error)
}

const (
	// longTraceEntry is the length above which W3C Trace Context has entries of tracestate removed first.
	longTraceEntry = 128
	// maxTraceListRead bounds the memory that truncating a huge list takes.
	maxTraceListRead = 96 << 10
)

// TruncateTraceContext removes entries from the tracestate and baggage of m until they are within MaxTraceContext and MaxBaggage.
func TruncateTraceContext(m *broker.Outgoing) {
	truncateList(m, broker.PropertyTracestate, MaxTraceContext, longTraceEntry)
	truncateList(m, broker.PropertyBaggage, MaxBaggage, MaxBaggage)
}

// truncateList removes whole entries from a comma-separated property until it fits limit: first those longer than long, and then the last.
func truncateList(m *broker.Outgoing, name string, limit, long int) {
	if len(m.Properties[name]) <= limit {
		return
	}
	var entries []string
	size := -1
	for entry := range strings.SplitSeq(m.Properties[name], ",") {
		if entry = strings.TrimSpace(entry); entry != "" && size <= maxTraceListRead {
			entries, size = append(entries, entry), size+len(entry)+1
		}
	}
	for _, longerThan := range []int{long, 0} {
		for i, entry := range slices.Backward(entries) {
			if size > limit && len(entry) > longerThan {
				entries[i], size = "", size-len(entry)-1
			}
		}
	}
	if m.Properties[name] = strings.Join(slices.DeleteFunc(entries, func(entry string) bool { return entry == "" }), ","); size <= 0 {
		delete(m.Properties, name)
	}
}
