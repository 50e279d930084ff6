package brokertest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"

	"parley/broker"
	"parley/internal/model"
)

// comparison pairs a model queue with its stored snapshot.
type comparison struct {
	m    *brokerModel
	q    *modelQueue
	snap model.Snapshot
	rows map[*modelMessage]model.StoredMessage
}

// observe compares the snapshot of a queue with the model and adopts the broker's legal choices: transmissions that
// arrived, timers that fired, pauses that ended. It returns the first difference.
func (m *brokerModel) observe(snap model.Snapshot) error {
	if vs := Violations(snap); len(vs) > 0 {
		return errors.New(vs[0])
	}
	q := m.queues[snap.Queue]
	c := &comparison{m: m, q: q, snap: snap}
	c.settleTrip()
	if snap.Status != q.status {
		return fmt.Errorf("status is %s, want %s", snap.Status, q.status)
	}
	var err error
	if c.rows, err = c.match(); err != nil {
		return err
	}
	c.forwards()
	c.tooLate()
	q.reaped = false
	q.all(func(o *modelMessage) { o.reaped, o.told, o.raced = false, false, false })
	c.pauses()
	for _, check := range []func() error{
		c.transfers, c.expiries, c.timers, c.messages, c.leases, c.states, c.retained, c.bestFirst, c.blocked, c.conversations,
	} {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

// messages checks that each message is where its fate says, with the right counts.
func (c *comparison) messages() error {
	var err error
	c.q.all(func(msg *modelMessage) {
		if e := msg.agree(c.rows[msg]); e != nil && err == nil {
			err = e
		}
	})
	return err
}

// retained checks that retention has what was received and sent on the conversations that have not ended here.
func (c *comparison) retained() error {
	var want int64
	for _, s := range c.m.sides {
		if s.queue == c.q {
			want += s.kept
		}
	}
	if c.snap.Counts.Retained != want {
		return fmt.Errorf("%d messages are retained, want %d", c.snap.Counts.Retained, want)
	}
	return nil
}

// bestFirst checks that waiting groups that readers have seen are ordered by priority. A group keeps its position when its best message
// is gone, so it may precede better ones.
func (c *comparison) bestFirst() error {
	best := map[string]int{}
	for _, row := range c.snap.Messages {
		if row.Place == model.PlaceBacklog && !row.Ended {
			best[row.LockName] = max(best[row.LockName], c.m.side(row.Conversation).level())
		}
	}
	once, before := map[string]int{}, ""
	for _, g := range c.snap.Ready {
		once[g] = max(best[g], c.q.once[g])
		if best[g] == 0 { // the group's conversations have all ended, so its place in the order does not matter
			continue
		}
		if before != "" && best[before] != best[g] {
			c.m.seen["groups of different priority wait"]++
		}
		if before != "" && once[before] < best[g] {
			return fmt.Errorf("%s of priority %d stands before %s of priority %d", before, once[before], g, best[g])
		}
		before = g
	}
	c.q.once = once
	return nil
}

// settleTrip learns from the snapshot whether crashes turned q OFF. A unit of several messages raises the queue-wide count but triggers no
// limit, so the result depends on which crashed unit was counted first.
func (c *comparison) settleTrip() {
	st := c.snap.Status
	switch {
	case !c.q.unsure || st == c.q.status:
	case st == broker.QueueOff:
		c.q.reaped = c.q.trip()
	case c.q.status == broker.QueueOff && st == broker.QueueActive:
		c.q.status = st
		c.q.trips--
	}
	c.q.unsure = false
}

// tooLate allows Errors about another queue's dead letters to be still in transmission, if a crash turned this queue OFF in the same maintenance
// pass. The order of the two is unknown.
func (c *comparison) tooLate() {
	c.q.all(func(o *modelMessage) {
		if _, stored := c.rows[o]; !stored && c.q.reaped && o.told && o.fate == waiting && o.kind == broker.KindError {
			o.fate, o.to.erred = flying, false
		} else if !stored && o.raced && o.fate == waiting {
			o.fate = dropped
		}
	})
}

// match pairs each stored row with its model message, in order of arrival. A message that the model has in transmission arrives now.
func (c *comparison) match() (map[*modelMessage]model.StoredMessage, error) {
	rows := map[*modelMessage]model.StoredMessage{}
	stored := slices.Clone(c.snap.Messages)
	sort.SliceStable(stored, func(i, j int) bool { return orderOf(stored[i]) < orderOf(stored[j]) })
	last := map[any]*modelMessage{}
	for _, row := range stored {
		if row.Place == model.PlaceTransit || row.Place == model.PlaceRetained || row.Place == model.PlaceTransDead {
			continue
		}
		find := func() (*modelMessage, error) { return c.q.identify(row.Message, row.LockName) }
		if row.Place == model.PlaceScheduled {
			find = func() (*modelMessage, error) { return c.q.scheduled(row) }
		}
		msg, err := find()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", rowName(row), err)
		}
		if _, twice := rows[msg]; twice {
			return nil, fmt.Errorf("%v is stored twice", msg)
		}
		rows[msg] = row
		if row.Place == model.PlaceScheduled {
			continue
		}
		if err := msg.come(); err != nil {
			return nil, err
		}
		if msg.order = orderOf(row); msg.reaped && c.q.countsAll() && row.PoisonCount <= c.q.rolled {
			msg.poison = row.PoisonCount // a dead reader's units may be counted in any order
		}
		if msg.stream() == nil || row.Place == model.PlaceDead || msg.seq < 0 || msg.kind == broker.KindError {
			continue
		}
		if o := last[msg.stream()]; o != nil && o.seq > msg.seq {
			return nil, fmt.Errorf("%v arrived before %v", o, msg)
		}
		last[msg.stream()] = msg
	}
	return rows, nil
}

// orderOf is the number that orders a row.
func orderOf(row model.StoredMessage) int64 {
	if row.OldNumber != 0 {
		return row.OldNumber
	}
	return row.SequenceNumber
}

// pauses adopts the backoffs that have ended.
func (c *comparison) pauses() {
	for g := range c.q.pauses {
		if !c.snap.Locks[g].BackingOff && !c.q.mustBackOff(g) {
			delete(c.q.pauses, g)
		}
	}
	c.q.all(func(msg *modelMessage) {
		if _, ok := c.snap.Retry[msg.ref]; msg.fate == paused && !ok && !msg.due.After(c.m.now) {
			msg.fate = waiting
		}
	})
}

// timers checks that an armed timer is stored with its due time, and that one that is no longer stored was due and has fired.
func (c *comparison) timers() error {
	for _, s := range c.m.sides {
		if s.queue != c.q || s.handle == "" {
			continue
		}
		due, ok := c.snap.Timers[s.handle]
		switch {
		case ok && !due.Equal(s.timer):
			return fmt.Errorf("the timer of %s is due at %v, want %v", s.handle, due, s.timer)
		case !ok && !s.timer.IsZero():
			if s.timer.After(c.m.now) || s.pendingTimer() == nil {
				return fmt.Errorf("the timer of %s, due at %v, is gone", s.handle, s.timer)
			}
			s.timer = zeroTime // its firing merged with the timer message that is already waiting
		}
	}
	return nil
}

// leases reads each reader's lease expiry from the snapshot. A token's lock must end at the time that its receiver was given.
func (c *comparison) leases() error {
	for _, r := range c.q.readers {
		k, ok := c.snap.Readers[r.r.Name()]
		if !ok {
			continue
		}
		if _, is := r.r.(token); is && !k.LeaseEnd.Equal(r.leaseEnd) {
			return fmt.Errorf("the lock of %s ends at %v, want %v", r.r.Name(), k.LeaseEnd, r.leaseEnd)
		}
		r.leaseEnd = k.LeaseEnd
	}
	return nil
}

// conversations checks the open conversations and their groups, the ends of backoffs, and the registered readers.
func (c *comparison) conversations() error {
	want := map[string]string{}
	for _, s := range c.m.sides {
		if s.queue == c.q && s.handle != "" && !s.ended {
			want[s.handle] = s.group
		}
	}
	if !maps.Equal(want, c.snap.Conversations) {
		return fmt.Errorf("conversations are %v, want %v", c.snap.Conversations, want)
	}
	for g, due := range c.q.pauses {
		if !c.snap.Locks[g].BackingOff || !c.snap.Retry[g].Equal(due) {
			return fmt.Errorf("%s should be in a retry pause until %v: %+v, %v", g, due, c.snap.Locks[g], c.snap.Retry[g])
		}
	}
	for g, l := range c.snap.Locks {
		// A group whose conversations have all ended may stay in backoff: its remaining entries are obsolete.
		if _, ok := c.q.pauses[g]; l.BackingOff && !ok && c.q.alive(g) {
			return fmt.Errorf("%s is in a retry pause that nothing began", g)
		}
	}
	registered := map[string]bool{}
	for _, r := range c.q.readers {
		registered[r.r.Name()] = true
	}
	for name := range c.snap.Readers {
		if !registered[name] {
			return fmt.Errorf("reader %s is registered, nobody plays it", name)
		}
	}
	for name := range registered {
		if _, ok := c.snap.Readers[name]; !ok {
			return fmt.Errorf("reader %s is not registered", name)
		}
	}
	return nil
}

// blocked checks that exactly the expected groups are parked, by the expected dead letters.
func (c *comparison) blocked() error {
	want := map[string][]int64{}
	for g, by := range c.q.blocked {
		for _, o := range by {
			want[g] = append(want[g], o.number)
		}
		slices.Sort(want[g])
	}
	if got := fmt.Sprint(c.snap.Parked); got != fmt.Sprint(want) {
		return fmt.Errorf("dead letters hold up %s, want %v", got, want)
	}
	return nil
}

// states: every group has the state that its handlers left.
func (c *comparison) states() error {
	for g := range c.q.states {
		if err := c.q.sameState(g, c.snap.States[g]); err != nil {
			return err
		}
	}
	for g, got := range c.snap.States {
		if err := c.q.sameState(g, got); err != nil {
			return err
		}
	}
	return nil
}

// expiries adopts the messages that the broker has expired, and checks the expiry times of the others.
func (c *comparison) expiries() error {
	var err error
	c.q.all(func(o *modelMessage) {
		row, stored := c.rows[o]
		switch met := !stored || row.Place == model.PlaceDead; {
		case (o.fate == waiting || o.fate == paused) && o.expired() && met:
			o.expire()
		case stored && row.Place != model.PlaceScheduled && o.fate != dead && !row.ExpiresAt.Equal(o.end()):
			err = fmt.Errorf("%v expires at %v, want %v", o, row.ExpiresAt, o.end())
		}
	})
	return err
}
