//go:build !wasip1

package sdk

import (
	"maps"
	"math"
	"slices"
	"unicode/utf8"

	"parley/sdk/abi"
)

func (f host) queueSend(queue string, out *Outgoing, _ []byte) int32 {
	if out.Delay < 0 || out.TTL < 0 || out.Priority < 0 || out.Priority > 10 || !utf8.ValidString(out.ID+out.Session+out.Type) || !sendable(out) {
		return int32(abi.ErrInvalid)
	}
	if f.lacks("queue:"+queue) || f.lacks("topic:"+queue) {
		return int32(abi.ErrDenied)
	}
	return f.stage(Effect{Kind: EffectSend, Queue: queue, Outgoing: own(out)})
}

// sendable reports whether a sender may set the properties of out.
func sendable(out *Outgoing) bool {
	for name := range out.Properties {
		if !abi.SendableProperty(name) {
			return false
		}
	}
	for name, v := range out.Values {
		if f, number := v.Float(); !abi.SendableProperty(name) || number && (math.IsInf(f, 0) || math.IsNaN(f)) {
			return false
		}
	}
	for _, text := range out.Standard.fields() {
		if !utf8.ValidString(*text) {
			return false
		}
	}
	return true
}

// own copies a message, since the handler may use its body again.
func own(out *Outgoing) Outgoing {
	o := *out
	o.Body, o.Properties, o.Values = slices.Clone(o.Body), maps.Clone(o.Properties), maps.Clone(o.Values)
	return o
}

func (f *Fake) lacks(capability string) bool { return slices.Contains(f.Lacks, capability) }

func (f host) queuePeek(queue string, from int64, most uint32) int32 {
	messages, known := f.Queues[queue]
	switch {
	case queue == "" || from < 0 || most == 0 || most > 100:
		return int32(abi.ErrInvalid)
	case f.lacks("queue_peek"):
		return int32(abi.ErrDenied)
	case !known:
		return int32(abi.ErrUnknownQueue)
	}
	f.seen = nil
	for _, m := range messages {
		if m.Sequence >= from && len(f.seen) < int(most) {
			f.seen = append(f.seen, m)
		}
	}
	return int32(len(f.seen))
}

func (f host) conversationEnd(queue, conversation string, code int32, text string) int32 {
	switch {
	case queue == "" || conversation == "" || code <= 0 || text == "":
		return int32(abi.ErrInvalid)
	case f.lacks("conversation_end"):
		return int32(abi.ErrDenied)
	}
	return f.stage(Effect{Kind: EffectEndOther, Queue: queue, Conversation: conversation, Code: int(code), Text: text})
}

func (f host) queueEnable(queue string, epoch int64) int32 {
	switch {
	case queue == "" || epoch < 0:
		return int32(abi.ErrInvalid)
	case f.lacks("queue_enable"):
		return int32(abi.ErrDenied)
	}
	return f.stage(Effect{Kind: EffectEnable, Queue: queue, Epoch: epoch})
}
