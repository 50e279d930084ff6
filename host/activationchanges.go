package host

import "time"

// These methods change an activation from outside: for an operator, a reload, a shutdown or the circuit breaker.

// drain has every reader finish what it runs, and lets none start. It does not wait for them.
func (a *activation) drain() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.draining = true
	a.retireAll()
}

// pause turns activation off or on again (AC-17). While it is off, running attempts finish and nothing new is received.
func (a *activation) pause(off bool) {
	a.mu.Lock()
	a.paused = off
	if off {
		a.retireAll()
	}
	a.mu.Unlock()
	if !off {
		a.wake(true)
	}
}

// setMax changes max_queue_readers (AC-17). Running attempts go on, and new readers start under the new number.
func (a *activation) setMax(n int) {
	a.mu.Lock()
	a.max, a.rebalancing, a.limitedUntil = n, true, time.Time{}
	a.retireAll()
	a.mu.Unlock()
	a.wake(true)
}

// remove drains, and calls onDrained when the last reader has closed.
func (a *activation) remove(onDrained func()) {
	a.drain()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.onDrained = onDrained
	a.reportDrained()
}

// reportDrained calls onDrained if that is due. The caller holds mu.
func (a *activation) reportDrained() {
	if report := a.onDrained; report != nil && len(a.readers) == 0 {
		a.onDrained = nil
		report()
	}
}

// suspend has the readers release their prefetched units and close, and tries again after pause.
func (a *activation) suspend(pause time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.retireAll()
	a.wakeLater(wakeUp{at: time.Now().Add(pause)})
}

// claimFreedSlots opens the readers again, because the plugin's predecessor held slots of max_queue_readers until now.
func (a *activation) claimFreedSlots() {
	a.mu.Lock()
	a.limitedUntil, a.rebalancing = time.Time{}, true
	a.rebalance()
	a.mu.Unlock()
	a.wake(true)
}

// retireAll is for a caller that holds mu.
func (a *activation) retireAll() {
	for _, r := range a.readers {
		r.retire()
	}
}
