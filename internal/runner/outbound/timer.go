package outbound

import (
	"sync"
	"time"
)

// callTimer enforces limits.http_time, on the whole call or on each wait for the server.
type callTimer struct {
	limit    time.Duration
	perWait  bool          // see Rules.limitStalls
	maxLimit time.Duration // see Rules.MaxTime

	mu         sync.Mutex
	timer      *time.Timer   // nil unless the call is in flight
	since      time.Time     // when used was last updated
	used       time.Duration // of limit
	longest    time.Duration
	pauses     int
	uploadTime time.Duration // what the server may need to read the request so far
	asked      time.Duration // the handler's own timeout
	isUnsafe   bool          // the request may have been sent, and the server would do its work again for a repeat
	isProbe    bool          // its breaker decides how long it may take
}

// adjust counts the time up to now, applies change, and sets the timer to what is left.
func (t *callTimer) adjust(change func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	if t.timer != nil && t.pauses == 0 {
		t.timer.Stop()
		t.used += now.Sub(t.since)
	}
	t.since, t.longest = now, max(t.longest, t.used)
	change()
	if t.timer != nil && t.pauses == 0 {
		t.timer.Reset(t.extendedLimit() - t.used)
	}
}

func (t *callTimer) extendedLimit() time.Duration {
	if t.isUnsafe {
		return max(t.limit, t.maxLimit)
	}
	wanted := t.limit + t.uploadTime
	if !t.isProbe {
		wanted = max(wanted, t.asked)
	}
	return max(t.limit, min(wanted, t.maxLimit))
}

// currentLimit returns the limit with the time for the upload.
func (t *callTimer) currentLimit() (limit time.Duration) {
	t.adjust(func() { limit = t.extendedLimit() })
	return limit
}

// waited returns how much of its limit the call has used.
func (t *callTimer) waited() (used time.Duration) {
	t.adjust(func() { used = t.used })
	return used
}

// sent notes that the transport has taken n more bytes of the request.
func (t *callTimer) sent(n int) {
	t.adjust(func() { t.uploadTime += time.Duration(n) * time.Second / slowestUpload })
}

func (t *callTimer) start(expired func()) {
	t.adjust(func() { t.timer = time.AfterFunc(t.limit, expired) })
}

// stop returns the most that the call has used of its limit.
func (t *callTimer) stop() (longest time.Duration) {
	t.adjust(func() { t.timer, longest = nil, t.longest })
	return longest
}

// progressed notes that the server has sent or accepted bytes.
func (t *callTimer) progressed() {
	if t.perWait {
		t.adjust(func() { t.used = 0 })
	}
}

func (t *callTimer) pause() (resume func()) {
	t.adjust(func() { t.pauses++ })
	return func() { t.adjust(func() { t.pauses-- }) }
}

// pauseForHandler is for a wait for the handler, which counts only towards a limit on the whole call.
func (t *callTimer) pauseForHandler() (resume func()) {
	if !t.perWait {
		return func() {}
	}
	return t.pause()
}
