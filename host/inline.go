package host

import (
	"sync/atomic"
	"time"
)

// loopOwner tracks whether a goroutine that runs units inline still owns the delivery loop.
type loopOwner struct {
	runs    int64        // how often the loop ran units itself; only the owner touches it
	current atomic.Int64 // number of the inline run in progress; 0: none, or the loop was taken over
	timer   *time.Timer  // calls takeOver when a run takes long
}

// runInline runs the fast units that a turn brought, on the loop's own goroutine: a worker would take longer to wake than the units take
// to run. It reports false when one of them took long and another goroutine has taken the loop over; then this goroutine was that
// unit's worker, and has nothing left to do.
func (d *delivery) runInline() bool {
	if !d.slots.runsInline() {
		return true
	}
	o := &d.owner
	o.runs++
	run := o.runs
	o.current.Store(run)
	o.timer.Reset(time.Until(d.state.batchEnd))
	d.slots.runInline(func() bool { return o.current.Load() == run })
	if !o.current.CompareAndSwap(run, 0) {
		return false // the timer belongs to the other goroutine now
	}
	o.timer.Stop()
	return true
}

// takeOver continues the loop on a new goroutine if the current one is still running units.
func (d *delivery) takeOver() {
	if run := d.owner.current.Load(); run != 0 && d.owner.current.CompareAndSwap(run, 0) {
		d.tasks.start(d.loop)
	}
}
