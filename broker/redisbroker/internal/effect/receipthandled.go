package effect

import (
	"fmt"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// A receipt lists its unit's messages as the key of a delete-state effect (Z) on handledGroup. No group has that name, so the
// effect itself does nothing.
const handledGroup = "handled"

// listHandled adds the unit's messages that cannot wait for a redelivery, a line each, for lazy/handled.lua.
func (en *Encoder) listHandled(c *List, queue string, unit *model.Unit, effects []model.Effect) {
	q, _ := en.dir.Now().Queue(queue)
	if unit == nil {
		return
	}
	var lines strings.Builder
	for i := range unit.Messages {
		m := &unit.Messages[i]
		if !isSettledBySweep(&q.Settings, m, len(effects) > 0) || isRetried(effects, i) {
			continue
		}
		fmt.Fprintf(&lines, "%s|%s|%d|%s|%d|%d%s\n",
			m.Ref, m.Conversation, m.MessageSeq, record.Escape(m.StoredUID), m.EnqueuedAt.UnixMilli(), m.Resubmitted, en.fateFields(effects, i))
	}
	if lines.Len() > 0 {
		c.add(1, "Z", handledGroup, lines.String())
	}
}

// isSettledBySweep reports whether an END or a TTL could remove m before its redelivery, and leave something else than its commit did.
// Only then is a commit without effects worth a receipt.
func isSettledBySweep(q *broker.QueueSettings, m *broker.Message, hasEffects bool) bool {
	if m.Dead != nil {
		return false
	}
	if m.Conversation != "" { // a workflow would be told that its message was not handled
		return hasEffects || q.Retention || strings.HasPrefix(m.FarService, record.WorkflowService)
	}
	expiresWithSession := q.ExpireSessions && m.SessionID != ""
	hasTTL := !m.ExpiresAt.IsZero() || q.DefaultTTL > 0
	return !q.Jobs.On() && (expiresWithSession || hasTTL && (hasEffects || q.DeadLetterTTL))
}

// fateFields returns the reason, description and host with which effects dead-letter the message at index, or that they defer it,
// or "". The last such effect counts.
func (en *Encoder) fateFields(effects []model.Effect, index int) (fields string) {
	for i := range effects {
		if e := &effects[i]; e.Kind == model.EffectDeadLetter && e.Index == index {
			host := record.ClientOf(record.ReaderName(en.conn.Incarnation(), 0))
			fields = "|" + record.EscapeReason(e.Reason) + "|" + record.EscapeReason(e.Text) + "|" + record.AttemptBy(host, nil)
		} else if e.Kind == model.EffectDefer && e.Index == index {
			fields = "|deferred"
		}
	}
	return fields
}

func listsHandled(stored []any) bool {
	return string(stored[0].([]byte)) == "Z" && string(stored[1].([]byte)) == handledGroup
}

// AddHandled adds the messages that r has handled, for a sweep. It must follow AddReceipt.
func (c *List) AddHandled(u int, r *model.DatabaseReceipt) {
	effects, _ := decodeEffects(r.Effects)
	for _, stored := range effects {
		if listsHandled(stored) {
			c.add(u, "H", stored[2])
		}
	}
}
