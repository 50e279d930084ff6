package host

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"parley/broker"
)

// How long a circuit breaker stays open. Each pause in a row is twice the one before.
const (
	notStartedFirst = time.Second // after ErrNotStarted
	notStartedLast  = 30 * time.Second
	noAnswerFirst   = 100 * time.Millisecond // after any other fault
	noAnswerLast    = 5 * time.Second
)

// circuitBreaker stops receiving for one plugin while its attempts end with a fault: any message received would only be released. After each
// pause, the next attempts test whether the plugin has recovered.
type circuitBreaker struct {
	base      time.Time    // origin of openUntil, so that wall clock changes have no effect
	openUntil atomic.Int64 // nanoseconds; 0: the last attempt had no fault. Written under the monitor's mu

	lastPause time.Duration // guarded by the monitor's mu, as is fault
	fault     string        // of the last attempt; "" when it had none
}

// open reports whether nothing may be received now.
func (b *circuitBreaker) open() bool {
	until := b.openUntil.Load()
	return until != 0 && time.Since(b.base) < time.Duration(until)
}

// retryAt returns when the plugin is tried again, or the zero time when the last attempt had no fault.
func (b *circuitBreaker) retryAt() time.Time {
	if until := b.openUntil.Load(); until != 0 {
		return b.base.Add(time.Duration(until))
	}
	return time.Time{}
}

// nextPause returns how long the breaker stays open after fault.
func (b *circuitBreaker) nextPause(fault error) time.Duration {
	first, last := noAnswerFirst, noAnswerLast
	if errors.Is(fault, ErrNotStarted) {
		first, last = notStartedFirst, notStartedLast
	}
	b.lastPause = min(max(2*b.lastPause, first), last)
	return b.lastPause
}

// attemptEnded updates the breaker with an attempt's result. before is what openUntil was when the attempt began.
func (m *monitor) attemptEnded(res *Result, before int64) {
	switch {
	case res.Fault != nil:
		m.openBreaker(res.Fault, before)
	case before != 0 && res.Settlement.Verdict != broker.VerdictRelease:
		m.closeBreaker(before)
	}
}

// openBreaker stops receiving after an attempt with a fault, has the readers release their prefetched units, and logs a fault that is new. An
// attempt that began before the breaker last opened changes nothing.
func (m *monitor) openBreaker(fault error, before int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.breaker.openUntil.Load() != before {
		return
	}
	pause := m.breaker.nextPause(fault)
	m.breaker.openUntil.Store(int64(time.Since(m.breaker.base) + pause))
	isNew := m.breaker.fault != fault.Error()
	m.breaker.fault, m.lastErr = fault.Error(), fault.Error()
	for _, r := range m.readers {
		r.retire()
	}
	m.host.poller.schedule(m, wakeUp{at: time.Now().Add(pause)})
	if isNew {
		m.host.cfg.Log.Error("the plugin cannot handle messages; they wait without counting attempts until it recovers",
			slog.String("queue", m.queue), slog.String("plugin", m.name), slog.Any("error", fault), slog.Duration("pause", pause))
	}
}

// closeBreaker lets the plugin receive as usual after an attempt without a fault.
func (m *monitor) closeBreaker(before int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.breaker.openUntil.Load() != before {
		return
	}
	m.breaker.openUntil.Store(0)
	m.breaker.lastPause, m.breaker.fault, m.lastErr = 0, "", ""
	m.host.cfg.Log.Info("the plugin recovered and handles messages again", slog.String("queue", m.queue), slog.String("plugin", m.name))
}

// replaced resets the breaker after a version change, so that the new version receives at once.
func (m *monitor) replaced() {
	m.mu.Lock()
	m.mayHaveIdleInstance, m.idleSince = true, time.Now()
	rested := m.breaker.openUntil.Swap(0) != 0
	if rested {
		m.breaker.lastPause, m.breaker.fault, m.lastErr = 0, "", ""
	}
	m.mu.Unlock()
	if rested {
		m.wake(true)
	}
}
