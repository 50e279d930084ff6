package host

import (
	"math/rand/v2"
	"time"
)

// Bounds of the backoff after an error. The minimum keeps the host from hammering a broken broker and flooding the log.
// The maximum lets delivery resume soon after the cause is gone.
const (
	backoffFirst = 100 * time.Millisecond
	backoffLast  = 2 * time.Second
)

// backoff computes the delays between consecutive errors.
type backoff struct {
	next time.Duration
}

// pause returns the next delay. It doubles each time, plus up to 50% jitter so that many readers do not retry at once.
func (b *backoff) pause() time.Duration {
	d := max(b.next, backoffFirst)
	b.next = min(2*d, backoffLast)
	return d + rand.N(d/2)
}

// reset restarts the backoff from its first delay.
func (b *backoff) reset() { b.next = 0 }
