package guest

import (
	"bytes"
	"fmt"
	"strconv"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/sdk/abi"
)

// stage keeps e for the commit, unless the broker already knows that it would reject it.
func (in *instance) stage(e model.Effect) int64 {
	if !in.handling() {
		return int64(abi.ErrNoUnit)
	}
	limits := &in.plugin.opts.Limits
	size := effectSize(&e)
	in.effectBytes += size
	if len(in.effects) >= limits.Effects {
		panic(errEffectLimit)
	}
	in.checkEffectBytes(in.effectBytes)
	if in.inv.Effects != nil {
		asked := in.beginWait()
		err := in.inv.Effects.CheckEffect(&in.lazy, in.inv.Unit, &e)
		in.endWait(asked)
		if err != nil {
			in.effectBytes -= size
			return in.refuse(err)
		}
	}
	in.effects = append(in.effects, e)
	return 0
}

// stage stages e, unless one of the arguments that it was read from is bad.
func (a *args) stage(e *model.Effect) int64 {
	if a.err != 0 {
		return int64(a.err)
	}
	return a.in.stage(*e)
}

// stageIfGranted is stage for an effect that needs a capability. A bad argument comes before a denial.
func (a *args) stageIfGranted(e *model.Effect, c Capability, name string) int64 {
	if a.err == 0 && a.in.deny(c, name) {
		return int64(abi.ErrDenied)
	}
	return a.stage(e)
}

// restage puts e in the place of effect i, which it replaces.
func (in *instance) restage(i int, e model.Effect) int64 {
	in.effectBytes += effectSize(&e) - effectSize(&in.effects[i])
	in.checkEffectBytes(in.effectBytes)
	in.effects[i] = e
	return 0
}

// checkEffectBytes stops an attempt that needs more than its limit, and keeps the need for the error's advice.
func (in *instance) checkEffectBytes(needed int) {
	if needed > in.plugin.opts.Limits.EffectBytes {
		in.effectBytes = needed
		panic(errEffectLimit)
	}
}

// effectSize is how many bytes e counts against the limit of staged bytes.
func effectSize(e *model.Effect) int {
	return e.Message.Size() + len(e.Key) + len(e.Value) + len(e.Text) + len(e.Cron) + len(e.Reason)
}

// refuse converts a broker error to an ABI code. If the broker did not answer, it stops the guest instead, which must neither turn
// that into its own failure nor commit without the effect.
func (in *instance) refuse(err error) int64 {
	if stop := in.check(); stop != nil {
		panic(stop)
	}
	if model.Unanswered(err) {
		in.unanswered = in.secrets.hide(err.Error(), false, false)
		panic(errNoAnswer)
	}
	in.said = in.secrets.hide(err.Error(), false, false) // it may quote the guest's input
	return int64(errnoOf(err))
}

// outgoing reads what a send of either kind has in common: type, properties, body. Bodies and properties are copied.
func (a *args) outgoing(m *broker.Outgoing) {
	list := a.view()
	a.properties(m, list)
	m.Body = a.clone()
	if next := a.in.next; next != nil {
		a.in.next = nil
		next.give(m)
	}
}

// clone copies bytes to be staged. It does not copy more than could ever be staged.
func (a *args) clone() []byte {
	b := a.view()
	a.in.checkEffectBytes(len(b))
	a.in.holdRecords(len(b))
	return bytes.Clone(b)
}

func (a *args) properties(m *broker.Outgoing, list []byte) {
	if len(list) == 0 {
		return
	}
	a.in.checkEffectBytes(len(list))
	a.in.charge(len(list) * bytesPerUnit) // the list is built from many small pieces
	m.Properties = make(map[string]string)
	ok := abi.ParseProperties(list, func(name, value []byte) { m.Properties[string(name)] = string(value) })
	if text, given := m.Properties[abi.PriorityProperty]; given {
		delete(m.Properties, abi.PriorityProperty)
		m.Priority, _ = strconv.Atoi(text)
		ok = ok && m.Priority != 0
	}
	if !ok {
		a.refuse(abi.ErrInvalid)
	}
}

// conversation reads a conversation handle. An empty one means the conversation of the unit's first message.
func (t *attempt) conversation(a *args) string {
	handle := a.name()
	if handle == "" && a.err == 0 {
		if messages := t.messages(); len(messages) > 0 {
			handle = messages[0].Conversation
		}
		if handle == "" {
			a.refuse(abi.ErrUnknownConversation)
		}
	}
	return handle
}

// dialogSend stages a message on a conversation.
func dialogSend(in *instance, a args) int64 {
	e := model.Effect{Kind: model.EffectSend, Conversation: in.conversation(&a)}
	e.Message.Type = a.name()
	a.outgoing(&e.Message)
	return a.stage(&e)
}

