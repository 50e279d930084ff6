package guest

import (
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Long-running guests take turns on the processors of the Go runtime. Go's scheduler polls the network when a processor has nothing else to do, and
// every 10 ms otherwise, so guests that spin on every processor would delay each reply of the broker by that much. There are two remedies:
//
//   - By default, guests that occupy every processor yield through the network poller at each checkpoint (see yield).
//   - After [ReserveProcessor], one processor stays free and the system's scheduler shares the cores with goroutines that wake up.
//
// A guest must not call sched_yield to speed that up: Linux takes the rest of its time slice each time, so it starves beside any busy process.
const (
	// shortRun is how long a guest runs before it needs a processor of its own. Most have ended by then.
	shortRun = int64(2 * time.Millisecond)
	// processorShare is how long a guest keeps its processor while others wait for one.
	processorShare = int64(5 * time.Millisecond)
)

// reserved is 1 after ReserveProcessor.
var reserved atomic.Int32

// ReserveProcessor keeps one of Go's processors free of long-running guests, and raises GOMAXPROCS by one unless the environment sets it. That saves
// busy guests a few system calls per checkpoint. It affects the whole process, so only a main package should call it, and guests do not need it.
func ReserveProcessor() {
	if reserved.Swap(1) == 0 && os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 1)
	}
}

// processors is a semaphore that is fair to plugins. A free processor goes to the plugin that has held them for the least time, and there to the
// guest that asked first.
type processors struct {
	half bool // it grants only half of the processors

	mu      sync.Mutex // protects the rest
	used    int
	waiting int                  // guests, of all plugins
	shares  map[pluginKey]*share // of the plugins that wait or are ahead
	level   int64                // the highest share.held at which a plugin got a processor
	total   int64                // for how long all plugins have held them
}

// share is one plugin's use of a semaphore.
type share struct {
	held    int64           // for how long. A plugin that was idle continues just below level, so it is next but has saved nothing up
	waiting []chan struct{} // closed when the guest gets its processor
}

// allProcessors are those of this process.
var allProcessors processors

// starters limits the concurrent instance starts of pooled plugins. A start is most of a failed attempt's cost, so without a limit a plugin that
// fails a thousand times would take every core from the others, and from a broker on the same machine.
var starters = processors{half: true}

// growers are the processors on which instances start for a plugin that has not lost one within recentLoss.
var growers processors

const recentLoss = int64(time.Second)

// most returns how many processors may be held at once.
func (p *processors) most() int {
	if p.half {
		return max(1, runtime.GOMAXPROCS(0)/2)
	}
	return max(1, runtime.GOMAXPROCS(0)-int(reserved.Load()))
}

// acquire waits for a processor.
func (p *processors) acquire(plugin pluginKey) { <-p.request(plugin) }

// request returns a channel that is closed when the caller has a processor.
func (p *processors) request(plugin pluginKey) chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	granted, own := make(chan struct{}), p.shareOf(plugin)
	own.waiting = append(own.waiting, granted)
	p.waiting++
	p.grant()
	return granted
}

// withdraw cancels a request, and releases its processor if it has one already.
func (p *processors) withdraw(plugin pluginKey, granted chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	own := p.shareOf(plugin)
	if i := slices.Index(own.waiting, granted); i >= 0 {
		own.waiting = slices.Delete(own.waiting, i, i+1)
		p.waiting--
		return
	}
	p.used--
	p.grant()
}

// release passes on a processor that a plugin has held for that long.
func (p *processors) release(plugin pluginKey, held int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.shareOf(plugin).held += held
	p.total += held
	p.used--
	p.grant()
}

// shareOf returns the share of a plugin. The caller holds mu.
func (p *processors) shareOf(plugin pluginKey) *share {
	if p.shares == nil {
		p.shares = map[pluginKey]*share{}
	}
	if p.shares[plugin] == nil {
		p.shares[plugin] = &share{held: p.level - processorShare}
	}
	return p.shares[plugin]
}

// grant gives the free processors to waiting guests, and forgets the idle plugins that have fallen behind. The caller holds mu.
func (p *processors) grant() {
	for p.waiting > 0 && p.used < p.most() {
		var next *share
		for plugin, s := range p.shares {
			if len(s.waiting) == 0 && s.held <= p.level-processorShare {
				delete(p.shares, plugin)
			} else if len(s.waiting) > 0 && (next == nil || s.held < next.held) {
				next = s
			}
		}
		close(next.waiting[0])
		next.waiting = slices.Delete(next.waiting, 0, 1)
		p.waiting, p.used, p.level = p.waiting-1, p.used+1, max(p.level, next.held)
	}
}

// await waits for a request of plugin. It returns how much of the wait was due to other plugins: their part of the turns that ended meanwhile.
func (p *processors) await(plugin pluginKey, granted chan struct{}) (forOthers int64) {
	p.mu.Lock()
	own := p.shareOf(plugin)
	began, ownBefore, totalBefore := mono(), own.held, p.total
	p.mu.Unlock()
	<-granted
	p.mu.Lock()
	defer p.mu.Unlock()
	all := p.total - totalBefore
	if all == 0 {
		return 0
	}
	return int64(float64(mono()-began) * float64(all-(own.held-ownBefore)) / float64(all))
}

// contended reports whether a guest waits for a processor.
func (p *processors) contended() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.waiting > 0
}

// shareProcessor has the guest wait for a processor when it has run for long without one, or when it held one for long and others wait. It returns
// the time after the wait. Other plugins' turns do not count against its time limit.
func (c *clock) shareProcessor(now int64) int64 {
	switch {
	case c.processorSince == 0 && now-c.runningSince < shortRun:
		return now
	case c.processorSince != 0 && (now-c.processorSince < processorShare || !allProcessors.contended()):
		return now
	}
	c.endStart() // let others start: this one now competes with the long-running guests
	c.plugin.noteRunning(now)
	granted := allProcessors.request(c.plugin.key) // first, or a plugin with one attempt would be passed over
	c.releaseProcessor()
	forOthers := allProcessors.await(c.plugin.key, granted)
	c.forOthers += forOthers
	c.extendDeadline(forOthers)
	c.processorSince = mono()
	return c.processorSince
}

// releaseProcessor lets another guest run, since this one waits or has ended.
func (c *clock) releaseProcessor() {
	if c.processorSince != 0 {
		allProcessors.release(c.plugin.key, mono()-c.processorSince)
		c.processorSince = 0
	}
}

// awaitStart waits until the instance may start.
func (c *clock) awaitStart(on *processors) {
	on.acquire(c.plugin.key)
	c.startsOn = on
}

// endStart lets the next instance start.
func (c *clock) endStart() {
	if c.startsOn != nil {
		c.startsOn.release(c.plugin.key, shortRun) // the most that a start keeps its place
		c.startsOn = nil
	}
}

// beginWait begins a wait on the guest's behalf, as for the broker. It returns the time, which endWait needs.
func (c *clock) beginWait() int64 {
	c.releaseProcessor()
	return mono()
}
