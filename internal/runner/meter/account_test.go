package meter_test

import (
	"errors"
	"testing"

	"parley/internal/runner/meter"
)

func TestAccount(t *testing.T) {
	cases := []struct {
		name         string
		limit, slice int64
		begin        int64   // first counter
		used         []int64 // at each checkpoint
		refills      []int64 // counter after each checkpoint
		stop         error   // at the last checkpoint
	}{
		{name: "without limits each checkpoint gives a slice", slice: 100, begin: 100, used: []int64{101, 205}, refills: []int64{100, 100}},
		{name: "one charge may take several slices", slice: 100, begin: 100, used: []int64{1000}, refills: []int64{100}},
		{name: "a limit below the slice is given at once", limit: 30, slice: 100, begin: 30, used: []int64{31}, refills: []int64{-1}, stop: meter.ErrFuelExhausted},
		{name: "the last slice ends at the limit", limit: 150, slice: 100, begin: 100, used: []int64{101, 151}, refills: []int64{49, -1}, stop: meter.ErrFuelExhausted},
		{name: "using exactly the limit is allowed", limit: 150, slice: 100, begin: 100, used: []int64{150}, refills: []int64{0}},
		{name: "one charge beyond the limit stops", limit: 150, slice: 100, begin: 100, used: []int64{10_000}, refills: []int64{-9900}, stop: meter.ErrFuelExhausted},
		{name: "a slice of nothing is one unit", slice: 0, begin: 1, used: []int64{2}, refills: []int64{1}},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			var m meter.Meter
			counter := m.Begin(c.limit, c.slice)
			if counter != c.begin {
				t.Errorf("got %d to begin with, want %d", counter, c.begin)
			}
			var err error
			for i, used := range c.used {
				counter -= used - m.Used(counter)
				if counter, err = m.Checkpoint(counter); counter != c.refills[i] {
					t.Errorf("checkpoint %d: got %d, want %d", i, counter, c.refills[i])
				}
				if m.Used(counter) != used {
					t.Errorf("checkpoint %d: got %d used, want %d", i, m.Used(counter), used)
				}
				if last := i == len(c.used)-1; !last && err != nil || last && !errors.Is(err, c.stop) {
					t.Errorf("checkpoint %d: got error %v, want %v at the last", i, err, c.stop)
				}
			}
		})
	}
}
