package promote

import (
	"time"

	"parley/broker"
)

// ShownRuns is how many of a schedule's next runs are shown: enough to see what a spec means.
const ShownRuns = 5

// Upcoming returns the runs from first on, which is the next one.
func Upcoming(s *broker.Schedule, first time.Time) []time.Time {
	spec, err := ParseCron(s.Cron, s.Zone, first)
	if err != nil || first.IsZero() {
		return nil
	}
	var runs []time.Time
	for at := first; len(runs) < ShownRuns && !at.IsZero(); at = spec.Following(at, at) {
		runs = append(runs, at)
	}
	return runs
}
