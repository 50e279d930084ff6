package brokertest

import (
	"errors"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// receivers take messages under lock tokens.
type receivers struct{ *driver }

// token is the holder of one message under a lock token: a reader of its own that takes nothing more and makes no turns.
type token struct {
	model.Reader // nil: only the method Name is implemented
	id           string
}

// Name returns the token's reader name in a snapshot.
func (t token) Name() string { return "p:" + t.id }

// tokens is every holder of a lock token that is open or has ended unnoticed.
func (d receivers) tokens() []*modelReader {
	return d.readers(func(r *modelReader) bool { return strings.HasPrefix(r.r.Name(), "p:") })
}

// receive takes messages of a queue under lock tokens, one per group.
func (d receivers) receive() {
	q := d.queue("queue")
	d.touch(allQueues...)
	d.clock.keep() // a receive promotes due work first, and the model must see the result before any of it is received
	d.compare()
	d.touch(q.Name)
	opt := model.ReceiveOptions{Max: 1 + d.number("greatest number", 4), Top: 1, Lock: pick(d, "lock", []time.Duration{0, 3 * time.Second, 20 * time.Second})}
	got, err := d.h.Broker.Receive(d.ctx, q.Name, opt)
	d.note("receive %v of %s for %v: %v, %v", deliveryNames(got), q.Name, opt.Lock, opt.Max, err)
	for _, r := range d.readers(func(r *modelReader) bool { return r.queue == q && d.expired(r) }) {
		r.reap()
	}
	if errors.Is(err, broker.ErrQueueDisabled) && (q.unsure || !q.status.CanReceive()) {
		return
	}
	if err != nil || !q.status.CanReceive() && !q.unsure {
		d.fail("receive from %s, which is %s: %v", q.Name, q.status, err)
	}
	lock := opt.Lock
	if lock == 0 {
		lock = q.LockDuration
	}
	for _, one := range got {
		r := &modelReader{r: token{id: one.Token}, queue: q, slots: make([][]*modelUnit, one.Unit.Slot+1), leaseEnd: d.m.now.Add(lock), asleep: true, closed: true}
		q.readers = append(q.readers, r)
		if err := r.take(one.Unit, 1); err != nil || !one.LockedUntil.Equal(r.leaseEnd) {
			d.fail("receive %v, locked until %v: %v", unitNames(one.Unit), one.LockedUntil, err)
		}
		d.m.seen["received under a token"]++
	}
	if msg := q.starving(); msg != nil && len(got) < opt.Max {
		d.fail("received %v of at most %d, but %v could be delivered; stored: %s", deliveryNames(got), opt.Max, msg, d.stored(q.Name))
	}
}

// settleToken settles what a token holds, which is lost when its lock has ended.
func (d receivers) settleToken() {
	r := pick(d, "token", d.tokens())
	u := r.slots[len(r.slots)-1][0]
	st := d.handlers.ending(u)
	d.touch(allQueues...)
	got, err := d.h.Broker.Settle(d.ctx, r.queue.Name, r.r.(token).id, st)
	d.note("settle %v under a token: verdict %d, pause %v: %d, %v", unitNames(u.unit), st.Verdict, st.Pause, got.Consequence, err)
	for _, e := range st.Effects {
		d.note("  effect %d on %s%s %s, message %d, group %s, code %d, after %v", e.Kind, e.Conversation, e.Queue, e.Message.MessageID, e.Index, e.Group, e.Code, e.After)
	}
	if d.lostToken(r, err) {
		return
	}
	d.hosts.settled(r, []model.Settlement{st}, []model.SettleResult{{Consequence: got.Consequence, Err: err}}, 0)
	r.forget()
	d.m.seen["token settled"]++
}

// renewToken has the lock of a token last longer, unless it has ended.
func (d receivers) renewToken() {
	r := pick(d, "token", d.tokens())
	d.touch(r.queue.Name)
	until, err := d.h.Broker.Renew(d.ctx, r.queue.Name, r.r.(token).id)
	d.note("renew %s until %v: %v", r.r.Name(), until, err)
	if d.lostToken(r, err) {
		return
	}
	if want := d.m.now.Add(r.queue.LockDuration); err != nil || !until.Equal(want) {
		d.fail("renew %s until %v, want %v: %v", r.r.Name(), until, want, err)
	}
	r.leaseEnd = until
}

// lostToken reports whether the lock of r has ended, and expects err to say so.
func (d receivers) lostToken(r *modelReader, err error) bool {
	if !d.expired(r) {
		return false
	}
	d.m.seen["token lost"]++
	if !errors.Is(err, broker.ErrLockLost) {
		d.fail("a call with %s, whose lock ended at %v: %v", r.r.Name(), r.leaseEnd, err)
	}
	return true
}
