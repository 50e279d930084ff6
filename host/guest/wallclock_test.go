package guest

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"parley/internal/testkit/tier"
)

func TestWithoutClockTheTimeIsThatOfTheAttemptsStart(t *testing.T) {
	tier.Slow(t)
	p := load(t, goGuest(t, "testdata/leaky"), Options{Confined: true})
	for _, year := range []int{2031, 2045} { // the second attempt reuses the instance
		inv := invocation(plain("year"))
		next := time.Date(year, 6, 1, 0, 0, 0, 0, time.UTC)
		inv.Clock = func() time.Time {
			defer func() { next = next.AddDate(1, 0, 0) }()
			return next
		}
		r := p.Run(t.Context(), inv)
		wantCommit(t, r)
		if got := of(r.Logs, "log"); !slices.Equal(got, []string{strconv.Itoa(year)}) || next.Year() != year+1 {
			t.Errorf("in %d the handler saw %q, and the clock was read %d times", year, got, next.Year()-year)
		}
	}
}
