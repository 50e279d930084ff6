package host

import (
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"parley/internal/workflow"
	"parley/internal/workflow/journal"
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

// limitPause is the longest that a monitor waits before retrying when max_queue_readers leaves it no slot.
const limitPause = time.Second

// monitor is the queue monitor of one activated queue. It starts readers when work waits, and they close by themselves when there is none. It has
// no goroutine of its own.
type monitor struct {
	host    *Host
	name    string // of the plugin
	queue   string
	top     int
	noState bool // fetch no state
	runner  atomic.Pointer[plugin]
	latency latencyEstimate
	streak  runStreak
	count   *counters
	breaker circuitBreaker
	jobs    runningJobs

	workflows workflow.Engine
	pinned    PinnedVersions

	throttle            throttle
	maxPostponement     time.Duration
	maxUnanswered       int
	warnedOfLimit       atomic.Value // the last Outage.Limit that was logged
	backoffs            *backoffWatcher
	failWhenUnavailable bool
	database            Database
	recorder            Recorder // nil: none

	spareWanted atomic.Bool // the plugin waits for a spare, or it is being made

	mu                  sync.Mutex // guards everything below
	max                 int        // max_queue_readers
	readers             []*reader  // in the order of their start
	off                 bool       // a reader found the queue off, and the log says so
	paused              bool       // activation is off
	draining            bool
	onDrained           func()        // called once, when the last reader of a removed plugin has closed
	limitedUntil        time.Time     // no reader is started before it: all slots were taken
	limitedFor          time.Duration // length of the pause that ends at limitedUntil
	startPending        bool          // start a reader as soon as a closing one has closed
	rebalancing         bool          // max changed, and readers from before the change are still open
	lastErr             string
	lastStart           time.Time // last reader's start
	lastEmpty           time.Time // last empty turn
	mayHaveIdleInstance bool      // the plugin may still hold an idle instance
	idleSince           time.Time // when the last reader that had work closed
	unitsBefore         int64     // units delivered as of idleSince
}

// plugin is a Runner with its digest, swapped as one.
type plugin struct {
	runner   Runner
	digest   string
	versions Versioned // runner, if it implements Versioned
	callsOut bool      // see Caller
	isolated bool      // see Isolated
}

func newMonitor(h *Host, p *PluginConfig) *monitor {
	m := &monitor{host: h, name: p.Name, queue: p.Queue, top: p.Top, noState: p.NoState, max: max(p.MaxReaders, 0)}
	m.maxPostponement, m.failWhenUnavailable, m.database = p.MaxPostponement, p.FailWhenUnavailable, p.Database
	m.maxUnanswered, m.count, m.backoffs = p.MaxUnanswered, new(counters), new(backoffWatcher)
	if h.cfg.Recorder != nil {
		m.recorder = h.cfg.Recorder(m.name, m.queue)
	}
	m.workflows.Store, _ = h.cfg.Readers.(journal.Store)
	m.workflows.Warn = h.cfg.Log.Warn
	m.pinned = p.Pinned
	m.breaker.base = time.Now()
	m.mayHaveIdleInstance, m.idleSince = true, m.breaker.base // a Runner may start with an instance
	m.runner.Store(newPlugin(p.Runner))
	return m
}

// wake makes a reader check the queue: an open one with a free slot, else a new one. probe means that no notification came, so a reader that
// finds nothing closes at once.
func (m *monitor) wake(probe bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.mayStart() {
		return
	}
	for _, r := range m.readers {
		if r.hasFreeSlot.Load() && !r.stopping {
			r.wake()
			return
		}
	}
	m.startReader(probe)
}

// wakeAnother wakes a reader other than r, because r has no free slot or left messages waiting.
func (m *monitor) wakeAnother(r *reader) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.mayStart() || r.stopping {
		return
	}
	for _, o := range m.readers {
		if o != r && !o.stopping && o.hasFreeSlot.Load() {
			o.wake()
			return
		}
	}
	m.startReader(false)
}

// mayStart reports whether readers may start at all. The caller holds mu.
func (m *monitor) mayStart() bool {
	return m.host.started.Load() && !m.draining && !m.paused && m.max > 0 && !m.breaker.open()
}

