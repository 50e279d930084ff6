package guest

import (
	"context"
	"errors"
	"reflect"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/tetratelabs/wazero/api"

	"parley/internal/runner/meter"
)

// A slice is how many work units a guest may use between two checkpoints. These bound its size and its duration, for which a host
// garbage collection may have to wait on a spinning guest. An instance begins with short slices, which grow while it reaches
// checkpoints promptly: the time per unit depends on the guest, its memory and the machine.
const (
	longestSlice = 1_000_000 // up to half a millisecond of dense code
	firstSlice   = longestSlice / 64
	leastSlice   = 1_000
	late         = int64(200 * time.Microsecond)

	minYieldInterval = late / 2
	waitPerRun       = 8 // between yields, a start runs for at least its last wait divided by this
)

// sliceAfter returns the size of the next slice, given the last one's size and duration.
func sliceAfter(slice, took int64) int64 {
	switch {
	case took > late:
		return max(leastSlice, slice*(late/2)/took)
	case took < late/2:
		return min(longestSlice, 2*slice)
	}
	return slice
}

const (
	// maxStack is how many bytes of call stack a guest may use. A call in JavaScript takes over 3 KB. wazero's own limit is twelve times
	// that for each instance, and copying the stack while it grows up to there takes longer than a short deadline.
	maxStack = 32 << 20
	// maxKeptStack is the most that an instance may keep for its next attempt, since the stack never shrinks.
	maxKeptStack = 8 << 20
	// deepStack is the stack size above which a guest gets shorter slices, since a full one could take it far beyond maxStack.
	deepStack  = 1 << 20
	deepSlices = 16 // number of short slices that replace one longest slice
)

// callStack finds wazero's call stack for f by reflection, only to read its length. It returns the zero Value if there is none.
func callStack(f api.Function) reflect.Value {
	v := reflect.ValueOf(f)
	if v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
		return reflect.Value{}
	}
	stack := v.Elem().FieldByName("stack")
	if stack.Kind() != reflect.Slice {
		return reflect.Value{}
	}
	return stack
}

// Why an attempt was stopped by its host, besides the two reasons of package meter.
var (
	errReleased    = errors.New("the host released the unit")
	errEffectLimit = errors.New("too many staged effects")
	errHostCalls   = errors.New("too many host calls")
	errDenied      = errors.New("a capability is missing")
	errReplyLimit  = errors.New("the reply is too large")
	errStack       = errors.New("stack overflow")
	errNoAnswer    = errors.New("the broker did not answer")
)

var epoch = time.Now()

// mono is a clock for deadlines: nanoseconds since the process started. It is cheaper than time.Now.
func mono() int64 { return int64(time.Since(epoch)) }

// clock enforces the time and fuel limits of an instance's current activity: a call into it, or its startup.
type clock struct {
	meter          meter.Meter
	counter        api.MutableGlobal // units left; nil until the instance has started
	calls          reflect.Value     // the call stack of the function that runs
	parent         context.Context   // of the attempt
	plugin         *Plugin
	started        int64 // by the clock mono, like the other timestamps here
	resumed        int64 // mono: when the guest got its last slice
	yielded        int64 // mono: when it returned from its last yield
	yieldWait      int64 // how long that yield took
	slice          int64 // size of the next slice; kept across attempts
	deadline       int64 // by the clock mono
	excess         int64 // time that the broker's answers took beyond the constant promptly
	lazy           lazyContext
	counted        bool        // it is counted in busy
	processorSince int64       // mono: since when it has held a processor (see processors); 0: it holds none
	startsOn       *processors // the semaphore starters or growers, while it holds a place there
	runningSince   int64       // mono: started, advanced by each wait
	waited         int64       // time spent in block since started
	paused         int64       // time that did not count, by which started and deadline have moved
	forOthers      int64       // time spent waiting for other plugins' turns, by which only deadline has moved
	errands        chan func() // what other goroutines need the guest to do while it waits; may be nil
}

// busy counts the guests of this process that run.
var busy atomic.Int32

