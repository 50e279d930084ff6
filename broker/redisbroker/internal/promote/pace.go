package promote

import (
	"context"
	"time"

	"parley/broker/redisbroker/internal/conn"
	"parley/internal/system/sleep"
)

const (
	// burstCallTime is how long one call of a burst should occupy Redis, and so how long another client's call waits behind it.
	burstCallTime  = 2 * time.Millisecond
	longestYield   = 50 * time.Millisecond
	remeasureAfter = 10 * time.Second
	// DueLeast is the lowest limit that a call of due gets.
	DueLeast = 25
)

// Pace makes a burst of due work yield to the other clients of one server. It sizes the calls by how long they take, since a workflow
// costs many times as much as a plain message, and leaves Redis as much time between them. The zero Pace is ready for use.
type Pace struct {
	limit     int           // of the next call; 0 before the first burst
	roundTrip time.Duration // the part of a call that does not occupy Redis
	measured  time.Time     // when roundTrip was
	lastCall  time.Duration
}

// Limit returns how many items of each kind the next call may promote.
func (p *Pace) Limit() int {
	if p.limit == 0 {
		return DueAtOnce
	}
	return p.limit
}

// Measure times a call, until done is called.
func (p *Pace) Measure() (done func()) {
	start := time.Now()
	return func() { p.lastCall = time.Since(start) }
}

// Yield waits before a call that continues a burst on the server of prefix.
func (p *Pace) Yield(ctx context.Context, c *conn.Client, prefix string) {
	if c.TestsTime() { // one pass must do everything, in calls that do not depend on the machine's speed
		return
	}
	if time.Since(p.measured) > remeasureAfter {
		start := time.Now()
		_, _ = c.TimeWithin(ctx, prefix, 0) // the next call reports an outage
		p.roundTrip, p.measured = time.Since(start), start
	}
	busy := max(p.lastCall-p.roundTrip, 1)
	fitting := float64(p.Limit()) * min(float64(burstCallTime)/float64(busy), 2)
	p.limit = min(max(int(fitting), DueLeast), DueAtOnce)
	sleep.For(ctx, min(busy, longestYield))
}
