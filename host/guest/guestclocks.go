package guest

import "time"

// reading returns the time that the guest sees.
func (in *instance) reading() time.Time {
	in.noteReading()
	switch {
	case in.trial != nil:
		return in.trial.readWall()
	case in.handling() && in.inv.Clock != nil:
		return in.inv.Clock()
	}
	return in.now()
}

// noteReading records that a handler has read a clock; see restored.
func (in *instance) noteReading() {
	if reads := &in.plugin.snapshots.readsClock; !reads.Load() && in.handling() {
		reads.Store(true)
	}
}

// walltime is the clock that WASI shows. Runtimes read it for purposes of their own, such as collecting garbage, so reading it cannot be an error.
func (in *instance) walltime() time.Time {
	if in.plugin.opts.timeless {
		return in.frozenTime
	}
	return in.reading()
}

// freezeTime sets the wall clock of a plugin without the capability clock, which gets the right date but cannot measure time.
func (in *instance) freezeTime() {
	if in.plugin.opts.timeless {
		in.frozenTime = in.reading()
	}
}

// catchUpTicks moves a simulated monotonic clock by the time since the previous attempt began. Without that, a guest's caches would never expire.
func (in *instance) catchUpTicks() {
	opts := &in.plugin.opts
	hasTestClock := opts.Deterministic && in.inv.Now != nil
	hasFrozenClock := opts.timeless && !opts.Deterministic
	if !hasTestClock && !hasFrozenClock {
		return
	}
	now := in.walltime()
	if in.runs > 1 {
		in.ticks = max(in.ticks, in.lastStartTicks+int64(now.Sub(in.lastStart)))
	}
	in.lastStart, in.lastStartTicks = now, in.ticks
}

// nanotime is the guest's monotonic clock. That of a deterministic instance, or of one without a clock, advances by 1 µs at each reading, and by what
// the guest sleeps: a Go guest's scheduler reads it, so a real clock would make its fuel use vary.
func (in *instance) nanotime() int64 {
	if in.trial != nil {
		return in.trial.readTicks()
	}
	if !in.plugin.opts.Deterministic && !in.plugin.opts.timeless {
		in.noteReading()
		ticks := mono() + in.tickOffset
		if in.restoreNumber > 0 { // all restores go on from the same reading, so the last digits keep theirs apart
			ticks += in.restoreNumber%1000 - ticks%1000
		}
		return ticks
	}
	in.ticks += int64(time.Microsecond)
	return in.ticks
}
