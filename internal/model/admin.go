package model

import "time"

// AnyNumber as PurgePlan.Last lets DeletePlanned also delete messages that arrived after the plan.
const AnyNumber = -1

// Reasons why a queue is not active.
const (
	DisabledByPoison   = "poison"   // a message failed as often as the queue allows (PM-3)
	DisabledByOperator = "operator" // an operator changed its status
)

// SessionInfo is one session of a queue.
type SessionInfo struct {
	ID        string
	Ready     int64     // messages that wait
	Locked    int64     // in units of work
	Retrying  int64     // in backoff
	Deferred  int64     // deferred
	Oldest    time.Time // when the oldest of these was enqueued; zero: there are none
	StateKeys int       // number of keys in its state
}
