package admin

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"parley/api"
)

// Hosts store their attempts in batches, so they come in any order.
func TestAGroupOfAttemptsHasItsNewestAndItsCount(t *testing.T) {
	t.Parallel()
	now := time.Now()
	search := attemptSearch{AttemptsRequest: api.AttemptsRequest{Grouped: true}, deadline: now.Add(time.Hour)}
	for _, n := range rand.New(rand.NewPCG(7, 7)).Perm(30) {
		attempt := api.RecentAttempt{Time: api.Time(now.Add(time.Duration(n) * time.Second)), Reason: "Trap", Text: fmt.Sprint("order ", n)}
		attempt.Queue = []string{"a", "a", "a", "b", "b", "c"}[n%6]
		search.offer(&attempt)
	}
	got := ""
	for _, a := range search.Attempts {
		got += fmt.Sprintf("%s: %s and %d more. ", a.Queue, a.Text, a.Repeats)
	}
	if want := "c: order 29 and 4 more. b: order 28 and 9 more. a: order 26 and 14 more. "; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
