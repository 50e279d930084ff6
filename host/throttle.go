package host

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"parley/internal/model"
)

// The throttle engages when at least this many attempts, for at least this long, were all postponed by open circuit breakers.
const (
	throttleAttempts = 5
	throttleAfter    = time.Second
)

// throttle runs one attempt of a plugin at a time while its destinations are down, and doubles that with each commit. Without it, every worker
// would spin through the backlog during the outage and then hit the recovering service at once.
type throttle struct {
	armed atomic.Bool // streak or limit is not zero, so the common path needs no lock

	mu          sync.Mutex // guards everything below
	streak      int        // attempts in a row that met an open breaker
	streakSince time.Time
	limit       int // attempts at once; 0: no limit
	running     int // attempts admitted under a limit
	waiting     []chan struct{}
}

// admit waits until an attempt may run, ctx ends or the reader retires. counted says that the attempt counts against the limit.
func (t *throttle) admit(ctx context.Context, retired <-chan struct{}) (counted, ok bool) {
	if !t.armed.Load() {
		return false, true
	}
	t.mu.Lock()
	if t.limit == 0 {
		t.mu.Unlock()
		return false, true
	}
	admitted := make(chan struct{})
	t.waiting = append(t.waiting, admitted)
	t.admitWaiting()
	t.mu.Unlock()
	select {
	case <-admitted:
		return true, true
	case <-ctx.Done():
	case <-retired:
	}
	t.withdraw(admitted)
	return false, false
}

// withdraw takes a waiting attempt off the wait list, or frees the permit that it got meanwhile.
func (t *throttle) withdraw(admitted chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := slices.Index(t.waiting, admitted); i >= 0 {
		t.waiting = slices.Delete(t.waiting, i, i+1)
		return
	}
	t.running--
	t.admitWaiting()
}

// ended adjusts the limit to the result of an attempt.
func (t *throttle) ended(res *Result, counted bool) {
	if !counted && !res.CircuitOpen && !t.armed.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if counted {
		t.running--
	}
	switch verdict := res.Settlement.Verdict; {
	case res.CircuitOpen && (res.Outage == nil || !res.Outage.Partial):
		if t.streak++; t.streak == 1 {
			t.streakSince = time.Now()
		}
		if t.streak >= throttleAttempts && time.Since(t.streakSince) >= throttleAfter {
			t.limit = 1
		}
	case verdict == model.VerdictPostpone || verdict == model.VerdictRelease: // a failed probe says nothing new
	case verdict == model.VerdictCommit && t.limit > MaxReadersLimit/2:
		t.streak, t.limit = 0, 0
	case verdict == model.VerdictCommit:
		t.streak, t.limit = 0, 2*t.limit
	default:
		t.streak = 0
	}
	t.armed.Store(t.streak > 0 || t.limit > 0)
	t.admitWaiting()
}

// admitWaiting lets waiting attempts run as far as the limit allows. The caller holds mu.
func (t *throttle) admitWaiting() {
	for len(t.waiting) > 0 && (t.limit == 0 || t.running < t.limit) {
		t.running++
		close(t.waiting[0])
		t.waiting = t.waiting[1:]
	}
}
