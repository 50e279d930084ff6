package conn

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// serverClock estimates the server's clock, per Cluster node, from the last time seen in a reply plus the time elapsed on the
// local monotonic clock. The host's wall clock plays no part. The estimate is never ahead, unless the server's clock was set
// back.
type serverClock struct {
	mu   sync.Mutex // guards seen
	seen map[string]sighting
}

// sighting is one reading of a server's clock.
type sighting struct {
	ms int64
	at time.Time // with the monotonic clock's reading
}

// FreshClock is the maximum age of a clock reading used to compute a cron time. If it is older, the server is asked.
const FreshClock = time.Second

// saw records a node's time from a reply that has just arrived. It returns the deviation from the estimate: positive if the
// clock was set forward, negative if set back, 0 for the first reading.
func (c *serverClock) saw(node string, ms int64) (moved time.Duration) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.seen == nil {
		c.seen = map[string]sighting{}
	}
	if old, ok := c.seen[node]; ok {
		moved = time.Duration(ms-old.ms)*time.Millisecond - now.Sub(old.at)
	}
	c.seen[node] = sighting{ms: ms, at: now}
	return moved
}

// now returns the estimate of a node's clock and the age of the last reading; ok is false if there is none.
func (c *serverClock) now(node string) (t time.Time, age time.Duration, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, ok := c.seen[node]
	if !ok {
		return time.Time{}, 0, false
	}
	age = time.Since(s.at)
	return time.UnixMilli(s.ms).Add(age), age, true
}

// Time estimates the clock of the server that holds the keys of prefix, for scheduling polls and for display. It asks the server only if
// it has no reading yet.
func (c *Clock) Time(ctx context.Context, prefix string) (time.Time, error) {
	return c.TimeWithin(ctx, prefix, 1<<62)
}

// TimeWithin is like Time, but asks the server if the last reading is older than limit. If the server does not answer, it uses the
// estimate.
func (c *Clock) TimeWithin(ctx context.Context, prefix string, limit time.Duration) (time.Time, error) {
	if t, ok := c.TestClock(); ok {
		return t, nil
	}
	name, node, err := c.ClockNode(ctx, prefix)
	if err != nil {
		return time.Time{}, c.Fault("read the clock", err)
	}
	known, age, ok := c.nodes.now(name)
	if ok && age <= limit {
		return known, nil
	}
	c.jumping.RLock()
	defer c.jumping.RUnlock()
	t, err := node.Time(ctx).Result()
	switch {
	case err == nil:
		c.nodes.saw(name, t.UnixMilli())
		return t, nil
	case ok:
		return known, nil
	}
	return time.Time{}, c.Fault("read the clock", err)
}

// ForgetClock discards the estimates, once the embedded server's clock has been set.
func (c *Clock) ForgetClock() {
	c.jumping.Lock()
	defer c.jumping.Unlock()
	c.nodes.mu.Lock()
	defer c.nodes.mu.Unlock()
	clear(c.nodes.seen)
}

// TestClock is the clock that a test gives to every script.
func (c *Clock) TestClock() (time.Time, bool) {
	if c.override == nil {
		return time.Time{}, false
	}
	ms := c.override()
	return time.UnixMilli(ms), ms != 0
}

// TestsTime reports whether a test overrides the clock.
func (c *Clock) TestsTime() bool { return c.override != nil }

// SeenClock returns the estimate of a node's real clock, ignoring any test override.
func (c *Clock) SeenClock(node string) (time.Time, bool) {
	t, _, ok := c.nodes.now(node)
	return t, ok
}

// KnownClock returns a node's time, or the test override, without calling the server.
func (c *Clock) KnownClock(node string) (time.Time, bool) {
	if t, ok := c.TestClock(); ok {
		return t, true
	}
	return c.SeenClock(node)
}

// Now returns the clock override argument that every script takes.
func (c *Clock) Now() string {
	if t, ok := c.TestClock(); ok {
		return fmt.Sprint(t.UnixMilli())
	}
	return ""
}
