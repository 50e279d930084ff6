package host

import (
	"sync"
	"time"

	"parley/internal/model"
)

// slots holds the units of one reader by slot, with the workers that run them (workers.go). The loop of the reader assigns units to slots and
// collects what finished.
type slots struct {
	tasks   *taskGroup
	run     func(slot int, u *model.Unit) finished
	latency *latencyEstimate
	signal  signal    // the notifyOn condition was met
	base    time.Time // origin of slot.began; reading only the monotonic clock costs half as much

	mu         sync.Mutex // guards everything below
	work       sync.Cond  // signalled when queue grows, or closed
	slots      []slot
	open       int   // number of leading slots that take new units; the others were given up or not granted
	queue      []int // slots with units that no worker has taken, oldest first
	done       []finished
	unfinished int // assigned units that have not finished
	fast       int // unfinished units worth waiting for: those in slots not marked slow
	workers    int
	idle       int  // workers that wait for work
	inline     bool // the loop is to run the queue itself
	notifyOn   condition
	closed     bool
}

// slot runs at most one unit at a time and queues the others.
type slot struct {
	units   []waitingUnit // units[next:] have not started
	next    int
	held    int // unfinished units, the running one included
	queued  bool
	running bool
	slow    bool          // its running unit takes long: the loop does not wait for it
	stalled bool          // it takes no units until the running one ends: see releaseOverdue
	alone   bool          // its unit must be the only one in the slot
	began   time.Duration // start of the running unit, since slots.base
}

// waitingUnit is a unit that has not started.
type waitingUnit struct {
	unit     *model.Unit
	assigned time.Duration // since slots.base
}

// finished is one attempt that has ended and is not settled.
type finished struct {
	settlement model.Settlement
	span       AttemptSpan
	following  []finished      // the rest of its run, which the same turn must settle
	recovered  func() bool     // see Outage; nil: its backoff is not watched
	digest     string          // of the version that ran
	logs       []model.LogLine // in case its commit is rejected
	start      time.Time       // of the attempt
	inHandler  time.Duration   // 0 if the runner does not say
	job        jobEvidence
	onCommit   CommitListener // may be nil
}

// condition says when the slots signal the loop.
type condition uint8

const (
	never        condition = iota
	anyFinished            // a unit finished
	fastFinished           // a unit finished, and no fast one runs
)

func newSlots(tasks *taskGroup, n int, latency *latencyEstimate, run func(slot int, u *model.Unit) finished) *slots {
	s := &slots{tasks: tasks, run: run, latency: latency, signal: newSignal(), base: time.Now(), slots: make([]slot, n), open: n}
	s.work.L = &s.mu
	return s
}

// assign gives units to their slots and has them run. It reports false, and assigns none, when a unit names a slot that does not exist.
func (s *slots) assign(units []*model.Unit, alone bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, u := range units {
		if u.Slot < 0 || u.Slot >= len(s.slots) {
			return false
		}
	}
	expected, known := s.latency.expected()
	now := time.Since(s.base)
	for _, u := range units {
		l := &s.slots[u.Slot]
		if l.held == 0 {
			l.slow, l.alone = known && expected >= slowUnit, alone
		}
		l.units = append(l.units[:copy(l.units, l.units[l.next:])], waitingUnit{u, now})
		l.next = 0
		l.held++
		s.unfinished++
		if !l.slow {
			s.fast++
		}
		if !l.running && !l.queued {
			l.queued = true
			s.queue = append(s.queue, u.Slot)
		}
	}
	n := countUnits(units)
	if s.inline = known && time.Duration(n)*expected <= inlineSpan; !s.inline {
		s.wakeWorkers(s.workersFor(n, expected, known))
	}
	return true
}

// notifyWhen makes the slots send one signal as soon as c holds, which may be at once.
func (s *slots) notifyWhen(c condition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.notifyOn = c
	s.notify()
}

// notify sends the signal if notifyOn is fulfilled. The caller holds mu.
func (s *slots) notify() {
	if len(s.done) == 0 || s.notifyOn == never || s.notifyOn == fastFinished && s.fast > 0 {
		return
	}
	s.notifyOn = never
	s.signal.send()
}

// slotCounts is what decide needs to know of the slots.
type slotCounts struct {
	done       int // units that finished and are not settled
	unfinished int
	fast       int // unfinished units that the loop should wait for
	free       int // slots that may be offered
}

// inspect counts the slots, of which each may hold up to window units. alone says that only empty slots may be offered.
func (s *slots) inspect(window int, alone bool) slotCounts {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := slotCounts{done: len(s.done), unfinished: s.unfinished, fast: s.fast}
	for i := range s.open {
		if s.slots[i].room(window, alone) > 0 {
			c.free++
		}
	}
	return c
}

// room returns how many more units l may hold.
func (l *slot) room(window int, alone bool) int {
	if l.held > 0 && (alone || l.alone || l.stalled) {
		return 0
	}
	if alone {
		return 1
	}
	return max(window-l.held, 0)
}

// collect moves what finished into done and, when offer is set, lists in free the slots to offer. The empty slots come first, once each, and
// empty is their number; then come further places, one a slot in each round, until every slot could hold window units.
func (s *slots) collect(done []finished, free []int, window int, offer, alone bool) (_ []finished, _ []int, empty int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	done, s.done = s.done, done[:0]
	s.notifyOn = never
	select {
	case <-s.signal: // drop a stale signal for the units just collected
	default:
	}
	free = free[:0]
	if !offer {
		return done, free, 0
	}
	for i := range s.open {
		if s.slots[i].held == 0 {
			free = append(free, i)
		}
	}
	empty = len(free)
	if alone {
		return done, free, empty
	}
	for round := 1; round <= window; round++ {
		for i := range s.open {
			l := &s.slots[i]
			if room := l.room(window, false); l.held == 0 && room > round || l.held > 0 && room >= round {
				free = append(free, i)
			}
		}
	}
	return done, free, empty
}

// release marks every unit that has not started as finished, to be released uncounted.
func (s *slots) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.slots {
		s.releaseWaiting(&s.slots[i])
	}
	s.notify()
}

// releaseWaiting is release for one slot. The caller holds mu.
func (s *slots) releaseWaiting(l *slot) {
	for l.next < len(l.units) {
		s.releaseUnit(l, l.take())
	}
}

// take removes the oldest unit that has not started.
func (l *slot) take() *model.Unit {
	u := l.units[l.next].unit
	l.units[l.next].unit = nil
	l.next++
	return u
}

func (s *slots) releaseUnit(l *slot, u *model.Unit) {
	s.done = append(s.done, released(u))
	for _, follower := range u.Following {
		s.done = append(s.done, released(follower))
	}
	s.unfinished--
	l.held--
	if !l.slow {
		s.fast--
	}
}
