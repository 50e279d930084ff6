package guest

import (
	"context"
	"slices"
	"time"

	"parley/internal/system/sleep"
	"parley/internal/workflow"
)

// Attempts wait for room in a Budget. Growth goes first, since those attempts hold memory that they free when they end. Plugins without an instance
// come next, in order of arrival, and further instances last. While either of the first two kinds waits, instances are closed after their attempts, so
// a busy plugin cannot keep the room. Work that fits may pass them; see budgetpass.go.
//
// Nobody knows how far an attempt will grow, so all that have memory may come to wait for each other. Then the youngest is released uncounted. Keeping
// limits.memory free instead would run attempts one at a time wherever that limit is generous.

// memoryWaiter is an attempt that may have to wait for memory.
type memoryWaiter struct {
	plugin *Plugin
	wake   chan struct{} // capacity 1
	memory *linear       // of the instance that waits to grow
	began  int64         // mono: when that instance's attempt began

	// These are guarded by the budget's mu.
	fitsBeside int64 // the most that may be in use for its request to fit
	passedBy   []*Plugin
}

func without(waiters []*memoryWaiter, w *memoryWaiter) []*memoryWaiter {
	return slices.DeleteFunc(waiters, func(other *memoryWaiter) bool { return other == w })
}

// signal wakes the attempts that are next to get memory. b may be nil.
func (b *Budget) signal() {
	if b == nil || b.waiting.Load() == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.wakeNext()
}

// wakeNext is signal for a caller that holds mu.
func (b *Budget) wakeNext() {
	for _, w := range b.growing {
		sleep.Wake(w.wake)
	}
	if len(b.firsts) > 0 {
		sleep.Wake(b.firsts[0].wake)
	}
	sleep.Wake(b.freed)
}

func (b *Budget) beginWait(w *memoryWaiter) {
	b.waiting.Add(1)
	w.plugin.footprint.waiting.Add(1)
	b.warnOfDefault()
}

// endWait removes a waiter, whether or not it got its memory.
func (b *Budget) endWait(w *memoryWaiter) {
	b.waiting.Add(-1)
	w.plugin.footprint.waiting.Add(-1)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.growing, b.firsts = without(b.growing, w), without(b.firsts, w)
	b.wakeNext()
}

// pause waits until there may be room, and reports whether the attempt is still wanted. freed may be nil.
func (w *memoryWaiter) pause(ctx context.Context, freed <-chan struct{}) bool {
	select {
	case <-w.wake:
	case <-freed:
	case <-time.After(sampleInterval): // the signal went to another plugin, or the runtime has shrunk
	case <-ctx.Done():
		return false
	case <-w.plugin.stop:
		return false
	}
	return true
}

// WaitingForMemory reports whether an attempt waits for room in the Budget.
func (p *Plugin) WaitingForMemory() bool { return p.footprint.waiting.Load() > 0 }

// awaitInstance returns an idle instance, or else a reservation for a new one. Both are nil when ctx ended or the plugin was stopped first.
func (p *Plugin) awaitInstance(ctx context.Context, home *workflow.Functions) (idle *instance, started func()) {
	if in := p.pool.awaitHome(home, homeWait); in != nil {
		if in.secrets == p.opts.Secrets.current() {
			return in, nil
		}
		in.close()
	}
	b := p.opts.Budget
	if idle, started = p.takeOrReserve(home, nil); idle != nil || started != nil {
		return idle, started
	}
	w := &memoryWaiter{plugin: p, wake: make(chan struct{}, 1)}
	b.beginWait(w)
	defer b.endWait(w)
	for {
		if idle, started = p.takeOrReserve(home, w); idle != nil || started != nil || !w.pause(ctx, b.freed) {
			return idle, started
		}
	}
}

func (p *Plugin) takeOrReserve(home *workflow.Functions, w *memoryWaiter) (idle *instance, started func()) {
	if idle = p.take(home); idle == nil {
		started, _ = p.opts.Budget.reserve(p, w)
	}
	return idle, started
}

// reserve makes room for one more instance of p, if need be by closing idle ones of other plugins. The caller calls started once that instance has
// its memory. w is nil unless the caller will wait. b may be nil.
func (b *Budget) reserve(p *Plugin, w *memoryWaiter) (started func(), ok bool) {
	if b == nil {
		return func() {}, true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	f := &p.footprint
	if hasInstance := f.instances.Load()+int64(f.starting) > 0; hasInstance {
		b.firsts = without(b.firsts, w)
	} else if w != nil && !slices.Contains(b.firsts, w) {
		b.firsts, w.fitsBeside = append(b.firsts, w), b.percent(fillPercent)-p.instanceBytes()
	}
	if !b.admits(p, w) {
		return nil, false
	}
	f.starting++
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		f.starting--
	}, true
}

