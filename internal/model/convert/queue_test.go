package convert

import "testing"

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
