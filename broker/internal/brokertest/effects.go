package brokertest

import (
	"time"

	"parley/broker"
	"parley/internal/model"
)

// message is an Outgoing whose message id and body are both id.
func message(id string) broker.Outgoing {
	return broker.Outgoing{MessageID: id, Body: []byte(id)}
}

// arm is the effect that arms the timer of handle.
func arm(handle string, after time.Duration) model.Effect {
	return model.Effect{Kind: model.EffectTimer, Conversation: handle, After: after}
}

// sendTo is the effect that sends a plain message named id to queue.
func sendTo(queue, id string) model.Effect {
	return model.Effect{Kind: model.EffectSendTo, Queue: queue, Message: message(id)}
}

// typed is a message of that type.
func typed(typ, body string) broker.Outgoing { return broker.Outgoing{Type: typ, Body: []byte(body)} }

// reply is the effect that sends a message named id on the conversation of u.
func reply(u *model.Unit, id string) model.Effect {
	return model.Effect{Kind: model.EffectSend, Conversation: u.Messages[0].Conversation, Message: message(id)}
}

// with is m with one more property.
func with(m broker.Outgoing, name, value string) broker.Outgoing {
	props := map[string]string{name: value}
	for k, v := range m.Properties {
		props[k] = v
	}
	m.Properties = props
	return m
}

// bury is the effect that dead-letters message i of the unit.
func bury(i int, reason string) model.Effect {
	return model.Effect{Kind: model.EffectDeadLetter, Index: i, Reason: reason, Text: "because of " + reason}
}

// sendOut is the effect that sends id to sinkQueue.
func sendOut(id string) model.Effect {
	return model.Effect{Kind: model.EffectSendTo, Queue: sinkQueue, Message: message(id)}
}
