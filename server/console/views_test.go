package console

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"parley/api"
	"parley/internal/testkit/redistest"
)

func TestQueuesAreSortedByTrouble(t *testing.T) {
	t.Parallel()
	row := func(health string, age time.Duration, recent, dead int64) *queueRow {
		q := &api.Queue{Name: fmt.Sprint(health, age, recent), QueueState: &api.QueueState{Health: health, RecentDead: recent}}
		return &queueRow{Queue: q, Age: age, Dead: dead}
	}
	want := []*queueRow{
		row(api.HealthOff, 0, 0, 0), row(api.HealthBlocked, 0, 0, 0), row(api.HealthDisabled, 0, 0, 0), row(api.HealthNoHost, 0, 0, 0),
		row(api.HealthLagging, time.Hour, 0, 0), row(api.HealthLagging, time.Minute, 99, 0),
		row(api.HealthFailing, 0, 9, 0), row(api.HealthFailing, time.Second, 1, 99), row(api.HealthOK, 0, 0, 0),
	}
	got := slices.Clone(want)
	slices.Reverse(got)
	slices.SortStableFunc(got, byTrouble)
	for i := range want {
		if got[i] != want[i] {
			t.Errorf("row %d is %q, want %q", i, got[i].Name, want[i].Name)
		}
	}
}

func TestALongSearchCanBeCancelledAndRestarted(t *testing.T) {
	t.Parallel()
	b := newBackground()
	defer b.stop()
	var c searches[int]
	started := make(chan struct{}, 2)
	state := func() searchState {
		_, state := c.get(b, "key", "", func(ctx context.Context, _ func(int)) error {
			started <- struct{}{}
			<-ctx.Done()
			return ctx.Err()
		})
		return state
	}
	if first, second := state(), state(); !first.Running || !second.Running {
		t.Fatalf("the search is %+v, then %+v", first, second)
	}
	c.control("key", "stop")
	redistest.Eventually(t, "the search to stop", func() bool { return state().Stopped })
	if len(started) != 1 {
		t.Errorf("%d searches were started, want 1", len(started))
	}
	if c.control("key", "restart"); !state().Running {
		t.Error("the search did not start again")
	}
}
