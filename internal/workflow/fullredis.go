package workflow

import (
	"time"

	"parley/broker"
)

// longestWaitForRoom bounds the pause of a workflow that cannot begin. It grows with the job's age, so that a long backlog is not tried all the time.
const longestWaitForRoom = time.Minute

// takeFullMark reports whether a full Redis keeps the job from beginning a workflow. It removes the mark, which is none of a handler's business.
func (d *delivery) takeFullMark() bool {
	properties := d.Unit.Messages[0].Properties
	_, isMarked := properties[broker.PropertyRedisFull]
	delete(properties, broker.PropertyRedisFull)
	return isMarked
}

// awaitRoom releases the job. That is no failure, and has no limit. The first delivery of a workflow runs no step, so nothing is repeated.
func (d *delivery) awaitRoom() broker.Settlement {
	pause := min(max(d.began.Sub(d.Unit.Messages[0].EnqueuedAt)/4, time.Second), longestWaitForRoom)
	return broker.Settlement{Unit: d.Unit, Verdict: broker.VerdictRelease, Refund: true, Reason: broker.PropertyRedisFull, Pause: pause}
}
