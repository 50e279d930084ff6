package host

import "context"

// Spared is an optional interface of a Runner whose attempts can destroy an instance. The host creates a spare in the background, so
// that no message waits for it.
type Spared interface {
	// MakeSpare creates an instance unless an idle one exists. It is safe for concurrent use, also with Run and Close.
	MakeSpare(ctx context.Context)
}

// maxSpareRequests is how many plugins may wait for a spare. Further ones get none, and their next attempt creates its own instance.
const maxSpareRequests = 64

// spares creates one spare instance at a time for the whole host. Plugins are served in turn, so one that always fails cannot starve the
// others.
type spares chan *idleInstances

// run creates the requested spares until ctx ends.
func (s spares) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case instances := <-s:
			instances.makeSpare(ctx)
		}
	}
}

// requestSpare asks for a spare, unless the plugin waits for one. It never blocks.
func (i *idleInstances) requestSpare(from spares) {
	if _, ok := i.plugin.Load().runner.(Spared); !ok || !i.spareWanted.CompareAndSwap(false, true) {
		return
	}
	select {
	case from <- i:
	default:
		i.spareWanted.Store(false)
	}
}

func (i *idleInstances) makeSpare(ctx context.Context) {
	if r, ok := i.plugin.Load().runner.(Spared); ok {
		r.MakeSpare(ctx)
	}
	i.spareWanted.Store(false)
	i.mu.Lock()
	defer i.mu.Unlock()
	i.mayHaveOne = true // so that it is closed if the queue stays idle
}