// admits reports whether one more instance of p may start now. The caller holds mu.
func (b *Budget) admits(p *Plugin, w *memoryWaiter) bool {
	f, bytes := &p.footprint, p.instanceBytes()
	if first := b.firstWaiter(); first != nil && first != w {
		return p != first.plugin && b.admitsToReserve(p) || b.pass(p, first)
	}
	excess := b.overhead() + b.committed() + bytes - b.percent(fillPercent)
	if b.makeRoom(excess, p, (*Plugin).committed) <= 0 || b.admitsToReserve(p) {
		return true
	}
	isAlone := b.committed() <= b.inReserve(f, (*Plugin).committed)
	if isAlone {
		b.makeLastRoom(bytes)
	}
	return isAlone
}

// growth is what an instance adds to its account, in bytes.
type growth struct{ linear, buffers int64 }

func (l *linear) add(more growth) {
	if more.linear > 0 {
		l.count(l.counted + more.linear)
	}
	l.countBuffers(more.buffers)
}

func (in *instance) awaitGrowth(size int64) { in.awaitMemory(growth{linear: size - in.memory.counted}) }

// awaitMemory returns once the budget has counted the growth, or stops the guest. The wait does not use up the attempt's time.
// Starts outside an attempt do not wait: they are small, and the instance is idle afterwards.
func (in *instance) awaitMemory(more growth) {
	if in.inv == nil || in.memory.awaitRoom == nil {
		in.memory.add(more)
		return
	}
	p, b := in.plugin, in.plugin.opts.Budget
	if granted, _ := b.grow(&in.memory, more, nil); granted {
		return
	}
	w := &memoryWaiter{plugin: p, wake: make(chan struct{}, 1), memory: &in.memory, began: in.started - in.paused}
	p.footprint.observe(in.memory.account.Load() + more.linear + more.buffers)
	b.beginWait(w)
	defer b.endWait(w)
	p.pool.dismissWaiters(in.workflows)
	defer in.resume(in.suspend())
	for {
		granted, mustYield := b.grow(&in.memory, more, w)
		if granted {
			return
		}
		if mustYield {
			in.logRelease("all running attempts wait for memory, and it is the youngest; raise host.memory_budget, or lower max_queue_readers",
				"memory", b.holders())
		}
		if mustYield || !w.pause(in.parent, nil) {
			panic(errReleased)
		}
	}
}

// grow adds to the account of l if it fits, or if only small plugins run beside it. mustYield means that the attempt has to end so that an older one can
// proceed. w is nil unless the caller will wait.
func (b *Budget) grow(l *linear, more growth, w *memoryWaiter) (granted, mustYield bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	bytes := more.linear + more.buffers
	if b.makeRoomToGrow(l, bytes) {
		b.growing = without(b.growing, w)
		l.add(more)
		return true, false
	}
	if w == nil {
		return false, false
	}
	if !slices.Contains(b.growing, w) {
		b.growing, w.fitsBeside = append(b.growing, w), b.percent(shedPercent)-bytes
	}
	isYoungest := !slices.ContainsFunc(b.growing, func(other *memoryWaiter) bool { return other.began > w.began })
	if !isYoungest || len(b.growing) == 1 {
		return false, false
	}
	return false, b.stalledBytes()+b.inReserve(l.footprint, (*Plugin).held) >= b.linear.Load()
}

// makeRoomToGrow reports whether l may have that many more bytes. The caller holds mu.
func (b *Budget) makeRoomToGrow(l *linear, bytes int64) bool {
	if bytes > slabSize {
		b.expireSample()
	}
	f := l.footprint
	excess := b.overhead() + b.linear.Load() + bytes - b.percent(shedPercent)
	if b.makeRoom(excess, nil, (*Plugin).held) <= 0 || b.fitsReserve(f, f.bytes.Load()+bytes) {
		return true
	}
	isAlone := b.linear.Load()-l.account.Load() <= b.inReserve(f, (*Plugin).held)
	if isAlone {
		b.makeLastRoom(l.account.Load() + bytes)
		b.closeIdle(b.overhead()+b.linear.Load()+bytes-b.limit, (*Plugin).held, b.isSmall)
	}
	return isAlone
}
