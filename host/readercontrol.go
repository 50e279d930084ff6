package host

import (
	"sync/atomic"
	"time"
)

// readerControl is all that activation and one of its readers share: signals to the reader, and what the reader shows of its state.
type readerControl struct {
	wantedSlots int
	probe       bool          // close at once when the queue is empty
	woken       signal        // there may be work
	retired     chan struct{} // closed by retire

	hasFreeSlot  atomic.Bool // wake-ups go to such a reader
	isGathering  atomic.Bool // it holds messages for a batch
	isHurried    atomic.Bool // its next turn ends their wait
	grantedSlots atomic.Int32
	phase        atomic.Int32 // a phase, for State

	stopping bool // it takes no wake-ups any more; only activation uses it, under its mu
}

func newReaderControl(wanted int, probe bool) *readerControl {
	r := &readerControl{wantedSlots: wanted, probe: probe, woken: newSignal(), retired: make(chan struct{})}
	r.hasFreeSlot.Store(true)
	return r
}

// readerEvents is what a reader reports to activation, or asks of it.
type readerEvents interface {
	maxSlots() int
	readerOpened()
	turnedOff()
	limitReached(*readerControl)
	wakeAnother(*readerControl)
	stopIfIdle(*readerControl) bool
}

// phase is a reader's stage, from which the monitor's state is derived.
type phase int32

const (
	phaseOpening   phase = iota // it has received nothing yet
	phaseReceiving              // it runs units or there may be more
	phaseIdle                   // its last receive was empty
)

// retire makes r finish its running units, release the rest, and close. The caller holds activation's mu.
func (r *readerControl) retire() {
	if r.stopping {
		return
	}
	r.stopping = true
	close(r.retired)
}

// pause waits for d, and reports false when r was retired meanwhile.
func (r *readerControl) pause(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-r.retired:
		return false
	}
}

func (r *readerControl) isRetired() bool {
	select {
	case <-r.retired:
		return true
	default:
		return false
	}
}
