package outbound

import (
	"net/http"
	"sync"
	"time"

	"parley/internal/model"
)

// Only waiting tells a slow destination from a hung one. So a default timeout starts short, which finds an outage early, and grows with each try.
const (
	secondTryFactor = 3
	shortTries      = 2 // before a call gets the longest timeout
	// slowestUpload, in bytes a second, is how fast a server is assumed to read. Socket buffers and proxies take megabytes at once, and hide its progress.
	slowestUpload = 8 << 10
	// latencyTTL is how long a slow response lengthens the timeouts of its destination.
	latencyTTL = time.Hour
)

// timeoutGrows reports whether a call can get more than Limits.Time.
func (r *Rules) timeoutGrows() bool { return r.MaxTime > r.Limits.Time }

// timeoutOfTry returns the timeout of a call's nth try, from 1.
func (r *Rules) timeoutOfTry(n int) time.Duration {
	switch {
	case n <= 1 || !r.timeoutGrows():
		return r.Limits.Time
	case n == 2:
		return min(secondTryFactor*r.Limits.Time, r.MaxTime)
	}
	return r.MaxTime
}

// isRepeatable reports whether a second request has no further effect. One that is not gets the longest timeout as soon as it has a connection.
func isRepeatable(req *model.HTTPRequest) bool {
	return req.Method != http.MethodPost && req.Method != http.MethodPatch || req.Header.Get("Idempotency-Key") != ""
}

// AllowTime lengthens a default timeout to the one that the handler has set itself, up to Rules.MaxTime. Ending the call sooner would repeat a
// request that the handler was willing to wait for.
func (c *Call) AllowTime(timeout time.Duration) {
	c.timer.adjust(func() { c.timer.asked = timeout })
}

// probeTimeout is the next longer timeout than any that has expired. A message's own count is no use here: it rises while the breaker is open,
// and new messages could take every probe.
func (b *breaker) probeTimeout(rules *Rules, message uint64, now time.Time) time.Duration {
	switch {
	case b.owesLongProbe(message, now):
		return rules.timeoutOfTry(3)
	case now.Before(b.hungUntil), b.longestWait < rules.timeoutOfTry(1):
		return rules.timeoutOfTry(1)
	case b.longestWait < rules.timeoutOfTry(2):
		return rules.timeoutOfTry(2)
	}
	return rules.timeoutOfTry(3)
}

// owesLongProbe reports whether a message has had its short probes of a hung destination, which may have come back slow.
func (b *breaker) owesLongProbe(message uint64, now time.Time) bool {
	return now.Before(b.hungUntil) && b.shortProbes[message] >= shortTries
}

// latencies remembers the destinations that have answered slowly, so that not every message has to time out first.
type latencies struct {
	mu   sync.Mutex
	slow map[[2]breakerID]latency // by origin and tenant
}

type latency struct {
	took    time.Duration
	expires time.Time
}

func (l *latencies) record(r *route, took time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.slow == nil || len(l.slow) >= maxBreakers {
		l.slow = map[[2]breakerID]latency{}
	}
	key, now := [2]breakerID{r.origin, r.tenant}, time.Now()
	if known := l.slow[key]; now.Before(known.expires) {
		if took < known.took/2 { // an outlier must expire
			return
		}
		took = max(took, known.took)
	}
	l.slow[key] = latency{took, now.Add(latencyTTL)}
}

// timeout returns the least timeout for a destination, or 0 if it is not known to be slow.
func (l *latencies) timeout(r *route, rules *Rules) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if known, ok := l.slow[[2]breakerID{r.origin, r.tenant}]; ok && time.Now().Before(known.expires) {
		return min(2*known.took, rules.MaxTime)
	}
	return 0
}

// Stalled reports whether the handler is waiting for a call that is still in flight only because its timeout has grown.
func (s *Session) Stalled() bool {
	for _, c := range s.calls {
		if !c.closed && c.awaited(0) && c.timer.waited() > s.rules.Limits.Time {
			return s.rules.timeoutGrows()
		}
	}
	return false
}
