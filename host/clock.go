package host

import (
	"sync/atomic"
	"time"
)

// clock estimates from replies how far the broker's clock is ahead of this host's. It is safe for concurrent use. The host uses it only to time its
// polls; the broker decides what is due (G10).
type clock struct {
	offset atomic.Int64 // nanoseconds
}

// observe updates the estimate with the broker's time from a call made between start and end.
func (c *clock) observe(broker, start, end time.Time) {
	if !broker.IsZero() {
		c.offset.Store(int64(broker.Sub(start.Add(end.Sub(start) / 2))))
	}
}

// local converts the broker's time t to this host's clock.
func (c *clock) local(t time.Time) time.Time { return t.Add(-time.Duration(c.offset.Load())) }
