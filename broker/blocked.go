package broker

import (
	"slices"
	"time"
)

// BlockedTask is background work on a queue that cannot make progress. Hosts keep retrying it.
type BlockedTask struct {
	Task   string // such as "fan-out", "forwarding" or "transmission to queue:orders"
	Reason string
	Since  time.Time
}

// IsFenced reports whether the queue is behind the recovery fence; see Recovery.
func (q *QueueInfo) IsFenced() bool {
	const fencedTask = "delivery"
	return slices.ContainsFunc(q.Blocked, func(t BlockedTask) bool { return t.Task == fencedTask })
}
