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
	parts     map[any]sharedPart // by *program and *sharedCode
	code      int64              // bytes of all parts
	runtime   int64              // held by the Go runtime at sampledAt
	sampledAt int64              // by the clock mono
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
	return &Budget{limit: bytes, freed: make(chan struct{}, 1), plugins: map[*Plugin]bool{}, parts: map[any]sharedPart{}}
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
		bytes += p.committed()
	}
	return bytes
}

// committed is p's part of Budget.committed. The caller holds the budget's mu.
func (p *Plugin) committed() int64 {
	f := &p.footprint
	return max(f.bytes.Load(), (f.instances.Load()+int64(f.starting))*p.instanceBytes())
}

// join adds p to the budget, counts its code again once that is compiled, or removes it. b may be nil.
func (b *Budget) join(p *Plugin, member bool) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	newUsers := 0
	switch {
	case member && !b.plugins[p]:
		b.plugins[p], newUsers = true, 1
	case !member && b.plugins[p]:
		delete(b.plugins, p)
		newUsers = -1
	}
	b.countOnce(p.program, newUsers, int64(p.program.data.size()))
	b.countOnce(p.program.sharedCode, newUsers, p.program.machineCode())
}

// sharedPart is memory that several plugins may use.
type sharedPart struct {
	users int
	bytes int64
}

// countOnce sets the size of a part, which counts while it has users. The caller holds mu.
func (b *Budget) countOnce(part any, newUsers int, bytes int64) {
	was := b.parts[part]
	b.code -= was.bytes
	if users := was.users + newUsers; users > 0 {
		b.parts[part] = sharedPart{users, bytes}
		b.code += bytes
	} else {
		delete(b.parts, part)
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
	f := &p.footprint
	excess := b.overhead() + b.committed() + p.instanceBytes() - b.limit/100*fillPercent
	for other := range b.plugins {
		if excess <= 0 {
			break
		}
		for other != p && excess > 0 && other.pool.size() > 0 {
			before := other.committed()
			other.CloseIdle(max(other.pool.size()-1, 0))
			excess -= before - other.committed()
		}
	}
	if excess > 0 && f.instances.Load()+int64(f.starting) > 0 {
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
