package cronspec

import (
	"math/bits"
	"time"
)

// Count returns how often s fires after a run that was planned for planned, up to and including until.
func (s Schedule) Count(planned, until time.Time) (count int64) {
	if s.every > 0 {
		return max(0, int64(until.Sub(planned)/s.every))
	}
	for after := s.ownInstant(planned); ; {
		next, _ := s.Next(after)
		if next.IsZero() || next.After(until) {
			return count
		}
		// A whole hour without a clock change is counted at once, or a month of "* * * * * *" would take seconds.
		p := periodAt(next, s.zone)
		first := p.instant(p.wall(next).Truncate(time.Hour))
		last := first.Add(time.Hour - time.Second)
		if first.After(after) && !last.After(until) && first.After(p.start) && p.holds(last) {
			count, after = count+s.timesPerHour(), last
		} else {
			count, after = count+1, next
		}
	}
}

func (s Schedule) timesPerHour() int64 {
	const sixty = 1<<60 - 1
	return int64(bits.OnesCount64(s.plan.Minute&sixty) * bits.OnesCount64(s.plan.Second&sixty))
}
