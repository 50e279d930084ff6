package host

import (
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"parley/internal/model"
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
	onOpen func(pause time.Duration) // stops the readers; called under mu, so that a reset cannot overtake it
	log    *pluginLog

	base      time.Time    // origin of openUntil, so that wall clock changes have no effect
	openUntil atomic.Int64 // nanoseconds; 0: the last attempt had no fault. Written under mu

	mu        sync.Mutex // guards everything below
	lastPause time.Duration
	fault     string // of the last attempt; "" when it had none
}

// open reports whether nothing may be received now.
func (b *circuitBreaker) open() bool {
	until := b.openUntil.Load()
	return until != 0 && time.Since(b.base) < time.Duration(until)
}

// state identifies the latest opening, for attemptEnded. It is 0 if the last attempt had no fault.
func (b *circuitBreaker) state() int64 { return b.openUntil.Load() }

// nextPause returns how long the breaker stays open after fault.
func (b *circuitBreaker) nextPause(fault error) time.Duration {
	first, last := noAnswerFirst, noAnswerLast
	if errors.Is(fault, model.ErrNotStarted) {
		first, last = notStartedFirst, notStartedLast
	}
	b.lastPause = min(max(2*b.lastPause, first), last)
	return b.lastPause
}

// attemptEnded updates the breaker with an attempt's result. before is the state when the attempt began.
func (b *circuitBreaker) attemptEnded(res *Result, before int64) {
	switch {
	case res.Fault != nil:
		b.trip(res.Fault, before)
	case before != 0 && res.Settlement.Verdict != model.VerdictRelease:
		b.close(before)
	}
}

// trip stops receiving after an attempt with a fault, has the readers release their prefetched units, and logs a fault that is new. An
// attempt that began before the breaker last opened changes nothing.
func (b *circuitBreaker) trip(fault error, before int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.openUntil.Load() != before {
		return
	}
	pause := b.nextPause(fault)
	b.openUntil.Store(int64(time.Since(b.base) + pause))
	isNew := b.fault != fault.Error()
	b.fault = fault.Error()
	b.log.clearError() // the fault is newer
	b.onOpen(pause)
	if isNew {
		b.log.write(slog.LevelError, "the plugin cannot handle messages; they wait without counting attempts until it recovers",
			slog.Any("error", fault), slog.Duration("pause", pause))
	}
}

// close lets the plugin receive as usual after an attempt without a fault.
func (b *circuitBreaker) close(before int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.openUntil.Load() != before {
		return
	}
	b.forgetFault()
	b.log.write(slog.LevelInfo, "the plugin recovered and handles messages again")
}

// reset closes the breaker after a version change, and reports whether the old version had a fault.
func (b *circuitBreaker) reset() (hadFault bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if hadFault = b.state() != 0; hadFault {
		b.forgetFault()
	}
	return hadFault
}

// forgetFault is for a caller that holds mu.
func (b *circuitBreaker) forgetFault() {
	b.openUntil.Store(0)
	b.lastPause, b.fault = 0, ""
	b.log.clearError()
}

// lastFault returns the fault of the last attempt and when the plugin is tried again, or zero values if it had none.
func (b *circuitBreaker) lastFault() (string, time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if until := b.openUntil.Load(); until != 0 {
		return b.fault, b.base.Add(time.Duration(until))
	}
	return "", time.Time{}
}
