package guest

import (
	"context"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"

	"parley/internal/workflow"
)

// Budget keeps a process within an amount of memory by limiting the instances of the plugins that share it. It counts their linear memories,
// what the Go runtime holds, and an estimate for code. Each plugin can always have one instance. It is safe for concurrent use.
type Budget struct {
	limit  int64
	linear atomic.Int64  // linear memory of all instances
	freed  chan struct{} // capacity 1: an instance became idle or was closed

	mu        sync.Mutex // guards everything below
	plugins   map[*Plugin]bool
	code      int64 // estimated code size of the plugins
	runtime   int64 // held by the Go runtime at sampledAt
	sampledAt int64 // by the clock mono
}

const (
	// Instances are added up to the first percentage of the budget and closed above the second. The rest is for growth during attempts.
	fillPercent, shedPercent = 85, 92

	executableBytes  = 32 << 20  // the resident part of the program itself
	instanceOverhead = 128 << 10 // what an attempt adds to the Go runtime before the next sample shows it
	sampleInterval   = 20 * time.Millisecond
)

// MinBudget is the least memory in which a host can work.
const MinBudget = 64 << 20

// NewBudget returns a budget of that many bytes.
func NewBudget(bytes int64) *Budget {
	return &Budget{limit: bytes, freed: make(chan struct{}, 1), plugins: map[*Plugin]bool{}}
}

// footprint is the share of one plugin in a Budget.
type footprint struct {
	budget    *Budget      // nil: none
	instances atomic.Int64 // that have a linear memory
	starting  int          // instances that have a reservation; guarded by the budget's mu
	bytes     atomic.Int64 // of their linear memories
	typical   atomic.Int64 // moving average of an instance's memory after an attempt
}

// resized records that a linear memory changed size; 0 means that it does not exist. f may be nil.
func (f *footprint) resized(from, to int64) {
	if f == nil || from == to {
		return
	}
	f.budget.linear.Add(to - from)
	f.bytes.Add(to - from)
	if from == 0 {
		f.instances.Add(1)
	} else if to == 0 {
		f.instances.Add(-1)
	}
}

// observe updates typical with an instance's memory after an attempt. A rise counts more than a fall; a race may lose an update.
func (f *footprint) observe(size int64) {
	switch typical := f.typical.Load(); {
	case typical == 0:
		f.typical.Store(size)
	case size > typical:
		f.typical.Store(typical + (size-typical+1)/2)
	case size < typical:
		f.typical.Store(typical - (typical-size)/64)
	}
}

// instanceBytes is what one more instance may come to need.
func (p *Plugin) instanceBytes() int64 {
	return max(p.footprint.typical.Load(), int64(p.info.Memory.Min)*pageSize) + instanceOverhead
}

// committed is what the instances of all plugins have, or will have once the young ones have grown. The caller holds mu.
func (b *Budget) committed() (bytes int64) {
	for p := range b.plugins {
		f := &p.footprint
		bytes += max(f.bytes.Load(), (f.instances.Load()+int64(f.starting))*p.instanceBytes())
	}
	return bytes
}

// join adds p to the budget, or removes it, and counts the compiled code again. b may be nil.
func (b *Budget) join(p *Plugin, member bool) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.plugins[p] = true; !member {
		delete(b.plugins, p)
	}
	counted := map[*program]bool{}
	b.code = 0
	for other := range b.plugins {
		if !counted[other.program] {
			counted[other.program] = true
			b.code += int64(other.program.data.size())
			if other.Compilation() != nil {
				b.code += other.program.module.Cost.MachineCode
			}
		}
	}
}

// overhead is the memory of the process outside of linear memories. The caller holds mu.
func (b *Budget) overhead() int64 {
	if now := mono(); b.sampledAt == 0 || now-b.sampledAt > int64(sampleInterval) {
		samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
		metrics.Read(samples)
		b.runtime, b.sampledAt = int64(samples[0].Value.Uint64()-samples[1].Value.Uint64()), now
	}
	return executableBytes + b.code + b.runtime
}

// reserve makes room for one more instance of p, if need be by closing idle ones of other plugins. The caller calls started once that instance has
// its memory.
func (b *Budget) reserve(p *Plugin) (started func(), ok bool) {
	if b == nil {
		return func() {}, true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	size, f := p.instanceBytes(), &p.footprint
	fits := func() bool { return b.overhead()+b.committed()+size <= b.limit/100*fillPercent }
	for other := range b.plugins {
		for other != p && other.pool.size() > 0 && !fits() {
			other.CloseIdle(other.pool.size() - 1)
		}
	}
	if !fits() && f.instances.Load()+int64(f.starting) > 0 {
		return nil, false
	}
	f.starting++
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		f.starting--
	}, true
}

// sheds reports whether an instance of p should be closed after its attempt, because instances have grown beyond the budget. b may be nil.
func (b *Budget) sheds(p *Plugin) bool {
	if b == nil || p.footprint.instances.Load() <= 1 {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.overhead()+b.linear.Load() > b.limit/100*shedPercent
}

// signal wakes one attempt that waits for memory. b may be nil.
func (b *Budget) signal() {
	if b == nil {
		return
	}
	select {
	case b.freed <- struct{}{}:
	default:
	}
}

// awaitInstance returns an idle instance, or else a reservation for a new one. Both are nil when ctx ended or the plugin was stopped first.
func (p *Plugin) awaitInstance(ctx context.Context, home *workflow.Functions) (idle *instance, started func()) {
	if in := p.pool.awaitHome(home, homeWait); in != nil {
		if in.secrets == p.opts.Secrets.current() {
			return in, nil
		}
		in.close()
	}
	for b := p.opts.Budget; ; {
		if idle = p.take(home); idle != nil {
			return idle, nil
		}
		if started, ok := b.reserve(p); ok {
			return nil, started
		}
		select {
		case <-b.freed:
		case <-time.After(sampleInterval): // the signal went to another plugin, or the runtime has shrunk
		case <-ctx.Done():
			return nil, nil
		case <-p.stop:
			return nil, nil
		}
	}
}

// MaxAttempts returns how many instances fit in the budget, after other plugins have taken what they need of their equal shares.
// See host.Bounded.
func (p *Plugin) MaxAttempts() int {
	b := p.opts.Budget
	if b == nil {
		return 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	var demands []int64
	for other := range b.plugins {
		if running := other.running.Load(); other != p && running > 0 {
			demands = append(demands, running*other.instanceBytes())
		}
	}
	room := b.limit/100*fillPercent - b.overhead()
	equalShare := room / int64(len(demands)+1)
	for _, demand := range demands {
		room -= min(demand, equalShare)
	}
	return int(max(room/p.instanceBytes(), 1))
}
