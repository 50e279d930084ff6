package host

import (
	"errors"
	"sync/atomic"
	"time"

	"parley/broker"
)

// The longest intervals between an open reader's fair-share checks: normally, and while it is giving up slots.
const (
	shareInterval     = 500 * time.Millisecond
	shrinkingInterval = 100 * time.Millisecond
)

// firstSharePause is how soon slots change hands when a backlog appears: after it the holders compare their slots with their share, and a
// rejected host asks again. Both then back off, so that a short drain is shared and a long one costs no more calls.
const firstSharePause = 10 * time.Millisecond

// fewReaders is how many readers a host may have and still share early. With more, the hosts are balanced by holding different queues, and
// splitting each queue would only make the turns smaller.
const fewReaders = 16

// readerCount counts the open readers of all queues of a host.
type readerCount struct{ atomic.Int32 }

func (c *readerCount) sharesEarly() bool { return c.Load() <= fewReaders }

// backlogWatch has a reader check its share more often while a backlog is new, which is when other hosts ask for slots.
type backlogWatch struct {
	present bool          // the last receive left messages waiting
	endedAt time.Time     // of the previous backlog
	pause   time.Duration // before the pending check
}

// observe records a receive, and reports whether a backlog began after a quiet period.
func (w *backlogWatch) observe(present bool, now time.Time) (began bool) {
	began = present && !w.present && now.Sub(w.endedAt) >= shareInterval
	if began {
		w.pause = firstSharePause
	}
	if w.present && !present {
		w.endedAt = now
	}
	w.present = present
	return began
}

// nextPause returns the time until the next check. It grows faster while the reader has all the slots that it wants.
func (w *backlogWatch) nextPause(contended bool) time.Duration {
	switch {
	case !w.present:
		w.pause = shareInterval
	case contended:
		w.pause = min(2*w.pause, shareInterval)
	default:
		w.pause = min(4*w.pause, shareInterval)
	}
	return w.pause
}

// share adjusts the slots of the reader to its share. Slots that are given up finish their units first, so nothing is interrupted.
func (d *delivery) share() (end ending, over bool, err error) {
	ctx, cancel := d.callContext()
	defer cancel()
	open, draining := d.slots.usage()
	wanted := d.pace.affordable(d.control.wantedSlots)
	got, err := d.rd.ShareSlots(ctx, wanted, open+draining)
	pause := d.backlog.nextPause(got.Target < wanted)
	d.state.shareAt = time.Now().Add(pause)
	switch {
	case errors.Is(err, broker.ErrLockLost):
		return endLost, true, err
	case err != nil: // the slots stay as they are, and the next turn or renewal reports a real outage
		return 0, false, nil
	case got.Target == 0:
		d.events.limitReached(d.control)
		return 0, false, nil
	case got.Granted > got.Target:
		d.state.shareAt = time.Now().Add(min(pause/4, shrinkingInterval))
	}
	d.slots.setOpen(min(got.Target, got.Granted-draining))
	d.control.grantedSlots.Store(int32(got.Granted))
	return 0, false, nil
}

// usage returns how many slots take new units, and how many others still hold some.
func (s *slots) usage() (open, draining int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.slots[s.open:] {
		if s.slots[s.open+i].held > 0 {
			draining++
		}
	}
	return s.open, draining
}

// setOpen has the first n slots take new units.
func (s *slots) setOpen(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open = min(n, len(s.slots))
}
