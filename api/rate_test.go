package api

import (
	"testing"
	"time"

	"parley/internal/text/timestamp"
)

func TestParseTime(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC)
	for text, want := range map[string]string{
		"": "0001-01-01 00:00:00", "0": "2026-03-04 05:06:07", " 1h ": "2026-03-04 04:06:07", "2d": "2026-03-02 05:06:07", "23:00": "2026-03-03 23:00:00",
		"2026-01-31 02:00": "2026-01-31 02:00:00", "2026-01-31T02:00:00.5+01:00": "2026-01-31 01:00:00", "-1h": "", "NaN": "",
	} {
		if got, err := timestamp.ParseTime("since", text, now); (err != nil) != (want == "") || err == nil && got.UTC().Format(time.DateTime) != want {
			t.Errorf("%q: got %v, %v, want %s", text, got, err, want)
		}
	}
}
