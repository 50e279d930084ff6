package sdk

import (
	"encoding/binary"
	"errors"
	"time"

	"parley/sdk/abi"
)

// Message is one message of a unit, or one that Peek or Retained found. Each method calls the host; nothing is cached.
type Message struct {
	unit  *Unit
	index uint32
}

// Kind distinguishes application messages from system messages.
type Kind string

// The kinds.
const (
	Application Kind = "S" // an application message
	EndDialog   Kind = "D" // the far side ended the conversation
	ErrorKind   Kind = "E" // the far side ended with an error, or the broker found one; see Message.Failure
	DialogTimer Kind = "T" // the conversation's timer fired
)

// Message has one method per attribute, which is more than other Parley types have. Grouping them would break plugins, and promoting
// them from embedded types would hide them from go doc.

func (m Message) field(n uint32) string {
	s, _ := m.unit.text(func(h host, buf []byte) int32 { return h.messageField(m.index, n, buf) })
	return s
}

func (m Message) number(n uint32) int64 {
	var out [8]byte
	m.unit.call(func(h host) int32 { return h.messageNumber(m.index, n, &out) })
	return int64(binary.LittleEndian.Uint64(out[:]))
}

// ID is the message id.
func (m Message) ID() string { return m.field(abi.FieldMessageID) }

// Session is the session id; "" without one.
func (m Message) Session() string { return m.field(abi.FieldSessionID) }

// Type is the name of the message type.
func (m Message) Type() string { return m.field(abi.FieldType) }

// Group is the conversation group; "" for a plain message, also for one with a session, which Session names.
func (m Message) Group() string { return m.field(abi.FieldGroup) }

// Service is the service the message is to; "" for a plain message.
func (m Message) Service() string { return m.field(abi.FieldService) }

// FarService is the service at the other end; "" for a plain message.
func (m Message) FarService() string { return m.field(abi.FieldFarService) }

// Contract is the contract of the conversation; "" for a plain message.
func (m Message) Contract() string { return m.field(abi.FieldContract) }

// Validation is how the body was validated: "N" not at all, "E" it is empty, "X" well-formed XML.
func (m Message) Validation() string { return m.field(abi.FieldValidation) }

// Status is where the message is: locked when it is one of the unit; else ready, locked, retrying, deferred, scheduled, dead or
// retained.
func (m Message) Status() string { return m.field(abi.FieldStatus) }

// Queue is the queue the message was received from, or is on.
func (m Message) Queue() string { return m.field(abi.FieldQueue) }

// Kind distinguishes application messages from system messages.
func (m Message) Kind() Kind { return Kind(m.field(abi.FieldKind)) }

// Sequence is the message's sequence number in its queue.
func (m Message) Sequence() int64 { return m.number(abi.NumberSequence) }

// MessageSequence is the place in the conversation, from 0; -1 for a plain message.
func (m Message) MessageSequence() int64 { return m.number(abi.NumberMessageSequence) }

// Priority is 1 (low) to 10 (high).
func (m Message) Priority() int { return int(m.number(abi.NumberPriority)) }

// Enqueued is when the broker accepted the message, to the millisecond.
func (m Message) Enqueued() time.Time { return time.UnixMilli(m.number(abi.NumberEnqueued)) }

// Expires is when the message expires; the zero time when never.
func (m Message) Expires() time.Time {
	ms := m.number(abi.NumberExpires)
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}

// Rollbacks is the message's count of consecutive rollbacks, as used by poison message handling.
func (m Message) Rollbacks() int { return int(m.number(abi.NumberRollbacks)) }

// Delivery is the number of this delivery, from 1, as parley receive shows it. For a message from Peek or Retained it is the number of failed
// deliveries.
func (m Message) Delivery() int { return int(m.number(abi.NumberDelivery)) }

// DeliveryCount is the number of failed deliveries so far.
func (m Message) DeliveryCount() int { return int(m.number(abi.NumberDeliveryCount)) }

// Attempt is the number of this attempt at the unit, from 1.
func (m Message) Attempt() int { return int(m.number(abi.NumberAttempt)) }

// Body is the body, byte for byte; empty when there is none. It is valid until the handler returns.
func (m Message) Body() []byte {
	b, _ := m.unit.bytes(func(h host, buf []byte) int32 { return h.messageBody(m.index, buf) })
	return b
}

// Property returns the value of a property, including system properties such as parley.schedule, or "" if it is absent.
func (m Message) Property(name string) string {
	s, _ := m.unit.text(func(h host, buf []byte) int32 { return h.messageProperty(m.index, name, buf) })
	return s
}

// Properties is all of the sender's own properties, which can be sent on as they are; nil when there are none.
func (m Message) Properties() map[string]string {
	list, _ := m.unit.bytes(func(h host, buf []byte) int32 { return h.messageProperties(m.index, buf) })
	if len(list) == 0 {
		return nil
	}
	props := make(map[string]string)
	abi.ParseProperties(list, func(name, value []byte) { props[string(name)] = string(value) })
	return props
}

// Conversation is the conversation the message belongs to, to send on or to end. A plain message has none: its methods
// return abi.ErrUnknownConversation.
func (m Message) Conversation() Conversation {
	return Conversation{m.unit, m.field(abi.FieldConversation)}
}

// Reply sends out on the conversation of m. Only Type, the properties and Body of out are used. If the conversation has ended, it
// returns abi.ErrConversationState; a handler that returns that error dead-letters m as ConversationEnded.
func (m Message) Reply(out Outgoing) error { return m.Conversation().Send(out) }

// DeadLetter stages moving m to the dead-letter queue. The commit does that atomically with consuming the unit's other messages
// and applying its effects. The last call for a message wins. The queue's on_dead_letter decides what happens to the messages
// after m. By contrast, returning the package-level DeadLetter error moves all messages of the unit and drops its effects. reason
// and description are truncated to 4,096 characters.
func (m Message) DeadLetter(reason, description string) error {
	return m.unit.do(func(h host) int32 { return h.messageDeadLetter(m.index, reason, description) })
}

// Retry stages failing m alone, with cause as its last error; that may be nil. The commit consumes the unit's other messages and applies all its
// effects. m counts a failed delivery, and returns alone after the queue's backoff, or after the pause of a cause from RetryAfter. The last call of
// Retry, Defer or DeadLetter for a message wins. In a session, dialog or job it returns abi.ErrInvalid, since later messages would overtake m.
func (m Message) Retry(cause error) error {
	text, pauseMS := "", int64(-1)
	var retry *retryAfter
	if errors.As(cause, &retry) {
		pauseMS = max(retry.pause.Milliseconds(), 0)
	}
	if cause != nil {
		text = cause.Error()
	}
	return m.unit.do(func(h host) int32 { return h.messageRetry(m.index, text, pauseMS) })
}

// Defer stages deferring m. The commit does that atomically with consuming the unit's other messages and applying its effects. Afterwards m can be
// received only by its sequence number (parley receive --seq). The last call of Defer or DeadLetter for a message wins. Deferring a dialog message
// returns abi.ErrInvalid, since later messages would overtake it.
func (m Message) Defer() error {
	return m.unit.do(func(h host) int32 { return h.messageDefer(m.index) })
}
