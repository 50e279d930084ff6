package host

import (
	"sync/atomic"
	"time"
)

// slowUnit is how long a unit runs before the loop settles others without it.
const slowUnit = time.Millisecond

// latencyEstimate is a moving average of how long a plugin's units take. All readers of a queue share it, and it outlives them. It is safe
// for concurrent use; a race may lose an update, which does not matter.
type latencyEstimate struct {
	mean atomic.Int64 // nanoseconds; 0: nothing measured
}

// add records one unit's duration. A rise counts more than a fall, so that a plugin that turns slow stops prefetching at once.
func (e *latencyEstimate) add(d time.Duration) {
	d = max(d, 1)
	old := time.Duration(e.mean.Load())
	switch {
	case old == 0:
		old = d
	case d > old:
		old += (d - old) / 4
	default:
		old -= (old - d) / 16
	}
	e.mean.Store(int64(old))
}

// expected returns how long the next unit should take, and false when no unit has been measured.
func (e *latencyEstimate) expected() (time.Duration, bool) {
	d := time.Duration(e.mean.Load())
	return d, d > 0
}
