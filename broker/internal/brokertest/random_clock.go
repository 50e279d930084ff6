package brokertest

import (
	"time"

	"parley/internal/model"
)

// clock has the steps that advance time and run maintenance.
type clock struct{ *driver }

// wait lets a little time pass. Readers that are awake renew.
func (d clock) wait() {
	ms := pick(d, "milliseconds", []int{1, 500, 1000, 2001, 4000})
	d.pass(time.Duration(ms) * time.Millisecond)
}

// expire lets so much time pass that sleeping readers lose their leases.
func (d clock) expire() {
	d.pass(model.DefaultLease * 6 / 10)
	d.pass(model.DefaultLease * 6 / 10)
}

func (d clock) pass(by time.Duration) {
	d.note("%v passes", by)
	d.touch(allQueues...)
	d.h.Advance(by)
	d.m.pass(d.m.now.Add(by))
	for _, r := range d.awake() {
		err := r.r.Renew(d.ctx)
		switch {
		case d.expired(r):
			d.hosts.lost(r, err)
		case err != nil:
			d.fail("renew %s: %v", r.r.Name(), err)
		default:
			r.leaseEnd = d.m.now.Add(model.DefaultLease)
		}
	}
}

// keep runs one maintenance pass.
func (d clock) keep() {
	lost := d.chance("lost reply", 10)
	d.h.Hints(d.hints && !lost)
	if lost {
		d.h.LoseReply(d.number("call", 3+1), 1)
		_, _ = d.h.Broker.Maintain(d.ctx) // it may report the broken connection; the next pass does the rest
		d.h.Calm()
	}
	d.maintain()
	if d.m.hasOverdueInTransmission() { // a pass serves a queue once, perhaps before such a message arrives
		d.h.Hints(d.hints && !lost)
		d.maintain()
	}
	for _, r := range d.readers(d.expired) {
		r.reap()
	}
	d.kept = true
	if d.hints && !lost {
		d.m.seen["housekeeping by hints alone"]++
	}
}

func (d clock) maintain() {
	rep, err := d.h.Broker.Maintain(d.ctx)
	d.note("keep: %d transmitted, %d promoted, %d died", rep.Transmitted, rep.Promoted, len(rep.DeadReaders))
	if err != nil {
		d.fail("keep: %v", err)
	}
}
