package deadletter

import (
	"cmp"
	"context"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// Discard permanently deletes the dead letters of path that w selects, except locked ones, and returns how many. An event records the expected count,
// letters, and the actor. An error does not undo earlier deletions.
// Its first step emits the event.
func (d *DeadLetters) Discard(ctx context.Context, path string, w model.DeadLetterWalk, letters int64) (deleted int64, err error) {
	prefix, _ := d.conn.Keys().DeadPrefix(path)
	where := deadPath(path)
	var numbers []any
	tell, bytes := any(letters), 0
	var stopped error
	flush := func() bool {
		if len(numbers) == 0 {
			return true
		}
		args := append([]any{d.conn.Now(), d.conn.CallNumber(), tell, record.ProvenNumber(w.Last, w.Numbering), record.Escape(where), record.Escape(d.conn.Actor(ctx))}, numbers...)
		a, err := d.conn.RepeatStrings(ctx, "discard", prefix+"meta", args...)
		if err == nil && a[0] == record.Renumbered {
			err = record.RenumberedError(where)
		}
		if err != nil {
			stopped = err
			return false
		}
		deleted += record.Int(a[0])
		tell, numbers, bytes = "", nil, 0
		stopped = d.forgetForwarded(ctx, a[1:])
		return stopped == nil
	}
	w.Bodies = false
	err = d.messages.WalkDead(ctx, path, w, func(m *broker.Message) bool {
		if (len(numbers) == partLetters || bytes+m.Omitted > partBytes) && !flush() {
			return false
		}
		numbers, bytes = append(numbers, m.SequenceNumber), bytes+m.Omitted
		return true
	})
	if err == nil && stopped == nil {
		flush()
	}
	return deleted, cmp.Or(stopped, err)
}
