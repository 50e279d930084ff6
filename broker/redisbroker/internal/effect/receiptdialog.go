package effect

import (
	"fmt"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
)

// A receipt lists its unit's dialog messages as the key of a delete-state effect (Z) on handledGroup. No group has that name, so the
// effect does nothing on older hosts.
const handledGroup = "handled"

// listHandled adds the unit's dialog messages, a line each, for lazy/handled.lua. A commit without effects needs a receipt only if it
// leaves a retained row or a dead letter, which the END in a later receipt would otherwise prevent.
func (en *Encoder) listHandled(c *List, queue string, unit *broker.Unit, effects []broker.Effect) {
	q, _ := en.dir.Now().Queue(queue)
	if unit == nil || len(effects) == 0 && !q.Settings.Retention {
		return
	}
	var lines strings.Builder
	for i := range unit.Messages {
		m := &unit.Messages[i]
		if m.Conversation == "" || m.Dead != nil {
			continue
		}
		fmt.Fprintf(&lines, "%s|%s|%d|%s|%d|%d%s\n",
			m.Ref, m.Conversation, m.MessageSeq, record.Escape(m.StoredUID), m.EnqueuedAt.UnixMilli(), m.Resubmitted, en.deadLetterFields(effects, i))
	}
	if lines.Len() > 0 {
		c.Effects = append(c.Effects, 1, "Z", handledGroup, lines.String())
		c.Neffects++
	}
}

// deadLetterFields returns the reason, description and host with which effects dead-letter the message at index, or "" if they do not.
func (en *Encoder) deadLetterFields(effects []broker.Effect, index int) (fields string) {
	for i := range effects {
		if e := &effects[i]; e.Kind == broker.EffectDeadLetter && e.Index == index {
			host := record.ClientOf(record.ReaderName(en.conn.Incarnation(), 0))
			fields = "|" + record.EscapeReason(e.Reason) + "|" + record.EscapeReason(e.Text) + "|" + record.AttemptBy(host, nil)
		}
	}
	return fields
}

func listsHandled(stored []any) bool {
	return string(stored[0].([]byte)) == "Z" && string(stored[1].([]byte)) == handledGroup
}

// AddHandled adds the dialog messages that r has handled, for a sweep. It must follow AddReceipt.
func (c *List) AddHandled(u int, r *broker.DatabaseReceipt) {
	effects, _ := decodeEffects(r.Effects)
	for _, stored := range effects {
		if listsHandled(stored) {
			c.Effects = append(c.Effects, u, "H", stored[2])
			c.Neffects++
		}
	}
}
