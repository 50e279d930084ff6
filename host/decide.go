package host

import "time"

// state is everything that the next step of a delivery depends on.
type state struct {
	slots       slotCounts
	mayHaveMore bool // the last receive found messages, or the reader was woken since
	queueOff    bool
	retired     bool // the reader must finish its running units and receive no more
	delegated   bool // another reader was woken since the last turn

	now       time.Time
	batchEnd  time.Time // deadline for batching: the loop waits until then for units about to finish
	renewal   time.Time // when the lease must be renewed
	shareAt   time.Time // when the slots are next compared with the host's share; zero: never
	releaseAt time.Time // when the next prefetched unit is overdue; zero: never
	gatherEnd time.Time // when the plain messages that the reader holds for a batch are due; zero: it holds none
	idleEnd   time.Time // when the reader closes if it stays idle
}

// action is what a delivery does in one step.
type action uint8

const (
	actionWait  action = iota
	actionTurn         // settle what finished and receive
	actionRenew        // prolong the lease
	actionStop         // close the reader
	actionShare        // give up or take slots
)

// step is an action with its parameters. All fields but action apply only to actionWait.
type step struct {
	action      action
	until       time.Time // the wait ends then at the latest
	notifyOn    condition // the wait ends when the slots meet this condition
	wakeAnother bool      // another reader must poll the queue meanwhile
}

// decide returns the next step of a delivery. It holds every rule of the loop, and no clock, lock or call.
func decide(s *state) step {
	batching := s.slots.fast > 0 && s.now.Before(s.batchEnd)
	gathers := !s.gatherEnd.IsZero()
	holds := s.slots.unfinished > 0 || s.slots.done > 0 || gathers
	receives := !s.queueOff && !s.retired
	mayGetUnits := s.mayHaveMore || gathers && !s.now.Before(s.gatherEnd)
	shares := holds && receives && !s.shareAt.IsZero()
	switch {
	case shares && !s.now.Before(s.shareAt) && s.now.Before(s.renewal): // never instead of a turn or renewal that the lease needs
		return step{action: actionShare}
	case !batching && (s.slots.done > 0 || receives && mayGetUnits && s.slots.free > 0 || gathers && !receives):
		return step{action: actionTurn}
	case holds && !s.now.Before(s.renewal):
		return step{action: actionRenew}
	case !holds && (!receives || !s.mayHaveMore && !s.now.Before(s.idleEnd)):
		return step{action: actionStop}
	case batching:
		return step{until: s.batchEnd, notifyOn: fastFinished}
	case holds:
		// While all slots are busy this reader does not receive, so it cannot see a backlog, and the broker publishes no wake-up.
		full := receives && s.mayHaveMore && s.slots.free == 0
		until := earliest(s.renewal, s.releaseAt)
		if shares {
			until = earliest(until, s.shareAt)
		}
		if s.slots.free > 0 {
			until = earliest(until, s.gatherEnd)
		}
		return step{until: until, notifyOn: anyFinished, wakeAnother: full && !s.delegated}
	}
	return step{until: s.idleEnd}
}

// earliest returns t, or other if that is set and earlier.
func earliest(t, other time.Time) time.Time {
	if !other.IsZero() && other.Before(t) {
		return other
	}
	return t
}
