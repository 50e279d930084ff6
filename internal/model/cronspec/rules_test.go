package cronspec

import (
	"testing"
	"time"
)

func TestARunThatOtherZoneRulesPlannedIsNotRepeated(t *testing.T) {
	at := func(day, hour int) time.Time { return time.Date(2027, 1, day, hour, 0, 0, 0, time.UTC) }
	for _, c := range []struct {
		spec          string
		planned, want time.Time
	}{
		{"0 9 * * *", at(5, 8), at(6, 8)},     // by the same rules
		{"0 9 * * *", at(5, 7), at(6, 8)},     // an hour early
		{"0 9 * * *", at(5, 9), at(6, 8)},     // an hour late
		{"0 9,11 * * *", at(5, 9), at(5, 10)}, // 09:00 late or 11:00 early
	} {
		s, err := Parse(c.spec, "Europe/Berlin", c.planned)
		if err != nil {
			t.Fatal(err)
		}
		if got := s.Following(c.planned, c.planned); !got.Equal(c.want) {
			t.Errorf("%s after %v: got %v, want %v", c.spec, c.planned, got, c.want)
		}
		if missed := s.Count(c.planned, c.want.Add(-time.Second)); missed != 0 {
			t.Errorf("%s after %v: %d runs count as missed", c.spec, c.planned, missed)
		}
	}
}
