package brokertest

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/internal/model"
)

// modelReader is a reader.
type modelReader struct {
	r        model.Reader
	queue    *modelQueue
	slots    [][]*modelUnit // first the one that runs
	leaseEnd time.Time
	asleep   bool // stalled or killed: it makes no calls
	closed   bool
}

// handOut checks the units that a turn of r delivered for req, and gives them to r. It returns the first rule that is
// broken.
func (r *modelReader) handOut(req model.TurnRequest, units []*model.Unit) error {
	if len(units) > 0 && !r.queue.status.CanReceive() {
		return fmt.Errorf("handed out %v while the queue is off", names(units))
	}
	room := map[int]int{}
	for _, s := range req.Free {
		room[s]++
	}
	for _, u := range units {
		if u.IsBatch() && !req.Batch {
			return fmt.Errorf("%v is a batch, and none was asked for", unitNames(u))
		}
		room[u.Slot]--
		if room[u.Slot] < 0 && (u.IsBatch() || !req.Batch || !slices.Contains(req.Free, u.Slot)) { // other units may fill the places of a batch
			return fmt.Errorf("%v was put into slot %d, which was not offered", unitNames(u), u.Slot)
		}
		if err := r.take(u, req.Top); err != nil {
			return fmt.Errorf("unit %v: %w", unitNames(u), err)
		}
	}
	return nil
}

// take checks one unit and gives it to r.
func (r *modelReader) take(u *model.Unit, top int) error {
	m := r.queue.m
	mu := &modelUnit{unit: u, reader: r}
	if len(u.Messages) == 0 || len(u.Messages) > top {
		return fmt.Errorf("it has %d messages", len(u.Messages))
	}
	if r.queue.holder(u.Group) != nil {
		return errors.New("its group is held already")
	}
	if by := r.queue.blocked[u.Group]; len(by) > 0 {
		return fmt.Errorf("its group is held up by %v", by)
	}
	if due, ok := r.queue.pauses[u.Group]; ok && r.queue.mustBackOff(u.Group) {
		return fmt.Errorf("its group is in a retry pause until %v", due)
	}
	uncertain := false
	for _, got := range u.Messages {
		msg, err := r.queue.identify(got, u.Group)
		if err == nil {
			err = mu.legal(msg, got)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", name(got), err)
		}
		if msg.blamed() && len(u.Messages) > 1 {
			return fmt.Errorf("%s failed before and is not alone", name(got))
		}
		uncertain = uncertain || msg.uncertain > 0
		msg.fate, msg.unit = held, mu
		mu.msgs = append(mu.msgs, msg)
	}
	if _, bare := r.r.(token); !bare { // state is for handlers
		if err := r.queue.sameState(u.Group, u.State); err != nil {
			return err
		}
	}
	delete(r.queue.pauses, u.Group)
	m.seen["unit"]++
	switch {
	case len(mu.msgs) > 1:
		m.seen["unit of several messages"]++
	case mu.msgs[0].spared > 0:
		m.seen["alone after a unit of several failed"]++
	}
	slot := r.slots[u.Slot]
	if len(slot) > 0 && (uncertain || slot[0].uncertain()) {
		return errors.New("an uncertain unit shares its slot")
	}
	r.slots[u.Slot] = append(slot, mu)
	return mu.ordered()
}

// reap releases the units of the expired reader r and counts their attempts: as failed where a slot had one announced
// unit, as uncertain where it had several.
func (r *modelReader) reap() {
	m := r.queue.m
	m.reaping = true
	defer func() { m.reaping = false }()
	trip := false
	for _, slot := range r.slots {
		for i, u := range slot {
			if i == 0 {
				for _, msg := range u.msgs {
					msg.failed++
				}
			}
			m.seen["death in a unit"]++
			if len(slot) > 1 {
				m.seen["uncertain death"]++
				for _, msg := range u.msgs {
					msg.uncertain++
					msg.failedAt = m.now
				}
			} else if _, t := u.count(1); t {
				trip = true
			}
			u.giveBack()
			for _, msg := range u.msgs {
				msg.reaped = true
			}
		}
	}
	r.forget()
	if trip && r.queue.trip() {
		r.queue.reaped = true
	}
	r.queue.unsure = r.queue.countsAll() && r.queue.rolled >= r.queue.Poison.Rollbacks
}

// release releases r's units, uncounted.
func (r *modelReader) release() {
	for _, slot := range r.slots {
		for _, u := range slot {
			u.giveBack()
		}
	}
	r.forget()
}

func (r *modelReader) forget() {
	r.slots, r.closed = make([][]*modelUnit, len(r.slots)), true
	r.queue.readers = slices.DeleteFunc(r.queue.readers, func(o *modelReader) bool { return o == r })
}
