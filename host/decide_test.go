package host

import (
	"testing"
	"time"
)

// TestDecide holds every rule of the delivery loop. Each case starts from a reader that holds nothing and has just found its queue empty.
func TestDecide(t *testing.T) {
	now := time.Unix(1000, 0)
	batchEnd, renewal, idleEnd := now.Add(time.Millisecond), now.Add(10*time.Second), now.Add(time.Second)
	holds := func(s *state) { s.slots, s.mayHaveMore = slotCounts{unfinished: 2, free: 2}, false }
	for _, c := range []struct {
		name string
		edit func(s *state)
		want step
	}{
		{"idle: wait for a wake-up", func(*state) {}, step{until: idleEnd}},
		{"idle for too long: close", func(s *state) { s.idleEnd = now }, step{action: actionStop}},
		{"more may wait: receive", func(s *state) { s.mayHaveMore = true }, step{action: actionTurn}},
		{"more may wait at the end of the idle time: receive", func(s *state) { s.mayHaveMore, s.idleEnd = true, now }, step{action: actionTurn}},
		{"the queue is off: close", func(s *state) { s.mayHaveMore, s.queueOff = true, true }, step{action: actionStop}},
		{"retired: close", func(s *state) { s.mayHaveMore, s.retired = true, true }, step{action: actionStop}},

		{"units run: wait for one", holds, step{until: renewal, notifyOn: anyFinished}},
		{"units are prefetched: wait until one is overdue", func(s *state) { holds(s); s.releaseAt = idleEnd }, step{until: idleEnd, notifyOn: anyFinished}},
		{"a slow unit keeps nobody from receiving", func(s *state) { holds(s); s.mayHaveMore = true }, step{action: actionTurn}},
		{"a slow unit keeps nobody from settling", func(s *state) { holds(s); s.slots.done = 1 }, step{action: actionTurn}},
		{"a unit runs beyond the idle time: wait", func(s *state) { holds(s); s.idleEnd = now }, step{until: renewal, notifyOn: anyFinished}},
		{"the lease needs renewal: renew", func(s *state) { holds(s); s.renewal = now }, step{action: actionRenew}},
		{"a turn renews the lease too", func(s *state) { holds(s); s.slots.done, s.renewal = 1, now }, step{action: actionTurn}},
		{"nothing held: no renewal", func(s *state) { s.renewal = now }, step{until: idleEnd}},

		{"fast units run: wait for all of them", func(s *state) { holds(s); s.slots.fast, s.slots.done = 2, 5 }, step{until: batchEnd, notifyOn: fastFinished}},
		{"fast units ran for too long: settle the others", func(s *state) { holds(s); s.slots.fast, s.slots.done, s.batchEnd = 2, 5, now }, step{action: actionTurn}},
		{"the lease needs renewal in a batch: renew", func(s *state) { holds(s); s.slots.fast, s.renewal = 2, now }, step{action: actionRenew}},

		{
			"all slots are taken: another reader looks", func(s *state) { holds(s); s.slots.free, s.mayHaveMore = 0, true },
			step{until: renewal, notifyOn: anyFinished, wakeAnother: true},
		},
		{
			"it is asked once a turn", func(s *state) { holds(s); s.slots.free, s.mayHaveMore, s.delegated = 0, true, true },
			step{until: renewal, notifyOn: anyFinished},
		},
		{
			"off or retired: nobody looks", func(s *state) { holds(s); s.slots.free, s.mayHaveMore, s.retired = 0, true, true },
			step{until: renewal, notifyOn: anyFinished},
		},
		{"off with units: settle them first", func(s *state) { holds(s); s.slots.done, s.queueOff = 1, true }, step{action: actionTurn}},
		{"off with units: receive nothing", func(s *state) { holds(s); s.mayHaveMore, s.queueOff = true, true }, step{until: renewal, notifyOn: anyFinished}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := state{slots: slotCounts{free: 4}, now: now, batchEnd: batchEnd, renewal: renewal, idleEnd: idleEnd}
			c.edit(&s)
			if got := decide(&s); got != c.want {
				t.Errorf("got %+v, want %+v", got, c.want)
			}
		})
	}
}
