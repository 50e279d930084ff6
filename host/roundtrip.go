package host

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	roundTripPings = 3 // the fastest counts, because a busy host or broker delays the others
	roundTripAge   = 10 * time.Second
)

// roundTrip is the network's share of a call to the broker. A turn would not show it, because its script can take longer than that.
type roundTrip struct {
	ping  func(context.Context) error
	tasks *taskGroup

	measured atomic.Int64 // a time.Duration; 0 until the first backlog
	isFresh  atomic.Bool
}

func (r *roundTrip) duration() time.Duration { return time.Duration(r.measured.Load()) }

// refresh measures in the background, unless it has done so lately. Only a reader with a backlog calls it, so an idle host sends no pings.
func (r *roundTrip) refresh(ctx context.Context) {
	if r.isFresh.Swap(true) {
		return
	}
	time.AfterFunc(roundTripAge, func() { r.isFresh.Store(false) })
	r.tasks.start(func() {
		ctx, cancel := context.WithTimeout(ctx, settleLimit)
		defer cancel()
		fastest := settleLimit
		for range roundTripPings {
			start := time.Now()
			if r.ping(ctx) != nil {
				return // the turns report a failure of the broker
			}
			fastest = min(fastest, time.Since(start))
		}
		r.measured.Store(int64(fastest))
	})
}
