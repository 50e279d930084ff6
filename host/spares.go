package host

import "context"

// Spared is an optional interface of a Runner whose attempts can destroy an instance. The host creates a spare in the background, so
// that no message waits for it.
type Spared interface {
	// MakeSpare creates an instance unless an idle one exists. It is safe for concurrent use, also with Run and Close.
	MakeSpare(ctx context.Context)
	// Spares returns how many were made and how many of them an attempt took.
	Spares() (made, taken int64)
}

// maxSpareRequests is how many plugins may wait for a spare. Further ones get none, and their next attempt creates its own instance.
const maxSpareRequests = 64

// spares creates one spare instance at a time for the whole host. Plugins are served in turn, so one that always fails cannot starve the
// others.
type spares struct{ wanted chan *monitor }

// request asks for a spare for m, unless it waits for one. It never blocks.
func (s *spares) request(m *monitor) {
	if _, ok := m.runner.Load().runner.(Spared); !ok || !m.spareWanted.CompareAndSwap(false, true) {
		return
	}
	select {
	case s.wanted <- m:
	default:
		m.spareWanted.Store(false)
	}
}

// run creates the requested spares until ctx ends.
func (s *spares) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case m := <-s.wanted:
			if r, ok := m.runner.Load().runner.(Spared); ok {
				r.MakeSpare(ctx)
			}
			m.spareWanted.Store(false)
			m.sparedInstance()
		}
	}
}

// sparedInstance records that a spare exists, so that it is closed if the queue stays idle.
func (m *monitor) sparedInstance() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mayHaveIdleInstance = true
}
