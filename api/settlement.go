package api

import (
	"time"

	"parley/broker"
)

// Action is how a received message is settled.
type Action string

// The settle actions.
const (
	ActionComplete   Action = "complete"    // remove the message
	ActionAbandon    Action = "abandon"     // redeliver it, and count a failed delivery
	ActionDefer      Action = "defer"       // keep it for a receive by sequence number
	ActionDeadLetter Action = "dead-letter" // move it to the dead-letter queue
	ActionRelease    Action = "release"     // redeliver it without counting a delivery
	ActionPostpone   Action = "postpone"    // redeliver it after a delay, without counting a delivery
)

// Settlement is an action with its options.
type Settlement struct {
	Action      Action
	Reason      string // for ActionDeadLetter
	Description string // for ActionDeadLetter, or the error of ActionAbandon and ActionPostpone
	Result      []byte // for ActionComplete of a job; nil: none
	ResultType  string // the content type of Result; text/plain makes it a string
	Cause       string // for ActionAbandon and ActionDeadLetter of a job: the error as JSON, for its parent; see model.BoundCause

	// Delay is for ActionAbandon, where nil uses the queue's retry backoff, and for ActionPostpone, where nil or zero means 1 s, doubling to 5 min.
	Delay *time.Duration

	// The remaining fields are for ActionAbandon and ActionDeadLetter.
	Properties       map[string]string
	PropertyTypes    map[string]broker.PropertyType // of the Properties that are not text
	RemoveProperties []string
}

// SettleRequest settles a message by its lock token. Any client that knows the token may do so.
type SettleRequest struct {
	Path, LockToken string
	Settlement
}
