package broker

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// Names of the properties that carry W3C Trace Context and W3C Baggage. Tracing sets them if the sender did not.
const (
	PropertyTraceparent = "traceparent"
	PropertyTracestate  = "tracestate"
	PropertyBaggage     = "baggage"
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

// SystemProperty reports whether the properties of that name belong to the system: no sender may write them.
func SystemProperty(name string) bool {
	return strings.HasPrefix(name, "parley.") || strings.HasPrefix(name, "$")
}

// TraceProperty reports whether the named property carries trace context. Such properties do not count towards the sender's property limits, and
// subscription rules do not see them.
func TraceProperty(name string) bool {
	return name == PropertyTraceparent || name == PropertyTracestate || name == PropertyBaggage
}

// maxTraceProperty returns the size limit, in bytes, of the named trace context property.
func maxTraceProperty(name string) int {
	if name == PropertyBaggage {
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
	return name == TypeError || name == TypeEndDialog || name == TypeDialogTimer
}

// typeSize is the bytes that a property's type adds to the message size.
const typeSize = 2

// Size returns what the size limit counts, in bytes: the body, the sender's own properties, and the standard ones with their names.
func (m *Outgoing) Size() int {
	return len(m.Body) + ownSize(m.Properties, m.PropertyTypes) + m.StandardProperties.size()
}

// Size returns the bytes that m adds to its queue's size counter, computed as in Outgoing.Size.
func (m *Message) Size() int {
	return len(m.Body) + m.Omitted + ownSize(m.Properties, m.PropertyTypes) + m.StandardProperties.size()
}

// ownSize returns the size of the names and values of the sender's own properties, with their types. Trace context is not counted, so a
// message at the limit can still be traced. The script library states the same rule; a test compares the two.
func ownSize(props map[string]string, types map[string]PropertyType) int {
	n := 0
	for k, v := range props {
		if !TraceProperty(k) && !SystemProperty(k) {
			n += len(k) + len(v)
			if types[k] != PropertyText {
				n += typeSize
			}
		}
	}
	return n
}

func (p *StandardProperties) size() int {
	if p.Empty() {
		return 0
	}
	n := 0
	for _, name := range StandardNames {
		if v := *p.Standard(name); v != "" {
			n += 1 + len(name) + len(v)
		}
	}
	return n
}

// CheckOutgoing validates m for a queue with the given size limit. It returns nil, ErrReservedProperty, ErrPropertySize, ErrPropertyValue,
// ErrTraceContextSize, ErrHeaderSize, ErrPropertyCount, ErrMessageSize, ErrName or ErrInvalid.
func CheckOutgoing(m *Outgoing, limit int) error {
	own, err := checkProperties(m)
	if err != nil {
		return err
	}
	if n := len(m.Body) + own; n > limit {
		return ErrMessageSize.With("body and properties have %d bytes, and the queue takes %d: send less, or raise its max_message_size", n, limit)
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
		return ErrInvalid.With("a time to live or delay below 0")
	}
	if m.Delay > 0 && !m.At.IsZero() {
		return ErrInvalid.With("both a delay and an enqueue time")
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
		return ErrPropertySize.With("%.100q has %d bytes of name and value, the limit is %d; put it into the body", name, n, MaxPropertySize)
	}
	if n > h.largestSize || n == h.largestSize && name < h.largest {
		h.largest, h.largestSize = name, n
	}
	h.own += n
	return nil
}

// checkProperties validates m's properties and returns their total size, which is Outgoing.Size minus the body.
func checkProperties(m *Outgoing) (own int, err error) {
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
		return 0, ErrPropertyCount.With("%d properties, the limit is %d; put them into the body", h.count, MaxProperties)
	}
	if h.own > MaxHeaderSize {
		return 0, ErrHeaderSize.With("%d bytes of names and values, the limit is %d; put them into the body, first %.100q with %d", h.own, MaxHeaderSize, h.largest, h.largestSize)
	}
	return h.own, nil
}

// addOwn checks and counts the properties that the sender named.
func (h *headers) addOwn(m *Outgoing) error {
	for name := range m.PropertyTypes {
		if _, ok := m.Properties[name]; !ok {
			return ErrPropertyValue.With("%.100q has a type and no value", name)
		}
	}
	for name, value := range m.Properties {
		if err := checkPropertyName(name); err != nil {
			return err
		}
		n, t := len(name)+len(value), m.PropertyTypes[name]
		if t != PropertyText {
			n += typeSize
		}
		if TraceProperty(name) {
			if most := maxTraceProperty(name); len(value) > most {
				return ErrTraceContextSize.With("%s has %d bytes, the limit is %d", name, len(value), most)
			}
			if t != PropertyText {
				return ErrPropertyValue.With("%s is a text, and has the type %v", name, t)
			}
			continue
		}
		if err := h.add(name, n); err != nil {
			return err
		}
		if t != PropertyText && !t.ProperValue(value) {
			return improper(name, value, t)
		}
		h.count++
	}
	return nil
}

// addStandard checks and counts the standard properties.
func (h *headers) addStandard(p *StandardProperties) error {
	for _, name := range StandardNames {
		v := *p.Standard(name)
		if v == "" {
			continue
		}
		if !utf8.ValidString(v) {
			return ErrPropertyValue.With("%s is %.100q, which is not UTF-8", name, v)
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
func improper(name, text string, t PropertyType) error {
	v, err := t.Value(text)
	if err == nil {
		if text, _, err = PropertyOf(v); err == nil {
			err = ErrPropertyValue.With("write the %v as %s", t, text)
		}
	}
	return fmt.Errorf("the property %.100q: %w", name, err)
}

// CheckPlainType rejects system message types in a send to a queue or by a schedule. On a conversation, the contract rejects them
// (CT-9).
func CheckPlainType(name string) error {
	if SystemType(name) {
		return ErrName.With("the message type %q belongs to the system", name)
	}
	return nil
}
