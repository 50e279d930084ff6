package brokertest

import "parley/internal/model"

// next is the queue that q forwards to, or nil.
func (q *modelQueue) next() *modelQueue { return q.m.queues[q.ForwardTo] }

// sessionStopped reports whether a session is locked or parked. Forwarding its other messages would reorder it.
func (q *modelQueue) sessionStopped(lock string) bool {
	return q.holder(lock) != nil || len(q.blocked[lock]) > 0
}

// behindBacklog reports whether msg, which arrives at a queue that forwards, may have to wait there for older messages.
func (msg *modelMessage) behindBacklog() bool {
	behind := msg.queue.sessionStopped(msg.lock())
	msg.queue.all(func(o *modelMessage) { behind = behind || o != msg && (o.fate == waiting || o.fate == paused) })
	return behind
}

// goOn forwards msg from a forwarding queue to the next one. If that queue rejects it, msg becomes a dead letter of the forwarding queue.
func (msg *modelMessage) goOn() {
	q := msg.queue
	to, m := q.next(), q.m
	m.seen["forwarded"]++
	msg.from, msg.forwarded = q, true
	msg.number, msg.ref, msg.lapsed, msg.delay = 0, "", false, 0
	msg.delivery, msg.poison, msg.uncertain, msg.failed, msg.guessed, msg.spared = 0, 0, 0, 0, 0, 0
	switch {
	case to.refuses():
		msg.turnBack()
	case !to.status.CanSend() || to.behind(q, msg):
		msg.queue, msg.fate = to, flying
	default:
		msg.queue = to
		msg.land()
	}
	q.forgetPause(msg.lock())
}

// turnBack dead-letters the forwarded msg in the queue that forwarded it.
func (msg *modelMessage) turnBack() {
	msg.queue.m.seen["forwarded in vain"]++
	msg.queue, msg.fate, msg.due = msg.from, dead, zeroTime // a new dead letter has no backoff, since no handler has failed on it
}

// follow updates the model after msg was found in q. Either msg was forwarded to q, or q forwarded it and the destination rejected it.
func (msg *modelMessage) follow(q *modelQueue, isDead bool) {
	switch {
	case msg.forwarded && msg.from == q && isDead && msg.fate == flying && msg.queue.refuses():
		msg.turnBack()
	case msg.queue.next() == q:
		_ = msg.come() // an illegal arrival shows up in where the message is found
		inBacklog := msg.queue != q && (msg.fate == waiting || msg.fate == paused)
		if inBacklog { // maintenance has moved it, perhaps in the pass that brought it there
			msg.goOn()
		}
	}
}

// forwards adopts the waiting messages that maintenance has forwarded. Each may still be in transit, or be a dead letter here, numbered on arrival.
func (c *comparison) forwards() {
	if c.q.next() == nil {
		return
	}
	c.q.all(func(o *modelMessage) {
		row, stored := c.rows[o]
		came := o.fate == scheduled && !o.due.After(c.m.now) // it became due in the maintenance pass that forwarded it
		if o.to != nil || !came && (o.fate != waiting && o.fate != paused || o.expired()) || stored && row.Place != model.PlaceDead {
			return
		}
		o.goOn()
	})
	for o, row := range c.rows {
		if o.fate == dead && o.number == 0 {
			o.number = row.SequenceNumber
		}
	}
}
