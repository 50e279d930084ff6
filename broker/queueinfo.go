package broker

import (
	"slices"
	"time"
)

// Disabled says since when a queue is not active, and why. The message fields describe the message whose failure reached the limit.
type Disabled struct {
	Since          time.Time // zero: not recorded, as by an older version
	Reason         string    // model.DisabledByPoison or model.DisabledByOperator
	Client         string    // who changed the status
	Failures       int       // consecutive failures
	Together       bool      // Failures counts the whole queue (scope: queue), not just this message
	SequenceNumber int64
	MessageID      string
	LastError      string // "<OutcomeReason>: text"
}

// Holder is a host or client that has locked messages and not yet settled them.
type Holder struct {
	Name     string    // of the host or client
	Host     bool      // a host's plugin handles them, so the locks last while the host is alive
	Messages int64     // how many
	Since    time.Time // when it got the oldest of them
	Until    time.Time // when the first of its locks ends, unless it is renewed
}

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
