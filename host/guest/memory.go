package guest

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/tetratelabs/wazero/experimental"
)

// linear is the memory of one instance. Where the system allows it, its whole limit is reserved once, so that growing
// moves nothing; the OS maps pages as they are touched.
type linear struct {
	limit     uint64
	refused   bool   // a growth beyond limit was refused in this attempt
	wanted    uint64 // the size of that growth
	buf       []byte
	used      uint64    // bytes of a reserved buf that the guest ever had
	inherited int64     // bytes of a recycled buf that earlier instances made resident
	spare     *memories // where a reserved buf may be left for the next instance; nil: nowhere
	mapped    bool
	data      *sharedData // nil: the runtime places the module's data
	scratch   []byte      // what the runtime gets in place of buf, while data is a snapshot that it must not overwrite

	footprint *footprint       // nil without a budget
	awaitRoom func(size int64) // nil without a budget
	total     *atomic.Int64    // of the plugin's instances; may be nil
	counted   int64            // bytes already reported to footprint
	peak      int64            // it outlasts Free, which an exit calls before the attempt ends

	// These are kept only with a budget.
	buffers, peakBuffers atomic.Int64 // what the host holds for the attempt
	account              atomic.Int64 // counted and buffers
}

// memories recycles the reserved memories of a plugin's closed instances. Clearing one is cheaper than faulting in new pages, which is otherwise most of
// a fresh instance's cost. It is safe for concurrent use.
type memories struct {
	budget *Budget    // counts them; may be nil
	mu     sync.Mutex // guards kept
	kept   []leftover
}

type leftover struct {
	buf      []byte
	used     uint64
	resident int64 // the most that any instance has used
}

// maxMemories is how many memories a plugin keeps for reuse. It equals the default number of workers, because if every attempt fails, each worker
// needs a new instance.
const maxMemories = 4

// maxSpare is the most that a memory may have used and still be recycled.
const maxSpare = 16 << 20

// Allocate implements experimental.MemoryAllocator. An instance has one memory.
func (l *linear) Allocate(_, most uint64) experimental.LinearMemory {
	size := min(most, l.limit+stackMemory)
	l.used = l.data.end()
	if kept := l.spare.take(size); kept.buf != nil {
		l.data.reset(kept.buf[:max(kept.used, l.used)])
		l.buf, l.mapped, l.inherited = kept.buf, true, kept.resident
	} else if fresh, ok := reserve(size); ok {
		l.data.fill(fresh)
		l.buf, l.mapped = fresh, true
	} else if l.data != nil {
		l.buf = append(make([]byte, l.data.at), l.data.pages...)
	}
	return l
}

// Reallocate implements experimental.LinearMemory.
func (l *linear) Reallocate(size uint64) []byte {
	if size > l.limit {
		l.refused, l.wanted = true, size
		return nil
	}
	if grows := l.counted > 0 && int64(size) > l.counted; grows && l.awaitRoom != nil { // the initial size has a reservation
		l.awaitRoom(int64(size))
	}
	l.count(int64(size))
	if l.scratch != nil {
		return l.scratch[:size:size]
	}
	if l.mapped {
		l.used = max(l.used, size)
		return l.buf[:size:size]
	}
	if uint64(cap(l.buf)) < size {
		grown := make([]byte, len(l.buf), min(max(size, 2*uint64(cap(l.buf))), l.limit))
		copy(grown, l.buf)
		l.buf = grown
	}
	l.buf = l.buf[:size]
	return l.buf
}

// count notes the new size of the memory.
func (l *linear) count(size int64) {
	if l.inherited > 0 {
		l.spare.budget.countRecycled(min(l.counted, l.inherited) - min(size, l.inherited))
	}
	l.account.Add(size - l.counted)
	l.footprint.resized(l.counted, size)
	if l.total != nil {
		l.total.Add(size - l.counted)
	}
	l.counted, l.peak = size, max(l.peak, size)
}

// countBuffers notes a change of the attempt's buffers. Any goroutine may call it.
func (l *linear) countBuffers(change int64) {
	if l.footprint == nil || change == 0 {
		return
	}
	l.account.Add(change)
	l.footprint.add(change)
	l.footprint.budget.garbage.Add(max(-change, 0))
	if held := l.buffers.Add(change); held > l.peakBuffers.Load() {
		l.peakBuffers.Store(held)
	}
}

// report tells the budget, if there is one, how much memory an attempt needed, including its buffers and that much call stack.
func (l *linear) report(stack int) {
	if l.footprint != nil && l.peak > 0 {
		l.footprint.observe(l.peak + l.peakBuffers.Swap(0) + int64(stack))
	}
}

// Free implements experimental.LinearMemory.
func (l *linear) Free() {
	l.count(0)
	if l.mapped && !l.spare.leave(leftover{l.buf, l.used, max(int64(l.used), l.inherited)}) {
		release(l.buf)
	}
	if l.inherited > 0 {
		l.spare.budget.countRecycled(-l.inherited)
	}
	l.buf, l.mapped, l.inherited = nil, false, 0
}

// take returns a kept memory of that size. Without one, its buf is nil.
func (m *memories) take(size uint64) leftover {
	if m == nil {
		return leftover{}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	last := len(m.kept) - 1
	if last < 0 || uint64(len(m.kept[last].buf)) != size {
		return leftover{}
	}
	l := m.kept[last]
	m.kept = slices.Delete(m.kept, last, last+1)
	return l
}

// leave keeps a memory and reports whether it did.
func (m *memories) leave(l leftover) bool {
	if m == nil || l.used > maxSpare || !m.budget.isRoomy() {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.kept) >= maxMemories {
		return false
	}
	m.kept = append(m.kept, l)
	m.budget.countRecycled(l.resident)
	return true
}

// free unmaps all memories but keep.
func (m *memories) free(keep int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for len(m.kept) > keep {
		last := len(m.kept) - 1
		release(m.kept[last].buf)
		m.budget.countRecycled(-m.kept[last].resident)
		m.kept = slices.Delete(m.kept, last, last+1)
	}
}
