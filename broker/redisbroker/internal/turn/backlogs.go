package turn

import (
	"errors"
	"sync"
	"time"

	"parley/internal/model"
)

// promotionLasts bounds the delay of maintenance that a queue's next due time does not announce, such as reaping a dead host.
const promotionLasts = 100 * time.Millisecond

// errDue is the answer to a receive that skipped the promotion, and needs it.
var errDue = errors.New("the queue needs a promotion")

// backlogs tracks the queues on which the last receive left ready messages. The next receive there skips the due script, and so
// takes one call.
type backlogs struct {
	until sync.Map // by prefix: when the last promotion is too old, in ms by the clock of Redis
}

// promotedUntil returns 0 for a queue without a backlog.
func (b *backlogs) promotedUntil(prefix string) int64 {
	stored, _ := b.until.Load(prefix)
	until, _ := stored.(int64)
	return until
}

// observe records the reply of a receive, which is empty after an error.
func (b *backlogs) observe(prefix string, reply model.TurnReply, promoted bool) {
	switch {
	case len(reply.Units) == 0 || reply.Waiting == 0:
		b.until.Delete(prefix)
	case promoted:
		b.until.Store(prefix, reply.Now.Add(promotionLasts).UnixMilli())
	}
}
