package host

import (
	"log/slog"
	"slices"
	"sync"
	"time"
)

// State is the state of a queue monitor (AC-6).
type State string

// The states of a queue monitor.
const (
	Inactive          State = "INACTIVE"           // nothing is ready, or nothing may be started
	Notified          State = "NOTIFIED"           // work waits and a reader was started
	ReceivesOccurring State = "RECEIVES_OCCURRING" // readers receive and run
)

// maxReadersPerQueue is how many readers a host has on one queue. Each has its own call under way, so that one runs units while the other waits
// for the broker.
const maxReadersPerQueue = 2

// limitPause is the longest that activation waits before retrying when max_queue_readers leaves it no slot.
const limitPause = time.Second

// wakeUp is when an activation is to be woken.
type wakeUp struct {
	at     time.Time
	ifWork bool // only if its queue has work: otherwise the next arrival wakes it
}

// activation decides when the readers of one queue start and stop, and how many slots each asks for. It starts a reader when work waits, and
// the reader asks to stop when there is none. It has no goroutine of its own, and makes no call to the broker.
type activation struct {
	runReader   func(*readerControl) // returns when that reader has ended
	mayReceive  func() bool          // false before Run, and while the plugin's circuit breaker is open
	wakeLater   func(wakeUp)
	onNoReader  func() // called after the last reader has ended
	tasks       *taskGroup
	hostReaders *readerCount
	count       *counters
	log         *pluginLog

	mu           sync.Mutex       // guards everything below
	max          int              // max_queue_readers
	readers      []*readerControl // in the order of their start
	off          bool             // a reader found the queue off, and the log says so
	paused       bool             // activation is off
	draining     bool
	onDrained    func()        // called once, when the last reader of a removed plugin has closed
	limitedUntil time.Time     // no reader is started before it: all slots were taken
	limitedFor   time.Duration // length of the pause that ends at limitedUntil
	startPending bool          // start a reader as soon as a closing one has closed
	rebalancing  bool          // max changed, and readers from before the change are still open
	lastStart    time.Time     // last reader's start
}

// wake makes a reader check the queue: an open one with a free slot, else a new one. probe means that no notification came, so a reader that
// finds nothing closes at once.
func (a *activation) wake(probe bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.wakeExcept(nil, probe)
}

// wakeAnother wakes a reader other than r, because r has no free slot or left messages waiting.
func (a *activation) wakeAnother(r *readerControl) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !r.stopping {
		a.wakeExcept(r, false)
	}
}

// wakeExcept is wake for a caller that holds mu. It passes over except, which may be nil.
func (a *activation) wakeExcept(except *readerControl, probe bool) {
	if !a.mayStart() {
		return
	}
	for _, r := range a.readers {
		if r != except && !r.stopping && r.hasFreeSlot.Load() {
			r.woken.send()
			return
		}
	}
	a.startReader(probe)
}

// endBatchWait has the readers run the messages that they hold for a batch.
func (a *activation) endBatchWait() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range a.readers {
		r.isHurried.Store(true)
		r.woken.send()
	}
}

// mayStart reports whether readers may start at all. The caller holds mu.
func (a *activation) mayStart() bool {
	return !a.draining && !a.paused && a.max > 0 && a.mayReceive()
}

// startReader starts a reader, unless this host has as many as it may or all slots were taken a moment ago. When others are still closing, it starts
// as soon as one has. The caller holds mu.
func (a *activation) startReader(probe bool) {
	open, wanted := 0, a.max
	for _, r := range a.readers {
		if r.stopping {
			continue
		}
		open++
		wanted -= r.wantedSlots
	}
	allowed := min(a.max, maxReadersPerQueue)
	if open >= allowed || len(a.readers) >= 2*maxReadersPerQueue {
		a.startPending = a.startPending || open < allowed
		return
	}
	if !a.limitedUntil.IsZero() && time.Now().Before(a.limitedUntil) {
		a.count.limited.Add(1)
		return
	}
	if open == 0 {
		wanted = (a.max + allowed - 1) / allowed
	}
	r := newReaderControl(max(wanted, 1), probe)
	a.readers = append(a.readers, r)
	a.lastStart = time.Now()
	a.count.started.Add(1)
	a.hostReaders.Add(1)
	a.tasks.start(func() {
		defer func() { // a Runner may call runtime.Goexit
			if left := a.removed(r); left == 0 {
				a.onNoReader()
			}
		}()
		a.runReader(r)
	})
}

