package native

import (
	"bytes"
	"errors"
	"log/slog"
	"maps"
	"strings"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/sbxml"
)

// Outgoing is a message to send. A handler delays one with Delay; At is not supported.
type Outgoing = broker.Outgoing

// Message is a delivered message and its transaction. Its methods stage effects, which are committed only if the handler returns nil. They are safe for
// concurrent use, and return ErrAttemptDone after the handler has returned.
type Message struct {
	// The message as stored: Body, Properties, Type, MessageID, SessionID, Kind, DeliveryCount and so on. Treat it as read-only.
	broker.Message
	Queue   string // the queue that it was received from
	Attempt int    // 1 for the first delivery; postponed attempts count too

	attempt *attempt
	index   int // in the unit
}

// UID identifies the message across retries, forwarding and resubmits.
func (m *Message) UID() string { return m.Message.UID(m.Queue) }

// Key returns an idempotency key, formatted as a UUID, for one side effect outside Parley. It is the same in every attempt, also after forwarding or a
// resubmit. Give each side effect its own label, such as "charge" and "receipt".
func (m *Message) Key(label string) string {
	return model.IdempotencyKey(m.attempt.namespace, m.UID(), label)
}

// Failure returns the code and description of an Error message, one whose Kind is broker.KindError.
func (m *Message) Failure() (code int, description string, err error) { return sbxml.Parse(m.Body) }

// Traceparent returns the W3C context of the attempt's span, or "" when tracing is off. Sends carry it automatically.
func (m *Message) Traceparent() string { return m.attempt.traceparent }

// Logger returns the host's logger with the attributes that a plugin's log lines have.
func (m *Message) Logger() *slog.Logger {
	attrs := []any{"plugin", m.attempt.opts.Name, "queue", m.Queue, "attempt", m.Attempt, "message_id", m.MessageID}
	if parts := strings.Split(m.Traceparent(), "-"); len(parts) == 4 {
		attrs = append(attrs, "trace_id", parts[1], "span_id", parts[2])
	}
	return m.attempt.opts.Log.With(attrs...)
}

// Send stages a message to a queue or topic. It copies out, so the caller may reuse its buffers.
func (m *Message) Send(queue string, out Outgoing) error {
	if !out.At.IsZero() {
		return broker.ErrInvalid.With("a handler cannot schedule a message with At: use Delay")
	}
	return m.attempt.stage(&model.Effect{Kind: model.EffectSendTo, Queue: queue, Message: clone(out)})
}

func clone(out Outgoing) Outgoing {
	out.Body, out.Properties, out.PropertyTypes = bytes.Clone(out.Body), maps.Clone(out.Properties), maps.Clone(out.PropertyTypes)
	return out
}

// Reply stages a message on the conversation of m.
func (m *Message) Reply(out Outgoing) error { return m.Conversation().Send(out) }

// DeadLetter has the commit move m to the dead-letter queue. Unlike returning the error of [DeadLetter], it keeps the staged effects.
func (m *Message) DeadLetter(reason, description string) error {
	return m.attempt.stage(&model.Effect{Kind: model.EffectDeadLetter, Index: m.index, Reason: truncate(reason), Text: truncate(description)})
}

// Retry has the commit fail m alone, with cause as its last error; that may be nil. The other messages of the batch are consumed, and all staged
// effects and SQL commit. m counts a failed delivery, and returns alone after the queue's backoff, or after the pause of a cause from [RetryAfter].
// In a session, dialog or job it returns broker.ErrInvalid, since later messages would overtake m.
func (m *Message) Retry(cause error) error {
	if err := model.CheckRetry(&m.Message); err != nil {
		return err
	}
	e := model.Effect{Kind: model.EffectRetry, Index: m.index, After: -1}
	if cause != nil {
		e.Text = truncate(cause.Error())
	}
	if retry, ok := errors.AsType[*retryAfter](cause); ok {
		e.After = retry.pause
	}
	return m.attempt.stage(&e)
}

// Defer stages deferring m, after which it can be received only by its sequence number. A dialog message cannot be deferred. The last call of Defer, Retry or
// DeadLetter wins.
func (m *Message) Defer() error {
	return m.attempt.stage(&model.Effect{Kind: model.EffectDefer, Index: m.index})
}

// EndConversation ends a conversation of another queue with an error after the commit, at least once. code must be positive.
func (m *Message) EndConversation(queue, conversation string, code int, text string) error {
	if err := checkErrorCode(code); err != nil {
		return err
	}
	return m.attempt.stage(&model.Effect{Kind: model.EffectCommandEnd, Queue: queue, Conversation: conversation, Code: code, Text: text})
}

// Enable turns another queue ON after the commit, if its epoch is still that of the queue_disabled event.
func (m *Message) Enable(queue string, epoch int64) error {
	return m.attempt.stage(&model.Effect{Kind: model.EffectCommandEnable, Queue: queue, Epoch: epoch})
}
