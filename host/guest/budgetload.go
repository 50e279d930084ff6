package guest

import "math"

const (
	// Code may take loadPercent of a budget. The rest is for the instances that run it.
	loadPercent = 60
	// loadFactor is what a module takes while it is decoded and compiled, as a multiple of its size.
	loadFactor = 16
)

// RoomToLoad returns the total size of modules that can be loaded and leave room for instances, which may be negative. b may be nil.
// If that is less than wanted, it first collects garbage.
func (b *Budget) RoomToLoad(wanted int) int {
	if b == nil {
		return math.MaxInt
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	room := func() int { return int((b.percent(loadPercent) - b.overhead() + b.recycled.Load()) / loadFactor) }
	if room() < wanted && b.changedAt > b.collectedAt { // loading and closing a plugin both leave garbage
		b.collectGarbage()
	}
	return room()
}