// stopIfIdle lets r close, unless a wake-up came for it meanwhile. Then it reports false, and r goes on.
func (a *activation) stopIfIdle(r *readerControl) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	select {
	case <-r.woken:
		return false
	default:
	}
	r.stopping = true
	return true
}

// removed takes r out of the readers, and starts the reader that was waiting for r to close.
func (a *activation) removed(r *readerControl) (left int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.readers = slices.DeleteFunc(a.readers, func(o *readerControl) bool { return o == r })
	a.count.stopped.Add(1)
	a.hostReaders.Add(-1)
	if a.startPending && a.mayStart() {
		a.startPending = false
		a.startReader(false)
	}
	a.rebalance()
	a.reportDrained()
	return len(a.readers)
}

// rebalance redistributes the slots after a change of max_queue_readers. Once the readers from before the change have closed, those that got fewer
// slots than they wanted open again. The caller holds mu.
func (a *activation) rebalance() {
	if !a.rebalancing || slices.ContainsFunc(a.readers, func(r *readerControl) bool { return r.stopping }) {
		return
	}
	a.rebalancing = false
	for _, r := range a.readers {
		if int(r.grantedSlots.Load()) < r.wantedSlots {
			r.retire()
			a.startPending = true
		}
	}
}

// turnedOff notes that the queue is off, and logs it once.
func (a *activation) turnedOff() {
	a.mu.Lock()
	was := a.off
	a.off = true
	a.mu.Unlock()
	if !was {
		a.log.write(slog.LevelWarn, "queue is off; its readers stop")
	}
}

// readerOpened notes that the queue is on.
func (a *activation) readerOpened() {
	a.mu.Lock()
	was := a.off
	a.off, a.limitedUntil = false, time.Time{}
	a.mu.Unlock()
	if was {
		a.log.write(slog.LevelInfo, "queue is on; its readers start")
	}
}

// idle reports whether the poller should check the queue because it has no reader.
func (a *activation) idle() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.readers) == 0 && a.mayStart()
}

// limitReached closes a reader for which other readers leave no slot, and schedules a later retry.
func (a *activation) limitReached(r *readerControl) {
	a.count.limited.Add(1)
	now := time.Now()
	a.mu.Lock()
	r.retire()
	hasOther := slices.ContainsFunc(a.readers, func(other *readerControl) bool { return !other.stopping }) // another reader, which holds this host's share
	switch {
	case hasOther, !a.hostReaders.sharesEarly():
		a.limitedFor = limitPause
	case now.Sub(a.limitedUntil) > limitPause:
		a.limitedFor = firstSharePause
	default:
		a.limitedFor = min(2*a.limitedFor, limitPause)
	}
	a.limitedUntil = now.Add(a.limitedFor)
	next := wakeUp{at: a.limitedUntil, ifWork: a.limitedFor < limitPause}
	a.mu.Unlock()
	a.wakeLater(next)
}

func (a *activation) maxSlots() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.max
}

// describe fills in the fields of i that activation knows.
func (a *activation) describe(i *MonitorInfo) {
	a.mu.Lock()
	defer a.mu.Unlock()
	i.Off, i.Paused, i.MaxReaders, i.Readers, i.LastActivated = a.off, a.paused, a.max, len(a.readers), a.lastStart
	i.State = Inactive
	for _, r := range a.readers {
		i.Slots += int(r.grantedSlots.Load())
		i.IsGathering = i.IsGathering || r.isGathering.Load()
		switch phase(r.phase.Load()) {
		case phaseReceiving:
			i.State = ReceivesOccurring
		case phaseOpening:
			if i.State == Inactive {
				i.State = Notified
			}
		case phaseIdle:
		}
	}
}
