package tracing

import (
	"cmp"

	"go.opentelemetry.io/otel/attribute"

	"parley/internal/model"
)

// peer is where a message goes. Span names use the destination only, because each conversation has a handle of its own.
type peer struct {
	destination  string // a queue, a topic, or the far service of a conversation; "" if that is unknown
	conversation string // its handle; "" for a plain message
	group        string // of the conversation; "" if that is unknown
}

// peerOf returns the peer of e, one of the effects of an attempt at u. The far service is known for conversations that the unit is on or that
// the attempt begins.
func peerOf(e *model.Effect, u *model.Unit, effects []model.Effect) peer {
	if e.Queue != "" {
		return peer{destination: e.Queue}
	}
	if e.To != "" { // on a workflow's dialog
		return peer{destination: e.To, conversation: e.Conversation}
	}
	if u != nil {
		for i := range u.Messages {
			if m := &u.Messages[i]; m.Conversation == e.Conversation {
				return peer{m.FarService, e.Conversation, m.Group}
			}
		}
	}
	for i := range effects {
		if begin := &effects[i]; begin.Kind == model.EffectBegin && begin.Conversation == e.Conversation {
			return peer{begin.To, e.Conversation, begin.Group}
		}
	}
	return peer{conversation: e.Conversation}
}

// address is what a step records: the handle, or else the queue.
func (p peer) address() string { return cmp.Or(p.conversation, p.destination) }

// service is the far service of a conversation, or "".
func (p peer) service() string {
	if p.conversation == "" {
		return ""
	}
	return p.destination
}

func (p peer) spanName(operation string) string {
	if p.destination == "" {
		return operation
	}
	return operation + " " + p.destination
}

// attributes are those of a PRODUCER span. messageID may be "".
func (p peer) attributes(operationType, operation, messageID string) []attribute.KeyValue {
	return append(present(system, attr.OperationType.String(operationType), attr.OperationName.String(operation),
		attr.Destination.String(clean(p.destination)), attr.MessageID.String(clean(messageID))), conversationAttributes(p.conversation, p.group)...)
}

// conversationAttributes name a conversation by the id that its sides share, and by the handle of this side. A workflow knows only the id.
// A group that is only named after the conversation is left out.
func conversationAttributes(handle, group string) []attribute.KeyValue {
	if group == handle {
		group = ""
	}
	id := model.ConversationID(handle)
	if id == handle {
		handle = ""
	}
	return present(attr.Conversation.String(clean(id)), attr.ConversationHandle.String(clean(handle)), attr.ConversationGroup.String(clean(group)))
}
