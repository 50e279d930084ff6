package guest

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// lazyContext is the context for host work on the guest's behalf. It ends at the guest's deadline, but creates its
// timer only if a caller waits on it.
type lazyContext struct {
	clock  *clock
	asked  atomic.Bool // a caller waited on it in this attempt
	mu     sync.Mutex
	timed  context.Context // nil until a caller waits; protected by mu
	cancel context.CancelFunc
}

// context returns the underlying deadline context, creating it on first use.
func (l *lazyContext) context() context.Context {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.asked.Store(true)
	if l.timed == nil {
		earlier := l.cancel // from before the clock was suspended
		timed, cancel := context.WithDeadline(l.clock.parent, epoch.Add(time.Duration(l.clock.deadline)))
		if l.timed, l.cancel = timed, cancel; earlier != nil {
			l.cancel = func() { earlier(); cancel() }
		}
	}
	return l.timed
}

// Deadline implements context.Context.
func (l *lazyContext) Deadline() (time.Time, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return epoch.Add(time.Duration(l.clock.deadline)), true
}

// Done implements context.Context.
func (l *lazyContext) Done() <-chan struct{} { return l.context().Done() }

// Err implements context.Context.
func (l *lazyContext) Err() error {
	if err := l.clock.parent.Err(); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if mono() >= l.clock.deadline {
		return context.DeadlineExceeded
	}
	return nil
}

// Value implements context.Context. Once the deadline context exists, it delegates to that, so that package context registers derived contexts
// as its children. Otherwise that package would start a goroutine for each, which might call Done long after the attempt has ended.
func (l *lazyContext) Value(key any) any {
	if l.asked.Load() {
		return l.context().Value(key)
	}
	return l.clock.parent.Value(key)
}

// end frees the timer when the attempt is over.
func (l *lazyContext) end() {
	if !l.asked.Load() {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cancel()
	l.timed, l.cancel = nil, nil
	l.asked.Store(false)
}
