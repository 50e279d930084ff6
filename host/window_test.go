package host

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"parley/broker"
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
		unit := &broker.Unit{Messages: []broker.Message{{Body: make([]byte, c.body)}}}
		if got := widest(c.slots, c.offered, slices.Repeat([]*broker.Unit{unit}, c.got), int64(c.waiting)); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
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
