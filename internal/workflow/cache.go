package workflow

import (
	"container/list"
	"math"
	"sync"
)

// cache keeps values by job, and evicts the least recently used beyond a weight. A value that is in use is taken out of it.
type cache[V any] struct {
	byJob  map[string]*list.Element
	order  list.List // of cached[V], newest first
	weight int
}

type cached[V any] struct {
	job    string
	value  V
	weight int
}

func (c *cache[V]) take(job string) (value V, found bool) {
	element := c.byJob[job]
	if element == nil {
		return value, false
	}
	item := c.order.Remove(element).(cached[V])
	delete(c.byJob, job)
	c.weight -= item.weight
	return item.value, true
}

// put returns the value that it replaces, if any.
func (c *cache[V]) put(job string, value V, weight int) (replaced V, found bool) {
	if replaced, found = c.take(job); c.byJob == nil {
		c.byJob = map[string]*list.Element{}
	}
	c.byJob[job] = c.order.PushFront(cached[V]{job, value, weight})
	c.weight += weight
	return replaced, found
}

// shrink evicts values beyond a weight, and returns them. It never evicts the last one, or a long workflow would replay at every step.
func (c *cache[V]) shrink(weight int) (evicted []V) {
	for c.weight > weight && c.order.Len() > 1 {
		evicted = append(evicted, c.takeOldest())
	}
	return evicted
}

func (c *cache[V]) takeOldest() V {
	value, _ := c.take(c.order.Back().Value.(cached[V]).job)
	return value
}

// function is a workflow function that an SDK keeps suspended, and how far it has come in its journal.
type function struct {
	handle  uint32
	journal uint64 // its identity
	fed     int    // entries that it has passed
	issued  int    // commands that it has made
	clock   int64
	typed   bool // it has made abi.DoTypedOutcomes

	stepOptions map[int]stepOptions // by command
	idle        map[int]bool        // sleeps that have lost a race, and run on
	lostSteps   map[int]bool
	lost        []int // sorted: open waits that it no longer awaits
}

// Functions tracks the suspended functions of one instance of a plugin, or of one native handler. The host chooses which of them the SDK drops.
type Functions struct {
	bytes, overhead int

	mu        sync.Mutex // guards the fields below
	count     int        // how many the SDK has memory for, as far as is known
	suspended cache[*function]
	dropped   []uint32 // the SDK has not been told yet
	handles   uint32
}

// NewFunctions keeps functions within that many bytes. Each counts as its journal plus overhead.
func NewFunctions(bytes, overhead int) *Functions {
	return &Functions{bytes: bytes, overhead: overhead, count: math.MaxInt}
}

// minAfterShedding keeps a plugin whose memory is large for other reasons from replaying at every step.
const minAfterShedding = 64

// Shed is for an SDK that is short of memory. It drops the least recently used quarter of the functions, and keeps no more than the rest from now on.
func (fs *Functions) Shed() {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	fs.count = max(fs.suspended.order.Len()*3/4, minAfterShedding)
	fs.shrink(fs.count)
}

// resume takes out the function that has followed j, or makes a new one. With alone, all others are dropped. It reports whether others remain.
func (fs *Functions) resume(job string, j *liveJournal, alone bool) (f *function, shared bool) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	f, found := fs.suspended.take(job)
	if found && f.journal != j.identity {
		fs.dropped, found = append(fs.dropped, f.handle), false
	}
	if !found {
		fs.handles++
		f = &function{handle: fs.handles, journal: j.identity}
	}
	if alone {
		fs.shrink(0)
	}
	return f, fs.suspended.order.Len() > 0
}

// suspend keeps f for the job's next delivery.
func (fs *Functions) suspend(job string, f *function, weight int) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if replaced, found := fs.suspended.put(job, f, weight+fs.overhead); found {
		fs.dropped = append(fs.dropped, replaced.handle)
	}
	fs.shrink(fs.count)
}

func (fs *Functions) shrink(count int) {
	for _, f := range fs.suspended.shrink(fs.bytes) {
		fs.dropped = append(fs.dropped, f.handle)
	}
	for fs.suspended.order.Len() > count {
		fs.dropped = append(fs.dropped, fs.suspended.takeOldest().handle)
	}
}

func (fs *Functions) drop(f *function) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	fs.dropped = append(fs.dropped, f.handle)
}

// DropAll gives up all suspended functions. NextDropped then names them.
func (fs *Functions) DropAll() {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	fs.shrink(0)
}

// NextDropped returns a function that the SDK is to forget.
func (fs *Functions) NextDropped() (handle uint32, found bool) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	last := len(fs.dropped) - 1
	if last < 0 {
		return 0, false
	}
	handle, fs.dropped = fs.dropped[last], fs.dropped[:last]
	return handle, true
}
