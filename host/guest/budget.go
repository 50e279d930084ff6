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
	// Log gets one warning if the budget is too small to hold, and one if the cache does not fit the CPU.
	// It may be nil, and must be set before the budget is used.
	Log *slog.Logger

	// IsDefault marks a budget that nobody chose. It makes attempts wait like any other, but lowers no default limit and rejects no module.
	// It must be set before the budget is used.
	IsDefault bool

	warned, warnedOfDefault, warnedOfCache atomic.Bool

	waiting      atomic.Int64 // attempts that wait for memory
	recycled     atomic.Int64 // resident bytes of recycled memories and snapshots, which no instance counts
	garbage      atomic.Int64 // bytes of buffers released since the last collection
	lastOverhead atomic.Int64 // for lastUsed
	limit        int64
	linear       atomic.Int64  // linear memory and buffers of all instances
	freed        chan struct{} // capacity 1: an instance became idle or was closed

	mu          sync.Mutex // guards everything below
	plugins     map[*Plugin]bool
	parts       map[any]sharedPart // by *program and *sharedCode
	code        int64              // bytes of all parts
	runtime     int64              // held by the Go runtime at sampledAt
	sampledAt   int64              // by the clock mono
	collectedAt int64              // mono: when collectGarbage last ran
	changedAt   int64              // mono: when a plugin last joined or left
	growing     []*memoryWaiter    // attempts whose instance waits to grow
	firsts      []*memoryWaiter    // attempts that wait for their plugin's first instance, in order of arrival
}

const (
	// Instances are added up to the first percentage of the budget and grow up to the second. The rest is for small plugins, and for what the
	// estimates miss.
	fillPercent, shedPercent = 85, 90
	// Below roomyPercent, attempts end without the budget's lock, and memories are recycled.
	roomyPercent = 50
	// Released buffers of garbagePercent are worth a garbage collection when room is short.
	garbagePercent = 3
	// From ampleAttempts on, MaxAttempts keeps its result for sampleInterval, since readers ask at every fetch.
	ampleAttempts = 64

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
	excuses   excuses

	ample, ampleUntil atomic.Int64 // a result of MaxAttempts, and until when it holds, by mono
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

// held is what the instances of p have now.
func (p *Plugin) held() int64 { return p.footprint.bytes.Load() }

// lastUsed is the memory in use, by the latest sample.
func (b *Budget) lastUsed() int64 { return b.lastOverhead.Load() + b.linear.Load() }

// isRoomy reports whether memory is far from short. It takes no lock. b may be nil.
func (b *Budget) isRoomy() bool { return b.isRoomyWith(0) }

// isRoomyWith is isRoomy with so many more bytes in use.
func (b *Budget) isRoomyWith(bytes int64) bool {
	return b == nil || b.waiting.Load() == 0 && b.lastUsed()+bytes < b.percent(roomyPercent)
}

// countRecycled notes a change of recycled. b may be nil.
func (b *Budget) countRecycled(change int64) {
	if b != nil && change != 0 {
		b.recycled.Add(change)
	}
}

// join adds p to the budget, counts its code again once that is compiled, or removes it. b may be nil.
func (b *Budget) join(p *Plugin, member bool) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.changedAt = mono()
	newUsers := 0
	switch {
	case member && !b.plugins[p]:
		b.plugins[p], newUsers = true, 1
	case !member && b.plugins[p]:
		delete(b.plugins, p)
		newUsers = -1
	}
	b.countOnce(p.program, newUsers, p.program.mappedBytes())
	b.countOnce(p.program.sharedCode, newUsers, p.program.machineCode())
	b.overhead() // for lastUsed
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
	bytes := executableBytes + b.code + b.runtime + b.recycled.Load()
	b.lastOverhead.Store(bytes)
	return bytes
}

// expireSample makes overhead measure again. The caller holds mu.
func (b *Budget) expireSample() { b.sampledAt -= int64(sampleInterval) + 1 }

// collectGarbage returns the free part of the Go heap to the system. The caller holds mu.
func (b *Budget) collectGarbage() {
	b.garbage.Store(0)
	debug.FreeOSMemory()
	b.collectedAt = mono()
	b.expireSample()
}

// makeRoom frees excess bytes by that measure, and returns what is still missing. It frees recycled memories, snapshots, garbage, and idle instances except
// those of one plugin. The caller holds mu.
func (b *Budget) makeRoom(excess int64, except *Plugin, measure func(*Plugin) int64) int64 {
	if excess <= 0 {
		return excess
	}
	before := b.overhead()
	if b.recycled.Load() > 0 {
		for p := range b.plugins {
			p.memory.free(0)
			p.snapshots.drop()
		}
	}
	if mayHelp := b.garbage.Load() > b.percent(garbagePercent) && b.runtime > b.percent(garbagePercent); mayHelp {
		b.collectGarbage()
	}
	excess = b.closeIdle(excess+b.overhead()-before, measure, func(p *Plugin) bool { return p != except && !b.isSmall(p) })
	small := b.smallBytes(nil, measure)
	if wouldHelp := excess <= small || small > b.percent(reservePercent); wouldHelp {
		return b.closeIdle(excess, measure, func(p *Plugin) bool { return p != except })
	}
	return excess
}

// closeIdle is the part of makeRoom that closes the idle instances of some plugins.
func (b *Budget) closeIdle(excess int64, measure func(*Plugin) int64, isChosen func(*Plugin) bool) int64 {
	for p := range b.plugins {
		if excess <= 0 {
			break
		}
		for excess > 0 && p.pool.size() > 0 && isChosen(p) {
			before := measure(p)
			p.CloseIdle(max(p.pool.size()-1, 0))
			p.memory.free(0)
			excess -= before - measure(p)
		}
	}
	return excess
}

// sheds reports whether an idle instance of p with that much memory should be closed: others wait for the room, or the budget is exceeded.
// b may be nil.
func (b *Budget) sheds(p *Plugin, bytes int64) bool {
	if b.isRoomy() {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	othersWait := len(b.growing) > 0 || len(b.firsts) > 0 && b.firsts[0].plugin != p
	linear := b.linear.Load()
	isOnlyInstance := linear <= bytes
	isShort := othersWait || !isOnlyInstance && b.overhead()+linear > b.percent(shedPercent)
	return isShort && (b.waitsToGrow(p) || !b.fitsReserve(&p.footprint, p.committed()))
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
	garbageMayBeTheCause := b.overhead()+instance > b.percent(shedPercent) && executableBytes+b.code+instance < b.limit
	if garbageMayBeTheCause && (b.collectedAt == 0 || mono()-b.collectedAt > int64(collectInterval)) {
		b.collectGarbage()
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
	f := &p.footprint
	if mono() < f.ampleUntil.Load() {
		return int(f.ample.Load())
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	var demands []int64
	for other := range b.plugins {
		if running := other.running.Load(); other != p && running > 0 {
			demands = append(demands, running*other.instanceBytes())
		}
	}
	room := b.percent(fillPercent) - b.overhead()
	equalShare := room / int64(len(demands)+1)
	for _, demand := range demands {
		room -= min(demand, equalShare)
	}
	fit := max(room/p.instanceBytes(), 1)
	if fit >= ampleAttempts {
		f.ample.Store(fit)
		f.ampleUntil.Store(mono() + int64(sampleInterval))
	}
	return int(fit)
}
