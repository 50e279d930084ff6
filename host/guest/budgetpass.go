package guest

import "slices"

// Work that fits passes an attempt that waits for memory, in two ways that cannot starve it:
//
//   - Small plugins share a reserve that the others cannot fill. A waiter never needs them to end.
//   - Any other plugin passes while the first waiter would not fit even without the plugins that have passed it.
//
// The callers of these methods hold mu.

// reservePercent is the part of a budget that small plugins may use beyond shedPercent.
const reservePercent = 6

func (b *Budget) percent(n int64) int64 { return b.limit / 100 * n }

func (b *Budget) waitsToGrow(p *Plugin) bool {
	return p.WaitingForMemory() && slices.ContainsFunc(b.growing, func(w *memoryWaiter) bool { return w.plugin == p })
}

func (b *Budget) isSmall(p *Plugin) bool {
	return p.committed() <= b.percent(reservePercent) && !b.waitsToGrow(p)
}

// smallBytes adds up the small plugins, except the one with that footprint.
func (b *Budget) smallBytes(except *footprint, measure func(*Plugin) int64) (bytes int64) {
	for p := range b.plugins {
		if &p.footprint != except && b.isSmall(p) {
			bytes += measure(p)
		}
	}
	return bytes
}

// inReserve is the part of smallBytes that the reserve covers.
func (b *Budget) inReserve(except *footprint, measure func(*Plugin) int64) int64 {
	return min(b.smallBytes(except, measure), b.percent(reservePercent))
}

// fitsReserve reports whether the plugin with that footprint can have that many bytes in all, within the reserve.
func (b *Budget) fitsReserve(f *footprint, bytes int64) bool {
	room := b.percent(reservePercent) - bytes
	fitsBudget := b.overhead()+b.linear.Load()-f.bytes.Load()+bytes <= b.limit
	return room >= 0 && fitsBudget && b.smallBytes(f, (*Plugin).committed) <= room
}

// admitsToReserve reports whether one more instance of p fits the reserve. Its first may take the place of idle ones there.
func (b *Budget) admitsToReserve(p *Plugin) bool {
	f, bytes := &p.footprint, p.committed()+p.instanceBytes()
	if bytes > b.percent(reservePercent) || b.waitsToGrow(p) {
		return false
	}
	if p.committed() == 0 {
		b.closeIdle(b.smallBytes(f, (*Plugin).committed)+bytes-b.percent(reservePercent), (*Plugin).committed, b.isSmall)
	}
	return b.fitsReserve(f, bytes)
}

// firstWaiter returns the attempt that must not starve, or nil.
func (b *Budget) firstWaiter() *memoryWaiter {
	switch {
	case len(b.growing) > 0:
		return b.growing[0]
	case len(b.firsts) > 0:
		return b.firsts[0]
	}
	return nil
}

// stalledBytes is the memory of the attempts that wait to grow.
func (b *Budget) stalledBytes() (bytes int64) {
	for _, w := range b.growing {
		bytes += w.memory.account.Load()
	}
	return bytes
}

// pass reports whether a new instance of p may start before a waiter, and records that.
func (b *Budget) pass(p *Plugin, first *memoryWaiter) bool {
	if p == first.plugin || b.waitsToGrow(p) {
		return false
	}
	var earlier, expected int64 // what the waiter has to wait for in any case; what all need while it waits
	for other := range b.plugins {
		if hasPassed := other == p || slices.Contains(first.passedBy, other); !hasPassed && !b.isSmall(other) {
			earlier += other.held()
		}
		if b.waitsToGrow(other) {
			expected += other.held()
		} else {
			expected += other.committed()
		}
	}
	waitsAnyway := earlier > b.stalledBytes() && b.overhead()+earlier > first.fitsBeside
	if fits := b.overhead()+expected+p.instanceBytes() <= b.percent(fillPercent); !fits || !waitsAnyway {
		return false
	}
	if !slices.Contains(first.passedBy, p) {
		first.passedBy = append(first.passedBy, p)
	}
	return true
}
