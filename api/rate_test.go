package api

import (
	"testing"
	"time"
)

func TestParseRate(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]float64{
		"50": 50, "50/s": 50, " 0.5/s ": 0.5, "0.001": 0.001, "120/m": 2, "5/10s": 0.5, "3600/hour": 1, "1e3": 1000, "1e9": 1e6, "Inf": 1e6,
		"NaN": 0, "nan/s": 0, "": 0, "0": 0, "0/s": 0, "-1": 0, "-Inf": 0, "fast": 0, "1/x": 0, "1e-300": 0,
	} {
		if got, err := ParseRate(text); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q: got %v, %v, want %v", text, got, err, want)
		}
	}
}

func TestParseTime(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC)
	for text, want := range map[string]string{
		"": "0001-01-01 00:00:00", "0": "2026-03-04 05:06:07", " 1h ": "2026-03-04 04:06:07", "2d": "2026-03-02 05:06:07", "23:00": "2026-03-03 23:00:00",
		"2026-01-31 02:00": "2026-01-31 02:00:00", "2026-01-31T02:00:00.5+01:00": "2026-01-31 01:00:00", "-1h": "", "NaN": "",
	} {
		if got, err := ParseTime("since", text, now); (err != nil) != (want == "") || err == nil && got.UTC().Format(time.DateTime) != want {
			t.Errorf("%q: got %v, %v, want %s", text, got, err, want)
		}
	}
}
