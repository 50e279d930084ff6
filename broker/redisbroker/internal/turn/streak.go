package turn

import (
	"time"

	"parley/internal/model"
)

// A reader keeps a group from one unit to the next until it reaches one of these limits. Then the group competes with the others.
const (
	maxStreakUnits = 64
	maxStreakTime  = time.Second
)

// streak is how long a reader has kept a group. It is nil for a plain message, and for a follower in a run.
type streak struct {
	began time.Time
	units int // units delivered during the streak
	ended bool
}

// endIfDue reports whether the group must be released.
func (s *streak) endIfDue(now time.Time) bool {
	if s == nil {
		return false
	}
	s.ended = s.units >= maxStreakUnits || now.Sub(s.began) >= maxStreakTime
	return s.ended
}

// continueStreaks gives each delivered unit of a group the streak of the settled unit before it, or a new one.
func (h *holdings) continueStreaks(settle []model.Settlement, delivered []*held, now time.Time) {
	defer clear(h.streaks)
	for i := range settle {
		u := settle[i].Unit
		if u.Group == "" {
			continue
		}
		if has := h.held[u.ID]; has != nil && has.streak != nil && !has.streak.ended {
			h.streaks[u.Group] = has.streak
		}
	}
	for _, has := range delivered {
		if has.unit.Group == "" || has.follows {
			continue
		}
		if has.streak = h.streaks[has.unit.Group]; has.streak != nil {
			has.streak.units += 1 + len(has.unit.Following)
		} else {
			has.streak = &streak{began: now}
		}
	}
}

// streakClock is the local time, unless a test gives the time.
func (r *Reader) streakClock() time.Time {
	if now, ok := r.readers.conn.TestClock(); ok {
		return now
	}
	return time.Now()
}
