package native

import (
	"time"

	"parley/broker"
	"parley/internal/model"
)

// Dialog describes a conversation to begin.
type Dialog struct {
	From, To string        // services; From must be on the handler's own queue
	Contract string        // "": DEFAULT
	Group    string        // conversation group to join; "": a new one
	Lifetime time.Duration // 0 or model.Forever: none
}

// Begin stages a new dialog. The handler can send on it at once.
func (m *Message) Begin(d Dialog) (Conversation, error) {
	e := model.Effect{Kind: model.EffectBegin, From: d.From, To: d.To, Contract: d.Contract, Group: d.Group, Lifetime: d.Lifetime}
	if err := m.attempt.stage(&e); err != nil {
		return Conversation{}, err
	}
	return Conversation{m.attempt, e.Conversation}, nil
}

// Conversation is this side of a dialog, for the duration of one attempt.
type Conversation struct {
	attempt *attempt
	handle  string
}

// Conversation returns the conversation of m. For a plain message, its methods return broker.ErrUnknownConversation.
func (m *Message) Conversation() Conversation { return m.ConversationOf(m.Message.Conversation) }

// ConversationOf returns the conversation of a handle that was saved earlier, in state for example.
func (m *Message) ConversationOf(handle string) Conversation { return Conversation{m.attempt, handle} }

// Handle identifies the conversation. It is "" for a plain message.
func (c Conversation) Handle() string { return c.handle }

func (c Conversation) stage(e *model.Effect) error {
	if c.handle == "" {
		return broker.ErrUnknownConversation.With("the message is not part of a dialog: use Message.Send to reach a queue")
	}
	e.Conversation = c.handle
	return c.attempt.stage(e)
}

// Send stages a message on the conversation. Only the type, properties and body of out are used.
func (c Conversation) Send(out Outgoing) error {
	out = Outgoing{Type: out.Type, Body: out.Body, Properties: out.Properties, PropertyTypes: out.PropertyTypes, StandardProperties: out.StandardProperties}
	return c.stage(&model.Effect{Kind: model.EffectSend, Message: clone(out)})
}

// End ends this side of the conversation.
func (c Conversation) End() error { return c.stage(&model.Effect{Kind: model.EffectEnd}) }

// EndWithError ends the conversation and sends the far side an Error message. code must be positive, and text must have 1 to 3,000 characters.
func (c Conversation) EndWithError(code int, text string) error {
	if err := checkErrorCode(code); err != nil {
		return err
	}
	return c.stage(&model.Effect{Kind: model.EffectEnd, Code: code, Text: text})
}

// checkErrorCode rejects 0 too, which the broker would take for an end without an error.
func checkErrorCode(code int) error {
	if code <= 0 {
		return broker.ErrErrorCode.With("the error code must be positive, got %d", code)
	}
	return nil
}

// MoveTo moves the conversation to another conversation group of the same service. The group is created if necessary.
func (c Conversation) MoveTo(group string) error {
	return c.stage(&model.Effect{Kind: model.EffectMove, Group: group})
}

// Timer requests a DialogTimer message after d, replacing any timer of the conversation. 0 cancels the timer.
func (c Conversation) Timer(d time.Duration) error {
	return c.stage(&model.Effect{Kind: model.EffectTimer, After: d})
}

// TimerCron requests a DialogTimer message at every time that a cron spec matches in a time zone ("" is UTC).
func (c Conversation) TimerCron(spec, zone string) error {
	if spec == "" {
		return broker.ErrInvalid.With("the cron spec is empty")
	}
	return c.stage(&model.Effect{Kind: model.EffectTimer, Cron: spec, Zone: zone})
}

// CancelTimer cancels the conversation's timer, if it has one, and withdraws a firing that still waits.
func (c Conversation) CancelTimer() error {
	return c.stage(&model.Effect{Kind: model.EffectCancelTimer})
}
