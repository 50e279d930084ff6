package cases

import (
	"cmp"
	"context"
	"slices"

	"parley/broker"
	"parley/internal/model"
)

// The values of model.RetainedMessage.RetainedStatus.
const (
	retainedReceived = 0
	retainedWaiting  = 1
	retainedSent     = 3
)

// retain keeps the dialog messages that a commit receives and sends.
func (w *world) retain(s *model.Settlement) {
	for i, m := range w.unit.Messages {
		isDeadLetter := slices.ContainsFunc(s.Effects, func(e model.Effect) bool { return e.Kind == model.EffectDeadLetter && e.Index == i })
		if c := w.conversations[m.Conversation]; c != nil && !isDeadLetter {
			c.retained = append(c.retained, model.RetainedMessage{Message: m, RetainedStatus: retainedReceived})
		}
	}
	for i := range s.Effects {
		if e := &s.Effects[i]; e.Kind == model.EffectSend {
			w.retainSent(e.Conversation, &e.Message)
		}
	}
}

func (w *world) retainSent(handle string, out *broker.Outgoing) {
	c := w.conversation(handle)
	m := broker.Message{
		Conversation: handle, Kind: broker.KindApp, Type: cmp.Or(out.Type, broker.TypeDefault), MessageID: out.MessageID, Body: slices.Clone(out.Body),
		Properties: out.Properties, PropertyTypes: out.PropertyTypes, StandardProperties: out.StandardProperties, EnqueuedAt: w.now,
	}
	for i := range c.retained {
		if c.retained[i].RetainedStatus == retainedSent {
			m.MessageSeq++
		}
	}
	c.retained = append(c.retained, model.RetainedMessage{Message: m, RetainedStatus: retainedSent})
}

// Retained implements model.Retainer. A case that lists retained messages may list those of its earlier steps, so it gets no others.
func (w *world) Retained(_ context.Context, handle string) (rows []model.RetainedMessage, err error) {
	if err := w.refused("dialog_retained", handle); err != nil {
		return nil, err
	}
	if c := w.conversations[handle]; c != nil && w.c.Retained == nil {
		rows = slices.Clone(c.retained)
	}
	for i := range w.c.Retained {
		if m := w.c.Retained[i].message(); m.Conversation == "" || m.Conversation == handle {
			m.Conversation = handle
			rows = append(rows, model.RetainedMessage{Message: m, RetainedStatus: w.c.Retained[i].RetainedStatus})
		}
	}
	for _, m := range w.unit.Messages {
		if m.Conversation == handle {
			rows = append(rows, model.RetainedMessage{Message: m, RetainedStatus: retainedWaiting})
		}
	}
	return rows, nil
}
