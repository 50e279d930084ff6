package broker

import (
	"strings"
	"time"
)

// Names of the properties that carry W3C Trace Context and W3C Baggage. Tracing sets them if the sender did not.
const (
	PropertyTraceparent = "traceparent"
	PropertyTracestate  = "tracestate"
	PropertyBaggage     = "baggage"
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

// PropertyTypeSize is the bytes that a property's type adds to the message size.
const PropertyTypeSize = 2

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
				n += PropertyTypeSize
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

// SendOptions changes how one send is stored. With the zero value it is a plain Send.
type SendOptions struct {
	// IdempotencyKey makes the send happen once per queue or topic, whichever client repeats it within IdempotencyWindow. The key covers all
	// messages of the send and is stored atomically with them. Only its hash is stored, so it may have any length.
	IdempotencyKey string
	// IdempotencyWindow counts from the first send. It defaults to model.DefaultIdempotencyWindow and is at most model.MaxIdempotencyWindow.
	IdempotencyWindow time.Duration
	// AnyContent accepts a repeat whose messages differ from those of the first send. Otherwise that is ErrIdempotencyKeyReused.
	// Trace context is never compared.
	AnyContent bool
	// ForgetOnPurge ends the key's window when an operator purges or deletes the send's message, so that a repeat is stored again.
	ForgetOnPurge bool
	// MessageKeys has a further idempotency key for each message, so that one which was sent before, alone or in another batch, is dropped as a
	// duplicate. It needs IdempotencyKey and AnyContent.
	MessageKeys []string
	// StoreWhileOff stores the messages in a queue that is off, where they wait. A queue that is disabled for sends still rejects them.
	// Behind the recovery fence they wait too, and their receipts have the sequence number 0.
	StoreWhileOff bool
	// JobOwner is recorded in the jobs that the send starts and the messages that it schedules, for access checks.
	// A send with an owner debounces only that owner's jobs.
	JobOwner string
	// Signal goes to the job that the send's one message starts, or else to the unfinished job with its id. Both happen, or neither.
	Signal *JobSignal
	// AsSignal makes the send's one message a signal with this name, for the job whose id is its MessageID. It starts no job, but waits
	// for one: for its TTL, or else for model.DefaultSignalWait. Then, or if the job has ended, it becomes a transfer dead letter of the queue.
	AsSignal string
}

// CancelOptions changes how scheduled messages are cancelled.
type CancelOptions struct {
	// Owner, if set, finds only the messages that were sent with this SendOptions.JobOwner.
	Owner string
	// IdempotencyKey makes a repeat within a minute succeed again, from any client.
	IdempotencyKey string
}