// queueSend stages a message to a queue.
func queueSend(in *instance, a args) int64 { return in.sendTo(ToQueue, &a) }

// topicPublish is the same as queueSend, since the broker knows whether a name is a topic or a queue.
func topicPublish(in *instance, a args) int64 { return in.sendTo(ToTopic, &a) }

// sendTo stages a message. A queue grant and a topic grant are interchangeable, since a name is never both.
func (in *instance) sendTo(kind Capability, a *args) int64 {
	e := model.Effect{Kind: model.EffectSendTo, Queue: a.name()}
	e.Message.Type, e.Message.MessageID, e.Message.SessionID = a.name(), a.name(), a.name()
	a.outgoing(&e.Message)
	e.Message.Delay, e.Message.TTL = a.span(), a.span()
	switch {
	case a.err != 0:
		return int64(a.err)
	case in.lacks(ToQueue, e.Queue) && in.lacks(ToTopic, e.Queue):
		in.denied = kind + Capability(e.Queue)
		return int64(abi.ErrDenied)
	}
	return in.stage(e)
}

// span reads a time span in milliseconds, 0 or more.
func (a *args) span() time.Duration {
	ms := a.i64()
	if ms < 0 || ms > maxMillis {
		a.refuse(abi.ErrInvalid)
		return 0
	}
	return time.Duration(ms) * time.Millisecond
}

// lifetime reads a lifetime in milliseconds: 0 and −1 are for ever.
func (a *args) lifetime() time.Duration {
	if int64(a.rest[0]) == -1 {
		a.rest = a.rest[1:]
		return model.Forever
	}
	return a.span()
}

const maxMillis = int64(1<<63-1) / int64(time.Millisecond)

// dialogBegin stages a new conversation and returns its handle, on which the guest can send at once.
func dialogBegin(in *instance, a args) int64 {
	e := model.Effect{Kind: model.EffectBegin}
	e.From, e.To, e.Contract, e.Group = a.name(), a.name(), a.name(), a.name()
	e.Lifetime = a.lifetime()
	buf := a.buf()
	if a.err != 0 {
		return int64(a.err)
	}
	if in.deny(ToService, e.To) {
		return int64(abi.ErrDenied)
	}
	if len(buf) < handleSize {
		return handleSize
	}
	handle, err := in.newHandle()
	if err != nil {
		return in.refuse(err)
	}
	e.Conversation = handle
	if n := in.stage(e); n < 0 {
		return n
	}
	return fill(in, buf, handle)
}

// handleSize is the length of a conversation handle, a UUID.
const handleSize = 36

// newHandle makes the handle of a conversation that begins at the queue of the attempt.
func (t *attempt) newHandle() (string, error) {
	if t.inv == nil || t.inv.Effects == nil {
		return "", fmt.Errorf("no dialog can begin here: %w", broker.ErrNotAvailable)
	}
	return t.inv.Effects.NewHandle(t.inv.Queue)
}

// dialogEnd stages the END of a conversation.
func dialogEnd(in *instance, a args) int64 {
	return a.stage(&model.Effect{Kind: model.EffectEnd, Conversation: in.conversation(&a)})
}

// dialogEndError stages the END of a conversation with an error for the other side.
func dialogEndError(in *instance, a args) int64 {
	e := model.Effect{Kind: model.EffectEnd, Conversation: in.conversation(&a)}
	e.Code = int(int32(a.u32()))
	e.Text = in.secrets.hide(a.name(), false, false)
	if e.Code <= 0 || e.Text == "" {
		a.refuse(abi.ErrInvalid)
	}
	return a.stage(&e)
}

// dialogMove stages the move of a conversation to another group.
func dialogMove(in *instance, a args) int64 {
	return a.stage(&model.Effect{Kind: model.EffectMove, Conversation: in.conversation(&a), Group: a.name()})
}

// timerAfter stages a conversation timer that fires once.
func timerAfter(in *instance, a args) int64 {
	return a.stage(&model.Effect{Kind: model.EffectTimer, Conversation: in.conversation(&a), After: a.span()})
}

// timerCron stages a conversation timer that fires by a cron spec.
func timerCron(in *instance, a args) int64 {
	e := model.Effect{Kind: model.EffectTimer, Conversation: in.conversation(&a), Cron: a.name(), Zone: a.name()}
	if e.Cron == "" {
		a.refuse(abi.ErrInvalid)
	}
	return a.stage(&e)
}

// timerCancel stages cancelling a conversation timer.
func timerCancel(in *instance, a args) int64 {
	return a.stage(&model.Effect{Kind: model.EffectCancelTimer, Conversation: in.conversation(&a)})
}
