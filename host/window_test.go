package host

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/system/sleep"
)

func TestWidest(t *testing.T) {
	for name, c := range map[string]struct{ slots, offered, got, body, waiting, want int }{
		"a full turn of small messages": {8, 128, 128, 1024, 0, 32},
		"a turn that falls short":       {8, 128, 127, 1, 0, 16},
		"an empty queue":                {8, 128, 0, 0, 0, 2},
		"a few messages":                {8, 128, 5, 1, 0, 4},
		"messages of locked groups":     {8, 128, 1, 1, 1 << 30, 16},
		"many slots and no work":        {64, 1024, 0, 0, 0, 1},
		"large bodies":                  {8, 128, 128, 1025, 0, 16},
		"one slot":                      {1, 16, 16, 1, 0, 32},
		"a turn grows to 256 units":     {10, 160, 160, 1, 0, 25},
		"a larger one does not grow":    {64, 1024, 1024, 1, 0, 16},
	} {
		unit := &model.Unit{Messages: []broker.Message{{Body: make([]byte, c.body)}}}
		if got := widest(c.slots, c.offered, slices.Repeat([]*model.Unit{unit}, c.got), int64(c.waiting), 1); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestARoundTripWidensOnlyTurnsOfPlainMessages(t *testing.T) {
	for group, want := range map[string]int{"": 125, "s:1": 32} {
		units := slices.Repeat([]*model.Unit{{Group: group}}, 128)
		if got := widest(8, len(units), units, 0, maxStretch); got != want {
			t.Errorf("group %q: got %d, want %d", group, got, want)
		}
	}
}

func TestTheWindowKnowsTheRoundTrip(t *testing.T) {
	const near, far = 100 * time.Microsecond, time.Millisecond
	for _, c := range []struct {
		trip, unit  time.Duration
		hasDatabase bool
		want        int
	}{
		{near, time.Microsecond, false, 32},
		{far, time.Microsecond, false, 128},
		{100 * far, time.Microsecond, false, 128},
		{near, 5 * time.Millisecond, false, 1},
		{far, 5 * time.Millisecond, false, 2},
		{100 * far, 50 * time.Millisecond, false, 1},
		{near, time.Millisecond, true, 1},
		{far, time.Millisecond, true, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := fastPace(noop{})
			p.hasDatabase = c.hasDatabase
			p.latency.mean.Store(int64(c.unit))
			p.roundTrip = &roundTrip{tasks: new(taskGroup), ping: func(ctx context.Context) error {
				sleep.For(ctx, c.trip)
				return nil
			}}
			p.sawBacklog(t.Context())
			if p.roundTrip.tasks.wait(time.Minute); p.window() != c.want {
				t.Errorf("%+v: got %d", c, p.window())
			}
		})
	}
}

func TestAFullQueueWidensTheWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const messages = 3200
		b := newFakeBroker("q")
		r := start(t, b, one(PluginConfig{Runner: &fakeRunner{handle: sleeps(5 * time.Microsecond)}, MaxReaders: 1}))
		b.send("q", "", messages)
		r.until(time.Minute, "all done", func() bool { return len(b.done("q")) == messages })
		if got := b.count("turn"); got > messages/24 {
			t.Errorf("turns of one slot for %d units: got %d, want nearly 32 units a turn", messages, got)
		}
	})
}
