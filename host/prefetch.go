package host

import (
	"time"

	"parley/internal/model"
)

// What a reader may hold before it stops prefetching. An idle worker still gets a unit, so a reader holds at most this, one fetch, and a unit
// for each worker.
const (
	prefetchMessages = 1024
	prefetchBytes    = 8 << 20
)

// prefetchTimeout is how long a prefetched unit may wait for its slot. It is far above windowSpan, so that a pause of the scheduler or the
// garbage collector releases nothing.
const prefetchTimeout = 100 * time.Millisecond

// releaseOverdue releases the waiting units of each slot in which one has waited for prefetchTimeout, so that any free slot of any host can take
// them. It returns when to call it again, or the zero time if nothing is prefetched.
//
// The latency estimate learns of a slow attempt only when it ends. Until then the slot is marked stalled, or it would fetch the same units again.
func (s *slots) releaseOverdue(now time.Time) (next time.Time) {
	cutoff := now.Sub(s.base) - prefetchTimeout
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.slots {
		l := &s.slots[i]
		if l.running && l.began <= cutoff {
			l.stalled = true
		}
		if l.held < 2 {
			continue
		}
		if assigned := l.units[l.next].assigned; assigned <= cutoff {
			s.releaseWaiting(l)
			l.stalled = l.running
		} else {
			next = earliest(s.base.Add(assigned+prefetchTimeout), next)
		}
	}
	return next
}

// holding counts what a reader has received and not settled.
type holding struct{ messages, bytes int }

// add adds u to the counts if sign is 1, or subtracts it if sign is -1.
func (h *holding) add(u *model.Unit, sign int) {
	h.messages += sign * len(u.Messages)
	for i := range u.Messages {
		h.bytes += sign * len(u.Messages[i].Body)
	}
}

func (h *holding) full() bool { return h.messages >= prefetchMessages || h.bytes >= prefetchBytes }
