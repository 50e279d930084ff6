package guest

import (
	"fmt"

	"parley/internal/model"
)

// touch notes that the handler has read or settled a message of its unit.
func (t *attempt) touch(index uint32) { t.touched = max(t.touched, int(index)+1) }

// rejectUnread rolls back a commit whose handler stopped before the last message of its unit. Releasing only the rest would be wrong for a handler
// that reads one message and counts all. The messages return alone, so the failure triggers no limit.
func (t *attempt) rejectUnread(s *model.Settlement) (isRejected bool) {
	count := len(t.messages())
	if s.Verdict != model.VerdictCommit || t.touched == 0 || t.touched == count {
		return false
	}
	text := fmt.Sprintf("the handler returned after message %d of %d, so each comes again alone; handle every message of the unit, or set top to 1", t.touched, count)
	*s = model.Settlement{Unit: s.Unit, Verdict: model.VerdictRollback, FailReason: model.ReasonUnreadMessages, FailText: text, HasOwnLimit: true}
	return true
}