// begin starts the clock of a call that may use fuel units (0: any number) and run until deadline (0: for the plugin's
// time limit from now).
func (c *clock) begin(ctx context.Context, fuel uint64, deadline int64) {
	if !c.counted {
		c.counted = true
		busy.Add(1)
	}
	c.parent = ctx
	c.started, c.excess, c.paused, c.forOthers = mono(), 0, 0, 0
	c.resumed, c.runningSince, c.waited = c.started, c.started, 0
	if deadline == 0 {
		deadline = c.started + int64(c.plugin.opts.Limits.Time)
	}
	c.deadline = deadline
	c.supply(fuel)
}

// supply gives the guest its first slice, as soon as it has a counter.
func (c *clock) supply(fuel uint64) {
	if c.slice == 0 {
		c.slice = firstSlice
	}
	n := c.meter.Begin(int64(fuel), c.affordableSlice())
	if c.counter != nil {
		c.counter.Set(uint64(n))
	}
}

// affordableSlice is the next slice. It is short if the budget could not take the call stacks that the running guests can build in full ones.
func (c *clock) affordableSlice() int64 {
	const withDiscardedCopies = 3 * maxStack
	if b := c.plugin.opts.Budget; b != nil && b.lastUsed()+int64(busy.Load()+1)*withDiscardedCopies > b.limit {
		return min(c.slice, longestSlice/deepSlices)
	}
	return c.slice
}

// end returns how many units were used and how long it took.
func (c *clock) end() (fuel uint64, elapsed time.Duration) {
	c.endBusy()
	c.lazy.end()
	c.parent = context.Background() // do not retain the caller's context
	if c.counter != nil {
		fuel = uint64(c.meter.Used(int64(c.counter.Get())))
	}
	now := mono()
	c.plugin.chargeRun(now, now-c.runningSince)
	return fuel, time.Duration(now - c.started)
}

// endBusy removes the guest from the busy count.
func (c *clock) endBusy() {
	c.releaseProcessor()
	if c.counted {
		c.counted = false
		busy.Add(-1)
	}
}

// check returns why the guest must stop now, nil when it may go on.
func (c *clock) check() error { return c.checkAt(mono()) }

// checkAt is check at a time that the caller knows.
func (c *clock) checkAt(now int64) error {
	switch {
	case c.plugin.stopped.Load() || c.parent.Err() != nil:
		return errReleased
	case now < c.deadline:
		return nil
	case now-c.excess < c.deadline:
		return errNoAnswer // without the broker's delay the guest would have had time left
	}
	return meter.ErrDeadlineExceeded
}

const (
	// promptly is the time in which the broker normally answers a guest. Any longer wait is not blamed on the guest.
	promptly = int64(100 * time.Millisecond)
	// fromMemory is the time in which the broker answers from its cache, without a call.
	fromMemory = int64(50 * time.Microsecond)
)

// endWait records the duration of a wait that began at asked, and stops the guest if its deadline passed meanwhile. A waiting guest uses no
// work units, so no checkpoint would stop it.
func (c *clock) endWait(asked int64) {
	took := mono() - asked
	if took < fromMemory {
		return
	}
	c.excess += max(took-promptly, 0)
	c.resumed, c.runningSince = c.resumed+took, c.runningSince+took
	if stop := c.check(); stop != nil {
		panic(stop)
	}
}

// checkpoint is what a guest calls whenever a slice is used up. A panic unwinds the guest.
func checkpoint(ctx context.Context, _ api.Module, _ []uint64) {
	in := instanceOf(ctx)
	in.holdStack()
	in.nextSlice()
}

// nextSlice lets the guest go on for a slice, or stops it.
func (c *clock) nextSlice() {
	now := mono()
	if err := c.checkAt(now); err != nil {
		panic(err)
	}
	c.slice = sliceAfter(c.slice, now-c.resumed)
	next := c.affordableSlice()
	if c.calls.IsValid() && c.calls.Len() > deepStack {
		if c.calls.Len() > maxStack {
			panic(errStack)
		}
		next = min(next, longestSlice/deepSlices)
	}
	c.meter.SetSlice(next)
	n, err := c.meter.Checkpoint(int64(c.counter.Get()))
	if err != nil {
		panic(err)
	}
	c.counter.Set(uint64(n))
	c.resumed = c.shareProcessor(now)
	if c.givesWay() {
		yield()
		c.resumeAfterYield(mono())
	}
}

