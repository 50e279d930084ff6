package host

import "time"

// IdleCloser is an optional interface of a Runner that keeps idle instances. The host keeps one instance when a queue's last reader closes, and
// none after a minute of idleness. So a burst leaves no memory behind, and an idle plugin costs only its compiled code.
type IdleCloser interface {
	// CloseIdle closes idle instances until at most keep are left. It is safe for concurrent use, also with Run.
	CloseIdle(keep int)
}

// WarmPool is implemented by a Runner that knows when it last used each instance. The host then keeps all that were used in the last minute, so that
// the next burst does not start them again.
type WarmPool interface {
	// CloseUnused closes the idle instances that no attempt used for at least that long. It is safe for concurrent use, also with Run.
	CloseUnused(idle time.Duration)
}

// closeUnused lets a warm pool shrink to what the last minute needed.
func (m *monitor) closeUnused() {
	if pool, ok := m.runner.Load().runner.(WarmPool); ok {
		pool.CloseUnused(idleInstanceTimeout)
	}
}

// idleInstanceTimeout is how long an idle queue keeps its last instance: starting one takes milliseconds.
const idleInstanceTimeout = time.Minute

func closeIdle(r Runner, keep int) {
	if c, ok := r.(IdleCloser); ok {
		c.CloseIdle(keep)
	} else if t, ok := r.(Trimmer); ok {
		t.Trim(keep)
	}
}

// stopped closes all idle instances but one after the last reader has stopped. Readers that found nothing do not count, since polls may open one
// now and then.
func (m *monitor) stopped() {
	units := m.count.units.Load()
	m.mu.Lock()
	last := len(m.readers) == 0 && units != m.unitsBefore
	if last {
		m.mayHaveIdleInstance, m.idleSince, m.unitsBefore = true, time.Now(), units
	}
	m.mu.Unlock()
	p := m.runner.Load()
	if _, warm := p.runner.(WarmPool); last && !warm {
		closeIdle(p.runner, 1)
	}
}

// closeIdleInstance closes the last instance of a queue that has been idle for long.
func (m *monitor) closeIdleInstance(now time.Time) {
	m.mu.Lock()
	due := m.mayHaveIdleInstance && len(m.readers) == 0 && now.Sub(m.idleSince) >= idleInstanceTimeout
	if due {
		m.mayHaveIdleInstance = false
	}
	m.mu.Unlock()
	if due {
		closeIdle(m.runner.Load().runner, 0)
	}
}
