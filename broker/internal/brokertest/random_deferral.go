package brokertest

import (
	"errors"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// deferral has the steps that defer messages and receive them by number.
type deferral struct{ *driver }

// defers marks msg as deferred.
func (msg *modelMessage) defers() {
	m := msg.queue.m
	if m.seen["deferred"]++; msg.aside {
		m.seen["deferred again"]++
	}
	msg.unit, msg.fate, msg.aside = nil, deferred, true
}

// deferredLater reports whether the last of effects about message i of the unit defers it.
func deferredLater(effects []model.Effect, i int) bool {
	last := false
	for _, e := range effects {
		if e.Index == i && (e.Kind == model.EffectDefer || e.Kind == model.EffectDeadLetter) {
			last = e.Kind == model.EffectDefer
		}
	}
	return last
}

// setAside defers the messages of u that effects defer.
func (u *modelUnit) setAside(effects []model.Effect) {
	for i, msg := range u.msgs {
		if deferredLater(effects, i) {
			msg.defers()
		}
	}
}

// all is every message that is deferred.
func (d deferral) all() []*modelMessage {
	var all []*modelMessage
	for _, name := range allQueues {
		d.m.queues[name].all(func(o *modelMessage) {
			if o.fate == deferred {
				all = append(all, o)
			}
		})
	}
	return all
}

// effects adds defers of single messages to a handler's effects, occasionally invalid ones.
func (d deferral) effects(u *modelUnit, all []model.Effect) []model.Effect {
	if u.msgs[0].to != nil && !d.chance("defer of a conversation", 2) || u.msgs[0].to == nil && !d.chance("defer", 15) {
		return all
	}
	return append(all, model.Effect{Kind: model.EffectDefer, Index: d.number("message", len(u.msgs))})
}

// deferToken defers what a token holds, unless its lock has ended or its conversation forbids it.
func (d deferral) deferToken() {
	r := pick(d.driver, "token", d.receivers.tokens())
	u := r.slots[len(r.slots)-1][0]
	st := model.Settlement{Unit: u.unit, Verdict: model.VerdictDefer}
	d.touch(r.queue.Name)
	got, err := d.h.Broker.Settle(d.ctx, r.queue.Name, r.r.(token).id, st)
	d.note("defer %v under a token: %d, %v", unitNames(u.unit), got.Consequence, err)
	switch {
	case d.receivers.lostToken(r, err):
	case u.msgs[0].to != nil:
		if !errors.Is(err, broker.ErrDeferDialog) {
			d.fail("defer %v of a conversation: %v", u.msgs[0], err)
		}
	default:
		d.hosts.settled(r, []model.Settlement{st}, []model.SettleResult{{Consequence: got.Consequence, Err: err}}, 0)
		r.forget()
	}
}

// receive receives some messages of one queue by their numbers, now and then also one that is not deferred.
func (d deferral) receive() {
	wanted, numbers, wrong := d.several("deferred", d.all(), func(o *modelMessage) int64 { return o.number }, 10)
	d.take(wanted[0].queue, wanted, numbers, wrong)
}

// several draws some messages of one queue from the list of, and returns them with their numbers. With a chance of percent in 100, it adds a
// number that no message has, and sets wrong.
func (d *driver) several(what string, of []*modelMessage, number func(*modelMessage) int64, percent int) (some []*modelMessage, numbers []int64, wrong bool) {
	one := pick(d, what, of)
	some = slices.DeleteFunc(of, func(o *modelMessage) bool { return o.queue != one.queue || o != one && d.chance("without", 50) })
	for _, o := range some {
		numbers = append(numbers, number(o))
	}
	if wrong = d.chance("one that is not there", percent); wrong {
		numbers = append(numbers, 1<<40)
	}
	return some, numbers, wrong
}

// take receives messages of q by these numbers, all or none.
func (d deferral) take(q *modelQueue, wanted []*modelMessage, numbers []int64, wrong bool) (readers []*modelReader) {
	d.touch(q.Name)
	lock := pick(d.driver, "lock", []time.Duration{3 * time.Second, 20 * time.Second})
	got, err := d.h.Broker.Receive(d.ctx, q.Name, model.ReceiveOptions{Numbers: numbers, Lock: lock})
	d.note("receive %v of %s for %v: %v, %v", numbers, q.Name, lock, deliveryNames(got), err)
	if !q.status.CanReceive() {
		if !errors.Is(err, broker.ErrQueueDisabled) {
			d.fail("receive %v from %s, which is %s: %v", numbers, q.Name, q.status, err)
		}
		return nil
	}
	for _, o := range wanted {
		if o.expired() { // it expires now, and the others stay
			d.m.seen["received by its number too late"]++
			o.expire()
			wrong = true
		}
	}
	if wrong {
		if !errors.Is(err, broker.ErrUnknownMessage) {
			d.fail("receive %v from %s, of which one is not there: %v", numbers, q.Name, err)
		}
		return nil
	}
	if err != nil || len(got) != len(wanted) {
		d.fail("receive %v from %s: %v, %v", numbers, q.Name, deliveryNames(got), err)
	}
	for i, one := range got {
		r := &modelReader{r: token{id: one.Token}, queue: q, slots: make([][]*modelUnit, one.Unit.Slot+1), leaseEnd: d.m.now.Add(lock), asleep: true, closed: true}
		q.readers = append(q.readers, r)
		wanted[i].fate = waiting
		if err := r.take(one.Unit, 1); err != nil || wanted[i].fate != held || !one.LockedUntil.Equal(r.leaseEnd) {
			d.fail("receive %v, locked until %v: %v", unitNames(one.Unit), one.LockedUntil, err)
		}
		d.m.seen["received by its number"]++
		readers = append(readers, r)
	}
	return readers
}

// finish completes what is deferred on one queue.
func (d deferral) finish() {
	one := d.all()[0]
	for _, r := range d.take(one.queue, []*modelMessage{one}, []int64{one.number}, false) {
		st := commit(r.slots[0][0].unit)
		res, err := d.h.Broker.Settle(d.ctx, one.queue.Name, r.r.(token).id, st)
		d.hosts.settled(r, []model.Settlement{st}, []model.SettleResult{{Consequence: res.Consequence, Err: err}}, 0)
		r.forget()
	}
}
