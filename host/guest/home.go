package guest

import (
	"slices"
	"time"

	"parley/internal/workflow"
)

// A workflow's home is the instance that has its suspended function. Any other instance must replay the journal first, so an attempt waits
// for a home that is about to become free.
const (
	// quickAttempt is the longest attempt after which others wait for the same instance. Longer ones gain more from running in parallel.
	quickAttempt = time.Duration(shortRun)
	// homeWait bounds the wait. It covers the attempts ahead, and time slices that the system gives to other processes.
	homeWait = 20 * time.Millisecond
)

// takeHome returns the idle instance that has those suspended workflows, or nil.
func (p *pool) takeHome(home *workflow.Functions) *instance {
	if home == nil {
		return nil
	}
	return p.takeLast(func(in *instance) bool { return in.workflows == home })
}

// takeLast returns the most recently used idle instance that is wanted, or nil.
func (p *pool) takeLast(wanted func(*instance) bool) *instance {
	p.mu.Lock()
	defer p.mu.Unlock()
	if hot := p.hot.Swap(nil); hot != nil {
		p.idle = append(p.idle, hot)
	}
	for i := len(p.idle) - 1; i >= 0; i-- {
		if in := p.idle[i]; wanted(in) {
			p.idle = slices.Delete(p.idle, i, i+1)
			return in
		}
	}
	return nil
}

// admitWaiters lets attempts wait for a home that is about to run.
func (p *pool) admitWaiters(home *workflow.Functions) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.waiters == nil {
		p.waiters = map[*workflow.Functions][]chan *instance{}
	}
	if _, admits := p.waiters[home]; !admits {
		p.waiters[home] = nil
	}
}

// awaitHome returns a running instance once its attempt has ended. It returns nil if the instance admits no waiters, or takes too long.
func (p *pool) awaitHome(home *workflow.Functions, timeout time.Duration) *instance {
	if home == nil {
		return nil
	}
	p.mu.Lock()
	ahead, admits := p.waiters[home]
	if !admits {
		p.mu.Unlock()
		return nil
	}
	passed := make(chan *instance, 1)
	p.waiters[home] = append(ahead, passed)
	p.mu.Unlock()
	defer time.AfterFunc(timeout, func() { p.dismissWaiters(home) }).Stop()
	return <-passed
}

// dismissWaiters sends the attempts that wait for a home to other instances, and admits no more.
func (p *pool) dismissWaiters(home *workflow.Functions) {
	if home == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, waiter := range p.waiters[home] {
		close(waiter)
	}
	delete(p.waiters, home)
}

// passToWaiter gives an instance to the attempt that has waited longest for it, and reports whether there was one.
func (p *pool) passToWaiter(in *instance) bool {
	if in.workflows == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	waiters := p.waiters[in.workflows]
	if len(waiters) == 0 {
		delete(p.waiters, in.workflows)
		return false
	}
	waiters[0] <- in
	p.waiters[in.workflows] = waiters[1:]
	return true
}

// block is clock.block, during which no attempt waits for the instance.
func (in *instance) block(d time.Duration, woken <-chan struct{}) time.Duration {
	in.plugin.pool.dismissWaiters(in.workflows)
	return in.clock.block(d, woken)
}
