package brokertest

import (
	"errors"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// repair has the steps of a host whose handler reads dead letters.
type repair struct{ *driver }

// handle has the handler get one dead letter of a queue, and settles it: it repairs some and fails at others.
func (d repair) handle() {
	q := pick(d.driver, "dead letter", d.clients.deadLetters()).queue
	d.touch(allQueues...)
	d.clock.keep() // so that backoffs end
	d.compare()
	d.touch(allQueues...)
	r, err := d.h.Broker.OpenReader(d.ctx, broker.FormatDeadLetterPath(q.Name), model.ReaderOptions{Slots: 1})
	if q.status == broker.QueueDisabled && errors.Is(err, broker.ErrQueueDisabled) {
		return
	}
	if err != nil || q.status == broker.QueueDisabled {
		d.fail("open a reader of dead letters of %s, which is %s: %v", q.Name, q.status, err)
	}
	u := d.take(q, r)
	if u != nil {
		d.settle(q, r, u)
	}
	if err := r.Close(d.ctx); err != nil {
		d.fail("close %s: %v", r.Name(), err)
	}
}

// take receives a dead letter of q; nil if all are in backoff.
func (d repair) take(q *modelQueue, r model.Reader) *model.Unit {
	rep, err := r.Turn(d.ctx, model.TurnRequest{Free: []int{0}, Empty: 1, Top: 1})
	if err != nil || len(rep.Units) > 1 {
		d.fail("receive a dead letter of %s: %d units, %v", q.Name, len(rep.Units), err)
	}
	if len(rep.Units) == 1 {
		return rep.Units[0]
	}
	q.all(func(o *modelMessage) {
		if o.fate == dead && !o.due.After(d.m.now) {
			d.fail("no dead letter of %s was handed out, but %v does not rest", q.Name, o)
		}
	})
	return nil
}

func (d repair) settle(q *modelQueue, r model.Reader, u *model.Unit) {
	msg, err := q.identify(u.Messages[0], "")
	if err != nil || msg.fate != dead || msg.due.After(d.m.now) {
		d.fail("%v, which rests until %v, was handed out as a dead letter of %s: %v", msg, msg.due, q.Name, err)
	}
	st, want := failure(u), model.RolledBack
	switch pick(d.driver, "repair", []string{"yes", "yes", "no", "bury"}) {
	case "yes":
		out := message(d.name())
		st, want = commit(u, model.Effect{Kind: model.EffectSendTo, Queue: q.Name, Message: out}), model.Committed
		msg.fate = done
		q.unblock(func(o *modelMessage) bool { return o == msg })
		q.send(q, out)
		d.m.seen["dead letter repaired"]++
	case "bury":
		st, want = deadLetter(u), model.Refused
	}
	if want != model.Committed {
		msg.due = d.m.now.Add(min(max(d.m.now.Sub(u.Messages[0].Dead.At), time.Second), 5*time.Minute))
	}
	if d.chance("lost reply", 20) {
		d.h.LoseReply(0, 1)
	}
	rep, err := r.Turn(d.ctx, model.TurnRequest{Settle: []model.Settlement{st}})
	d.h.Calm()
	d.note("handle %v, a dead letter of %s: %v, %+v", msg, q.Name, err, rep.Results)
	if err != nil || rep.Results[0].Consequence != want {
		d.fail("that led to %+v, want %d: %v", rep.Results, want, err)
	}
}
