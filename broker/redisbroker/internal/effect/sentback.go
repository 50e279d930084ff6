package effect

import (
	"slices"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// isSentBack reports whether a send has the id of a message that its own commit removes, and goes to where that came from. Duplicate detection
// remembers the id there, and would drop the only copy that is left. Elsewhere the id is checked as usual, since a pipeline may rely on that.
func (en *Encoder) isSentBack(e *model.Effect, ids *identities) bool {
	if e.Message.MessageID == "" || ids.unit == nil {
		return false
	}
	for i := range ids.unit.Messages {
		m := &ids.unit.Messages[i]
		if m.MessageID != e.Message.MessageID {
			continue
		}
		stays := func(other model.Effect) bool { return other.SettlesMessage() && other.Index == i }
		if to, _ := en.dir.Now().Queue(e.Queue); !record.MarksUnnamed(&to.Settings) || slices.ContainsFunc(ids.effects, stays) {
			continue
		}
		diedIn := m.Properties[model.PropertyDeadLetterSource] // of a forwarded dead letter
		return en.leadsTo(e.Queue, broker.ParsePath(ids.queue).Entity, model.MaxHops) || diedIn != "" && en.leadsTo(e.Queue, diedIn, model.MaxHops)
	}
	return false
}

// leadsTo reports whether a message that is sent to from can arrive in to, after at most so many forwards.
func (en *Encoder) leadsTo(from, to string, hops int) bool {
	if topic, _, _ := broker.SplitSubscription(to); from == to || from == topic {
		return true
	}
	known := en.dir.Now()
	entry, _ := known.Queue(from)
	next := []string{entry.Settings.ForwardTo}
	if entry.Settings.Topic != nil {
		next = known.QueuesWith(func(q *broker.QueueSettings) bool {
			topic, _, isSubscription := broker.SplitSubscription(q.Name)
			return isSubscription && topic == from && q.ForwardTo != ""
		})
	}
	return hops >= 0 && slices.ContainsFunc(next, func(queue string) bool { return queue != "" && en.leadsTo(queue, to, hops-1) })
}
