package guest

import (
	"slices"
	"sync"
	"sync/atomic"

	"parley/internal/workflow"
)

// pool keeps idle instances, last used first: those are warm, and the others can be closed.
//
// The most recent one is kept in hot, which costs one atomic operation to take or put; the lock is for the rest.
type pool struct {
	hot  atomic.Pointer[instance]
	mu   sync.Mutex
	idle []*instance // protected by mu

	waiters map[*workflow.Functions][]chan *instance // for each running home that admits them (home.go); protected by mu
}

// take returns an idle instance, nil when there is none.
func (p *pool) take() *instance {
	if in := p.hot.Swap(nil); in != nil {
		return in
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	n := len(p.idle)
	if n == 0 {
		return nil
	}
	in := p.idle[n-1]
	p.idle[n-1] = nil
	p.idle = p.idle[:n-1]
	return in
}

// put keeps in for the next attempt.
func (p *pool) put(in *instance) {
	if p.hot.CompareAndSwap(nil, in) {
		return
	}
	p.mu.Lock()
	p.idle = append(p.idle, in)
	p.mu.Unlock()
}

// takeIdle removes instances until keep are left and returns them, the longest unused first.
func (p *pool) takeIdle(keep int) []*instance {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := p.idle
	if in := p.hot.Swap(nil); in != nil {
		all = append(all, in)
	}
	cut := max(len(all)-keep, 0)
	p.idle = append([]*instance(nil), all[cut:]...)
	return all[:cut]
}

// takeUnusedSince removes the instances that last ran before that time, by mono, and returns them.
func (p *pool) takeUnusedSince(when int64) (unused []*instance) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if in := p.hot.Swap(nil); in != nil {
		p.idle = append(p.idle, in)
	}
	p.idle = slices.DeleteFunc(p.idle, func(in *instance) bool {
		if in.resumed < when {
			unused = append(unused, in)
		}
		return in.resumed < when
	})
	return unused
}

// size returns the number of idle instances.
func (p *pool) size() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := len(p.idle)
	if p.hot.Load() != nil {
		n++
	}
	return n
}
