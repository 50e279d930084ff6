package host

import (
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"parley/broker"
)

// consequences is the number of broker.Consequence values.
const consequences = int(broker.Postponed) + 1

// counters is what a monitor counts. Safe for concurrent use.
type counters struct {
	started, stopped, limited, errors, leaseLosses atomic.Int64
	turns, empty, units, running, waiting          atomic.Int64

	settled [consequences]atomic.Int64
}

func (c *counters) turn(units int, waiting int64) {
	c.turns.Add(1)
	if units == 0 {
		c.empty.Add(1)
	} else {
		c.units.Add(int64(units))
	}
	c.waiting.Store(waiting)
}

// MonitorInfo is a snapshot of one queue monitor (AC-18). Counters count from the start of the host.
type MonitorInfo struct {
	Queue, Plugin string
	Digest        string // of the plugin's module
	State         State
	Off           bool // the queue is off
	Paused        bool // activation is off
	MaxReaders    int  // slots all hosts together may have
	Readers       int  // readers open here
	Slots         int  // slots they were granted
	Running       int  // attempts that run now
	Window        int  // maximum units prefetched per slot, derived from measured latency
	UnitTime      time.Duration
	Waiting       int64 // ready messages at the last settle-and-fetch call
	Idle, Busy    int   // instances of the plugin; 0 when the runner keeps none
	SparesMade    int64 // spare instances created to replace ones that attempts lost
	SparesTaken   int64 // spare instances that an attempt then used

	Compilation *Compilation // of the plugin's module; nil before that, and when the runner compiles nothing
	Inspection  *Inspection  // nil when the runner is not Inspected

	ReadersStarted int64
	ReadersStopped int64
	LimitReached   int64 // reader starts denied by the limit (AC-11)
	Errors         int64
	LeaseLosses    int64
	Turns          int64
	EmptyTurns     int64
	Units          int64                        // units delivered
	Settled        map[broker.Consequence]int64 // settled units by consequence; every consequence is present

	Fault         string    // why the plugin cannot handle messages; "" if it can, or has not run yet
	RetryAt       time.Time // when the plugin is retried after a fault; zero: no fault
	LastError     string    // "" when the last call succeeded
	LastActivated time.Time // zero: never
	LastEmpty     time.Time // last fetch that found nothing; zero: never

	waitsFor string
}

// Pooled is a Runner that keeps instances.
type Pooled interface {
	// Instances returns the number of idle and busy instances.
	Instances() (idle, busy int)
}

// Compiled is a Runner that compiles its module.
type Compiled interface {
	// Compilation describes the module's compilation, or returns nil until it is done.
	Compilation() *Compilation
}

// Compilation is how a module was compiled.
type Compilation struct {
	Took   time.Duration
	Cached bool // the code was in the cache folder
}

// Monitors returns all queue monitors, sorted by queue. Safe for concurrent use, before, during and after Run.
func (h *Host) Monitors() []MonitorInfo {
	monitors := h.allMonitors()
	infos := make([]MonitorInfo, 0, len(monitors))
	for _, m := range monitors {
		infos = append(infos, m.info())
	}
	slices.SortFunc(infos, func(a, b MonitorInfo) int { return strings.Compare(a.Queue, b.Queue) })
	return infos
}

func (m *monitor) info() MonitorInfo {
	c := m.count
	p := m.runner.Load()
	i := MonitorInfo{
		Queue: m.queue, Plugin: m.name, Digest: p.digest,
		Running: int(c.running.Load()), Window: m.window(), Waiting: c.waiting.Load(),
		ReadersStarted: c.started.Load(), ReadersStopped: c.stopped.Load(), LimitReached: c.limited.Load(),
		Errors: c.errors.Load(), LeaseLosses: c.leaseLosses.Load(),
		Turns: c.turns.Load(), EmptyTurns: c.empty.Load(), Units: c.units.Load(),
		Settled: make(map[broker.Consequence]int64, consequences),
	}
	i.UnitTime, _ = m.latency.expected()
	for k := range c.settled {
		i.Settled[broker.Consequence(k)] = c.settled[k].Load()
	}
	if pool, ok := p.runner.(Pooled); ok {
		i.Idle, i.Busy = pool.Instances()
	}
	if s, ok := p.runner.(Spared); ok {
		i.SparesMade, i.SparesTaken = s.Spares()
	}
	if c, ok := p.runner.(Compiled); ok {
		i.Compilation = c.Compilation()
	}
	if r, ok := p.runner.(Inspected); ok {
		i.Inspection = new(r.Inspect())
	}
	m.mu.Lock()
	maxReaders := m.max
	m.mu.Unlock()
	i.waitsFor = m.waitsFor(p, i.Running, maxReaders) // takes the locks of the runner and the database
	m.mu.Lock()
	defer m.mu.Unlock()
	i.Off, i.Paused, i.MaxReaders, i.Readers = m.off, m.paused, m.max, len(m.readers)
	i.LastError, i.LastActivated, i.LastEmpty = m.lastErr, m.lastStart, m.lastEmpty
	i.Fault, i.RetryAt = m.breaker.fault, m.breaker.retryAt()
	i.State = Inactive
	for _, r := range m.readers {
		i.Slots += int(r.grantedSlots.Load())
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
	return i
}
