package broker

import (
	"context"
	"time"
)

// QueueLister reads the state of all queues at once.
type QueueLister interface {
	// EachQueue calls yield for every queue in name order until it returns false. It reads all of them in a few round trips. An error
	// reading one queue is passed with its name and does not affect the others. Queues deleted meanwhile are omitted.
	EachQueue(ctx context.Context, yield func(name string, q QueueInfo, err error) bool) error
}

// Reasons why a queue is not active.
const (
	DisabledByPoison   = "poison"   // a message failed as often as the queue allows (PM-3)
	DisabledByOperator = "operator" // an operator changed its status
)

// Disabled says since when a queue is not active, and why. The message fields describe the message whose failure reached the limit.
type Disabled struct {
	Since          time.Time // zero: not recorded, as by an older version
	Reason         string    // DisabledByPoison or DisabledByOperator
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
