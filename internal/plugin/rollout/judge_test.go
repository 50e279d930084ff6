package rollout

import (
	"math/rand/v2"
	"testing"

	"parley/internal/model"
)

// TestABrokenCanaryIsGivenUpSoon: one that fails half of its messages is given up within 200 of all messages with a share of half, and within 1,000 with
// a tenth.
func TestABrokenCanaryIsGivenUpSoon(t *testing.T) {
	for _, tc := range []struct {
		of      float64
		current float64 // failure share of the version that runs
		within  int64
	}{{0.5, 0, 200}, {0.1, 0, 1000}, {0.5, 0.05, 200}, {0.1, 0.05, 1000}} {
		for seed := range uint64(200) {
			random, share := rand.New(rand.NewPCG(seed, 1)), Share{Of: tc.of}
			var canary, current model.Tally
			number := int64(0)
			for ; !Worse(canary, current); number++ {
				if share.holdsPlain(number) {
					count(&canary, random.Float64() < 0.5)
				} else {
					count(&current, random.Float64() < tc.current)
				}
			}
			if number > tc.within {
				t.Errorf("a canary of %v beside %v failures is given up after %d messages with seed %d, want %d at most", tc.of, tc.current, number, seed, tc.within)
			}
		}
	}
}

// TestAHealthyCanaryIsKept asks after every failure whether a canary is to be given up that fails exactly as often as the version beside it: never in
// 4,000 runs of 5,000 messages.
func TestAHealthyCanaryIsKept(t *testing.T) {
	runs, lost := 0, 0
	for _, of := range []float64{0.1, 0.5} {
		for _, fails := range []float64{0.001, 0.01, 0.1, 0.4} {
			for seed := range uint64(500) {
				runs++
				random, share := rand.New(rand.NewPCG(seed, 2)), Share{Of: of}
				var canary, current model.Tally
				for number := range int64(5000) {
					failed := random.Float64() < fails
					if !share.holdsPlain(number) {
						count(&current, failed)
						continue
					}
					if count(&canary, failed); failed && Worse(canary, current) {
						lost++
						t.Logf("share %v, failures %v, seed %d: given up at %+v beside %+v", of, fails, seed, canary, current)
						break
					}
				}
			}
		}
	}
	if lost > 0 {
		t.Errorf("%d of %d healthy canaries are given up by chance", lost, runs)
	}
}

func TestWorseNeedsASampleAndAMargin(t *testing.T) {
	for _, tc := range []struct {
		canary, current model.Tally
		want            bool
	}{
		{model.Tally{Units: 19, Failed: 19}, model.Tally{Units: 1000}, false},
		{model.Tally{Units: 20, Failed: 20}, model.Tally{Units: 1000}, true},
		{model.Tally{Units: 50, Failed: 4}, model.Tally{Units: 1_000_000}, false},
		{model.Tally{Units: 1_000_000, Failed: 20_000}, model.Tally{Units: 1_000_000}, false},
		{model.Tally{Units: 1_000_000, Failed: 21_000}, model.Tally{Units: 1_000_000}, true},
		{model.Tally{Units: 100, Failed: 50}, model.Tally{Units: 100, Failed: 100}, false},
		{model.Tally{Units: 100, Failed: 100}, model.Tally{}, false},
	} {
		if got := Worse(tc.canary, tc.current); got != tc.want {
			t.Errorf("a canary with %+v beside %+v is worse: %v, want %v", tc.canary, tc.current, got, tc.want)
		}
	}
}

func count(t *model.Tally, failed bool) {
	t.Units++
	if failed {
		t.Failed++
	}
}