// startReader starts a reader, unless this host has as many as it may or all slots were taken a moment ago. When others are still closing, it starts
// as soon as one has. The caller holds mu.
func (m *monitor) startReader(probe bool) {
	open, wanted := 0, m.max
	for _, r := range m.readers {
		if r.stopping {
			continue
		}
		open++
		wanted -= r.wantedSlots
	}
	allowed := min(m.max, maxReadersPerQueue)
	if open >= allowed || len(m.readers) >= 2*maxReadersPerQueue {
		m.startPending = m.startPending || open < allowed
		return
	}
	if !m.limitedUntil.IsZero() && time.Now().Before(m.limitedUntil) {
		m.count.limited.Add(1)
		return
	}
	if open == 0 {
		wanted = (m.max + allowed - 1) / allowed
	}
	r := newReader(m, max(wanted, 1), probe)
	m.readers = append(m.readers, r)
	m.lastStart = r.started
	m.count.started.Add(1)
	m.host.readers.Add(1)
	m.host.tasks.start(r.run)
}

// stopIfIdle lets r close, unless a wake-up came for it meanwhile. Then it reports false, and r goes on.
func (m *monitor) stopIfIdle(r *reader) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	select {
	case <-r.woken:
		return false
	default:
	}
	r.stopping = true
	return true
}

// removed takes r out of the monitor's readers, and starts the reader that was waiting for r to close.
func (m *monitor) removed(r *reader) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.readers = slices.DeleteFunc(m.readers, func(o *reader) bool { return o == r })
	m.count.stopped.Add(1)
	m.host.readers.Add(-1)
	if m.startPending && m.mayStart() {
		m.startPending = false
		m.startReader(false)
	}
	m.rebalance()
	m.reportDrained()
}

// rebalance redistributes the slots after a change of max_queue_readers. Once the readers from before the change have closed, those that got fewer
// slots than they wanted open again. The caller holds mu.
func (m *monitor) rebalance() {
	if !m.rebalancing {
		return
	}
	for _, r := range m.readers {
		if r.stopping {
			return
		}
	}
	m.rebalancing = false
	for _, r := range m.readers {
		if int(r.grantedSlots.Load()) < r.wantedSlots {
			r.retire()
			m.startPending = true
		}
	}
}

// turnedOff notes that the queue is off, and logs it once.
func (m *monitor) turnedOff() {
	m.mu.Lock()
	was := m.off
	m.off = true
	m.mu.Unlock()
	if !was {
		m.host.cfg.Log.Warn("queue is off; its readers stop", slog.String("queue", m.queue), slog.String("plugin", m.name))
	}
}

// readerOpened notes that the queue is on and that the last error is over.
func (m *monitor) readerOpened() {
	m.mu.Lock()
	was := m.off
	m.off, m.lastErr, m.limitedUntil = false, m.breaker.fault, time.Time{}
	m.mu.Unlock()
	if was {
		m.host.cfg.Log.Info("queue is on; its readers start", slog.String("queue", m.queue), slog.String("plugin", m.name))
	}
}

// failed notes an error and logs it, at most once a second.
func (m *monitor) failed(what string, err error) {
	m.count.errors.Add(1)
	m.mu.Lock()
	m.lastErr = err.Error()
	m.mu.Unlock()
	m.host.limitedLog.write(slog.LevelError, "error "+m.queue, 1, what,
		slog.String("queue", m.queue), slog.String("plugin", m.name), slog.Any("error", err))
}

// sawEmpty notes an empty turn.
func (m *monitor) sawEmpty(at time.Time) {
	m.mu.Lock()
	m.lastEmpty = at
	m.mu.Unlock()
}

// idle reports whether the poller should check the queue because it has no reader.
func (m *monitor) idle() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.readers) == 0 && m.mayStart()
}

// drain has every reader finish what it runs, and lets none start. It does not wait for them.
func (m *monitor) drain() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.draining = true
	for _, r := range m.readers {
		r.retire()
	}
}

// pause turns activation off or on again (AC-17). While it is off, running attempts finish and nothing new is received.
func (m *monitor) pause(off bool) {
	m.mu.Lock()
	m.paused = off
	if off {
		for _, r := range m.readers {
			r.retire()
		}
	}
	m.mu.Unlock()
	if !off {
		m.wake(true)
	}
}

// setMax changes max_queue_readers (AC-17). Running attempts go on, and new readers start under the new number.
func (m *monitor) setMax(n int) {
	m.mu.Lock()
	m.max, m.rebalancing, m.limitedUntil = n, true, time.Time{}
	for _, r := range m.readers {
		r.retire()
	}
	m.mu.Unlock()
	m.wake(true)
}
