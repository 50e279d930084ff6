package guest

import (
	"fmt"
	"log/slog"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"
)

// Budget keeps a process within an amount of memory by limiting the instances of the plugins that share it. It counts their linear memories and buffers,
// what the Go runtime holds, and an estimate for code. New instances and growth wait for room, but one attempt can always proceed.
// It is safe for concurrent use.
type Budget struct {
	// Log gets one warning if the budget is too small to hold. It may be nil, and must be set before the budget is used.
	Log *slog.Logger

	warned atomic.Bool
	limit  int64
	linear atomic.Int64  // linear memory and buffers of all instances
	freed  chan struct{} // capacity 1: an instance became idle or was closed

	mu          sync.Mutex // guards everything below
	plugins     map[*Plugin]bool
	parts       map[any]sharedPart // by *program and *sharedCode
	code        int64              // bytes of all parts
	runtime     int64              // held by the Go runtime at sampledAt
	sampledAt   int64              // by the clock mono
	collectedAt int64              // mono: when makeLastRoom last collected garbage
	growing     []*memoryWaiter    // attempts whose instance waits to grow
	firsts      []*memoryWaiter    // attempts that wait for their plugin's first instance, in order of arrival
}

const (
	// Instances are added up to the first percentage of the budget and grow up to the second. The rest is for what the estimates miss.
	fillPercent, shedPercent = 85, 92

	executableBytes  = 32 << 20  // the resident part of the program itself
	instanceOverhead = 128 << 10 // what an attempt adds to the Go runtime before the next sample shows it
	collectInterval  = time.Second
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
	bytes     atomic.Int64 // of their linear memories and buffers
	typical   atomic.Int64 // moving average of an instance's memory after an attempt
	waiting   atomic.Int64 // attempts that wait for memory
}

// resized records that a linear memory changed size; 0 means that it does not exist. f may be nil.
func (f *footprint) resized(from, to int64) {
	if f == nil || from == to {
		return
	}
	f.add(to - from)
	if from == 0 {
		f.instances.Add(1)
	} else if to == 0 {
		f.instances.Add(-1)
	}
}

func (f *footprint) add(bytes int64) {
	f.budget.linear.Add(bytes)
	f.bytes.Add(bytes)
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

// closeIdle closes idle instances, except those of one plugin, until they have freed excess bytes by that measure. It returns what is still
// missing. The caller holds mu.
func (b *Budget) closeIdle(excess int64, except *Plugin, measure func(*Plugin) int64) int64 {
	for p := range b.plugins {
		if excess <= 0 {
			break
		}
		for p != except && excess > 0 && p.pool.size() > 0 {
			before := measure(p)
			p.CloseIdle(max(p.pool.size()-1, 0))
			excess -= before - measure(p)
		}
	}
	return excess
}

// sheds reports whether an idle instance of p with that much memory should be closed: others wait for the room, or the budget is exceeded.
// b may be nil.
func (b *Budget) sheds(p *Plugin, bytes int64) bool {
	if b == nil {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	othersWait := len(b.growing) > 0 || len(b.firsts) > 0 && b.firsts[0].plugin != p
	linear := b.linear.Load()
	isOnlyInstance := linear <= bytes
	return othersWait || !isOnlyInstance && b.overhead()+linear > b.limit/100*shedPercent
}

// WarnIfTooSmall logs a warning if the process exceeds the budget without any instance. Call it once plugins are loaded. b may be nil.
func (b *Budget) WarnIfTooSmall() {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.makeLastRoom(0)
}

// makeLastRoom is for a single instance of that size, which proceeds in any case. If it exceeds the budget, this collects garbage, and warns once if
// that is not enough. The caller holds mu.
func (b *Budget) makeLastRoom(instance int64) {
	garbageMayBeTheCause := b.overhead()+instance > b.limit/100*shedPercent && executableBytes+b.code+instance < b.limit
	if garbageMayBeTheCause && (b.collectedAt == 0 || mono()-b.collectedAt > int64(collectInterval)) {
		debug.FreeOSMemory()
		b.collectedAt, b.sampledAt = mono(), b.sampledAt-int64(sampleInterval)-1
	}
	if idle := b.overhead(); idle+instance > b.limit && b.Log != nil && !b.warned.Swap(true) {
		b.Log.Warn("the host exceeds its memory budget even with one attempt at a time; raise host.memory_budget or the container's limit, or run fewer plugins",
			slog.String("memory_budget", mebibytes(b.limit)), slog.String("needed", mebibytes(idle+instance)), slog.String("without_instances", mebibytes(idle)))
	}
}

func mebibytes(bytes int64) string { return fmt.Sprintf("%d MiB", bytes>>20) }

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
