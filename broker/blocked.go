package broker

import "time"

// BlockedTask is background work on a queue that cannot make progress. Hosts keep retrying it.
type BlockedTask struct {
	Task   string // such as "fan-out", "forwarding" or "transmission to queue:orders"
	Reason string
	Since  time.Time
}

// FencedTask is the BlockedTask.Task of a queue behind the recovery fence; see Recovery.
const FencedTask = "delivery"
