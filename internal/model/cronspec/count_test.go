package cronspec

import (
	"testing"
	"time"
)

func TestCountAgreesWithNextAcrossClockChanges(t *testing.T) {
	t.Parallel()
	for zone, changes := range map[string][]string{
		"UTC":                 {"2026-03-29"},
		"Europe/Stockholm":    {"2026-03-29", "2026-10-25"},
		"Australia/Lord_Howe": {"2026-04-04", "2026-10-03"}, // by half an hour
	} {
		for _, day := range changes {
			midnight, _ := time.Parse(time.DateOnly, day)
			from, until := midnight.Add(-5*time.Hour+17*time.Minute), midnight.Add(26*time.Hour+40*time.Minute)
			for _, spec := range []string{"*/20 */7 * * * *", "10,40 1-3 * * *", "*/5 2 * * *", "0 0 29 2 *", "@hourly", "@every 7m"} {
				s, err := Parse(spec, zone, from)
				if err != nil {
					t.Fatal(err)
				}
				var want int64
				for at, _ := s.Next(from); !at.After(until); at, _ = s.Next(at) {
					want++
				}
				if got := s.Count(from, until); got != want || s.Count(until, from) != 0 {
					t.Errorf("%s in %s around %s: counted %d, want %d", spec, zone, day, got, want)
				}
			}
		}
	}
}

func TestCountOfAYearOfSeconds(t *testing.T) {
	t.Parallel()
	from := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	s, err := Parse("* * * * * *", "", from)
	if got := s.Count(from, from.AddDate(1, 0, 0)); err != nil || got != 365*24*3600 {
		t.Errorf("counted %d, %v", got, err)
	}
}
