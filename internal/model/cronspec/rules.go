package cronspec

import (
	"bufio"
	"os"
	"runtime"
	"strings"
	"time"
)

// Rules names the time zone rules of this process: the release of the system's zone files, such as 2025b, or else those that Go has built in.
func Rules() string {
	file, err := os.Open("/usr/share/zoneinfo/tzdata.zi")
	if err == nil {
		defer file.Close()
		line, _ := bufio.NewReader(file).ReadString('\n')
		return strings.TrimSpace(strings.TrimPrefix(line, "# version"))
	}
	if _, err := os.Stat("/usr/share/zoneinfo/UTC"); err == nil {
		return "the system's, of an unknown release"
	}
	return "built into " + runtime.Version()
}

// ruleDifferences are the amounts by which two releases of the zone rules can disagree about an offset.
var ruleDifferences = []time.Duration{time.Hour, 30 * time.Minute, 2 * time.Hour}

// ownInstant returns when this process would have planned a run that another one, with other zone rules, has planned for an earlier instant.
// The next run must follow that, or the same wall-clock time would fire twice. If the run may as well have been late, it returns planned: a
// run too many is better than a lost one.
func (s Schedule) ownInstant(planned time.Time) time.Time {
	if s.plan == nil || s.zone == time.UTC || s.firesAt(planned) {
		return planned
	}
	for _, difference := range ruleDifferences {
		if s.firesAt(planned.Add(-difference)) {
			return planned
		}
		if later := planned.Add(difference); s.firesAt(later) {
			return later
		}
	}
	return planned
}

func (s Schedule) firesAt(t time.Time) bool {
	next, _ := s.Next(t.Add(-time.Second))
	return next.Equal(t)
}