func (c *clock) resumeAfterYield(now int64) {
	c.yieldWait = now - c.resumed
	c.resumed, c.yielded = now, now
}

// givesWay reports whether other goroutines get a turn at this checkpoint. The Go scheduler preempts a spinning goroutine only every 10 ms, and a host
// garbage collection needs many turns. While a processor is free, it gets them there; yielding would wake the free one and move the guest away from
// its caches, which costs a third of a slice. A handler within its shortRun does not yield. Otherwise the attempts of all slots would interleave, each
// on its own instance and each taking several times as long.
//
// A guest runs for minYieldInterval between yields, however short its slices are. A small loop in a large Go function pays for the whole function
// and uses up a slice in a microsecond, so on a busy host it would do little else but yield.
//
// A start runs for longer after a long wait, up to processorShare. A yield puts it behind every runnable goroutine, so beside a hundred busy readers
// it would otherwise take seconds.
func (c *clock) givesWay() bool {
	interval := minYieldInterval
	if c.startsOn != nil {
		interval = min(max(c.yieldWait/waitPerRun, interval), processorShare)
	}
	isLongRun := c.processorSince != 0 && c.resumed-c.runningSince >= shortRun // beside rivals, a short one may hold a processor too
	return (isLongRun || c.startsOn != nil) && c.resumed-c.yielded >= interval && int(busy.Load()) >= runtime.GOMAXPROCS(0)
}

// bytesPerUnit is how many bytes the host copies or scans for one work unit.
const bytesPerUnit = 16

// charge makes the guest pay for n bytes of work done on its behalf.
func (c *clock) charge(n int) {
	if n < bytesPerUnit || c.counter == nil {
		return
	}
	c.counter.Set(c.counter.Get() - uint64(n/bytesPerUnit))
}

// pay is charge for functions that may take longer than a slice: it stops the guest when it has used up its fuel or its time.
func (c *clock) pay(n int) {
	c.charge(n)
	if c.counter != nil && int64(c.counter.Get()) < 0 {
		c.nextSlice()
	}
}

// sleep waits for d on behalf of the guest, or stops it.
func (in *instance) sleep(d time.Duration) { in.block(d, nil) }

// block is like sleep, but also ends when woken receives. It returns how long it waited. Meanwhile the guest does not count as running.
func (c *clock) block(d time.Duration, woken <-chan struct{}) time.Duration {
	var waited time.Duration
	for {
		took, errand := c.blockUntilErrand(d-waited, woken)
		if waited += took; errand == nil {
			return waited
		}
		errand()
	}
}

func (c *clock) blockUntilErrand(d time.Duration, woken <-chan struct{}) (_ time.Duration, errand func()) {
	asked := c.beginWait()
	busy.Add(-1)
	t := time.NewTimer(min(d, time.Duration(c.deadline-asked)))
	defer t.Stop()
	select {
	case <-t.C:
	case <-c.parent.Done():
	case <-c.plugin.stop:
	case <-woken:
	case errand = <-c.errands:
	}
	busy.Add(1)
	took := mono() - asked
	c.resumed, c.runningSince, c.waited = c.resumed+took, c.runningSince+took, c.waited+took
	if err := c.check(); err != nil {
		panic(err)
	}
	return time.Duration(took), errand
}

// suspend stops the clock for a wait that is not the guest's fault. It returns the time, which resume needs.
func (c *clock) suspend() int64 {
	c.endStart()
	busy.Add(-1)
	return c.beginWait()
}

func (c *clock) resume(suspended int64) {
	busy.Add(1)
	took := mono() - suspended
	c.started, c.resumed, c.runningSince, c.paused = c.started+took, c.resumed+took, c.runningSince+took, c.paused+took
	c.extendDeadline(took)
}

func (c *clock) extendDeadline(by int64) {
	if by == 0 {
		return
	}
	c.lazy.mu.Lock()
	defer c.lazy.mu.Unlock()
	c.deadline += by
	c.lazy.timed = nil // calls in flight keep the earlier deadline
}
