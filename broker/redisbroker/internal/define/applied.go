package define

import (
	"sync"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
)

// Applied is what this client has applied last: what it brings back when the server has lost it.
type Applied struct {
	mu       sync.Mutex // guards everything below
	defs     broker.Definitions
	removed  map[broker.Ref]bool // of those: by somebody, on purpose
	seen     *catalog.Known      // what was compared with them last
	repaired []string            // queues that were brought back outside of a maintenance pass, which reports them
}

func (a *Applied) set(defs broker.Definitions) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.defs = defs
}

func (a *Applied) queues() []broker.QueueSettings {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.defs.Queues
}

// news reports whether known is other than at the last call. Its version does not tell: what was forgotten has none, whatever it holds.
func (a *Applied) news(known *catalog.Known) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	was := a.seen
	a.seen = known
	return was != known
}

// lost returns what of the definitions that this client has applied is not there, though nobody has removed it, or is as a lower revision had
// it: a host with that was the first to restore. Beside it are the queues that somebody did remove. What was removed once is remembered, since
// a flush takes the marks.
func (a *Applied) lost(known *catalog.Known) (lost broker.Definitions, removed []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	lost.Origin = broker.Origin{Source: a.defs.Origin.Source, Revision: a.defs.Origin.Revision, Yield: true}
	if known.Format < a.defs.StorageFormat {
		lost.StorageFormat = a.defs.StorageFormat
	}
	for _, d := range a.defs.All() {
		r := d.Ref()
		switch {
		case known.Get(r) != nil && known.Mark(r).Revision >= lost.Origin.Revision:
			delete(a.removed, r)
		case known.Mark(r).Removed != 0 || a.removed[r]:
			if a.removed == nil {
				a.removed = map[broker.Ref]bool{}
			}
			a.removed[r] = true
			if r.Kind == broker.KindQueue {
				removed = append(removed, r.Name)
			}
		default:
			lost.Put(d)
		}
	}
	return lost, removed
}

// broughtBack notes queues for the report of the next maintenance pass.
func (a *Applied) broughtBack(queues []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.repaired = append(a.repaired, queues...)
}

// takeRepaired takes what broughtBack has noted.
func (a *Applied) takeRepaired() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	queues := a.repaired
	a.repaired = nil
	return queues
}
