package brokertest

import (
	"errors"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// clients has the steps of external senders, dialog clients and administrators.
type clients struct{ *driver }

// resubmit resubmits a dead letter: one that parks its group, one of a session, or a plain one.
func (d clients) resubmit() {
	var all []*modelMessage
	for _, msg := range d.deadLetters() {
		if msg.kind == broker.KindApp && (msg.to == nil || msg.blocks()) {
			all = append(all, msg)
		}
	}
	if len(all) == 0 {
		return
	}
	msg := pick(d, "dead letter", all)
	d.touch(msg.queue.Name)
	r, err := d.h.Broker.Resubmit(d.ctx, msg.queue.Name, msg.number)
	d.note("resubmit %s of %s, #%d: %v, #%d", msg.id, msg.queue.Name, msg.number, err, r.SequenceNumber)
	next := msg.queue.next()
	switch off := !msg.queue.status.CanSend() || next != nil && next.refuses(); {
	case (err != nil) != off:
		d.fail("resubmit %v to a queue that is %s: %v", msg, msg.queue.status, err)
	case !off:
		msg.resubmit(r.SequenceNumber)
	}
}

// purgeDead deletes the dead letters of a queue.
func (d clients) purgeDead() { d.purge(d.queue("queue")) }

func (d clients) purge(q *modelQueue) {
	n, err := d.h.Broker.Purge(d.ctx, broker.FormatDeadLetterPath(q.Name))
	d.note("purge %d dead letters of %s: %v", n, q.Name, err)
	if err != nil {
		d.fail("purge dead letters of %s: %v", q.Name, err)
	}
	q.purge()
}

// deadLetters is every dead letter.
func (d clients) deadLetters() []*modelMessage {
	var all []*modelMessage
	for _, name := range allQueues {
		d.m.queues[name].all(func(o *modelMessage) {
			if o.fate == dead {
				all = append(all, o)
			}
		})
	}
	return all
}

// someOff reports whether a queue is off.
func (d clients) someOff() bool {
	for _, q := range d.m.queues {
		if q.status != broker.QueueActive {
			return true
		}
	}
	return false
}

// send sends plain messages and messages of sessions from outside, perhaps with connection faults.
func (d clients) send() { d.sendTo(d.queue("queue")) }

func (d clients) sendTo(q *modelQueue) {
	n := 1 + d.number("messages", 3)
	msgs := make([]broker.Outgoing, n)
	for i := range msgs {
		msgs[i] = ofTenant(flowKeys[d.names%len(flowKeys)], d.name())
		msgs[i].SessionID = d.session(q.Name, "a", "b")
		msgs[i].Delay, msgs[i].TTL = d.delay(), d.ttl()
	}
	if d.chance("lost reply", 10) {
		d.h.LoseReply(0, 1)
	}
	rs, err := d.h.Broker.Send(d.ctx, q.Name, msgs...)
	for _, m := range msgs {
		d.note("send %s (session %q) to %s in %v for %v: %v", m.MessageID, m.SessionID, q.Name, m.Delay, m.TTL, err)
	}
	d.h.Calm()
	if !q.status.CanSend() {
		d.wantOff(q, err)
		return
	}
	if err != nil || len(rs) != n {
		d.fail("send to %s: %v, %d receipts", q.Name, err, len(rs))
	}
	for i, m := range msgs {
		q.send(nil, m)
		msg, number := d.m.msgs[m.MessageID], rs[i].SequenceNumber
		switch {
		case m.Delay > 0:
			msg.ticket = number
		case msg.queue != q: // msg was forwarded, so the receipt's number is not that of its current queue
		default:
			msg.number, msg.order = number, number
		}
	}
}

// wantOff fails the run unless err says that q, the target of a send, is off.
func (d *driver) wantOff(q *modelQueue, err error) {
	if !errors.Is(err, broker.ErrQueueDisabled) {
		d.fail("send to %s, which is off: %v", q.Name, err)
	}
}

// begin begins a dialog from home to work, in a group of its own or in that of another one.
func (d clients) begin() {
	dialog := broker.Dialog{From: pick(d, "from", []string{homeSvc, homeSvc, homeSvc, spareSvc}), To: workSvc, Lifetime: d.lifetime()}
	if peers := d.sides(func(s *modelSide) bool { return s.initiator }); len(peers) > 0 && d.chance("join", 40) {
		dialog.Group = pick(d, "group", peers).group[len("g:"):]
	}
	e, err := d.h.Broker.Begin(d.ctx, dialog)
	d.note("begin %s from %s in %s for %v: %v", e.Handle, dialog.From, dialog.Group, dialog.Lifetime, err)
	if !d.m.queues[homeQueue].joins(dialog.From, "g:"+dialog.Group) {
		d.m.seen["begin in the group of another service"]++
		if !errors.Is(err, broker.ErrGroupService) {
			d.fail("begin from %s in a group of another service: %v", dialog.From, err)
		}
		return
	}
	if err != nil {
		d.fail("begin: %v", err)
	}
	d.m.begin(dialog.From, e.Handle, "g:"+e.Group, dialog.Lifetime)
}

// say sends on a conversation from outside.
func (d clients) say() {
	ended := d.chance("perhaps an ended side", 10)
	sides := d.sides(func(s *modelSide) bool { return ended || s.canSend() })
	if len(sides) == 0 {
		return
	}
	s := pick(d, "side", sides)
	id := d.name()
	_, err := d.h.Broker.SendOn(d.ctx, s.handle, message(id))
	d.note("say %s on %s: %v", id, s.handle, err)
	switch {
	case s.ended && errors.Is(err, broker.ErrUnknownConversation), s.ended && errors.Is(err, broker.ErrConversationEnded):
	case !s.ended && !s.canSend() && errors.Is(err, broker.ErrConversationEnded):
	case s.canSend() && s.mute() && errors.Is(err, broker.ErrSendRetention):
		d.m.seen["send from a queue that is off and retains"]++
	case s.canSend() && !s.mute() && err == nil:
		s.say(id)
	default:
		d.fail("send on %s (ended %v, erred %v, left %v): %v", s.handle, s.ended, s.erred, s.left, err)
	}
}

// end ends a side from outside.
func (d clients) end() {
	s := pick(d, "side", d.sides(func(s *modelSide) bool { return !s.ended }))
	e := model.Ending{}
	if d.chance("error", 40) {
		e = model.Ending{Code: 127, Text: "enough"}
	}
	err := d.h.Broker.End(d.ctx, s.handle, e, 0)
	d.note("end %s code %d: %v", s.handle, e.Code, err)
	if s.queue.holder(s.group) != nil {
		if !errors.Is(err, broker.ErrGroupLocked) {
			d.fail("end %s, which is held: %v", s.handle, err)
		}
		return
	}
	if err != nil {
		d.fail("end %s: %v", s.handle, err)
	}
	s.end(e.Code)
}

// arm arms or cancels the timer of a side from outside.
func (d clients) arm() {
	s := pick(d, "side", d.sides(func(s *modelSide) bool { return !s.ended }))
	after := pick(d, "after", []time.Duration{0, time.Second, 3 * time.Second})
	d.touch(s.queue.Name)
	err := d.h.Broker.Timer(d.ctx, s.handle, after, "", "", 0)
	d.note("arm %s after %v: %v", s.handle, after, err)
	var want error
	switch {
	case s.queue.holder(s.group) != nil:
		want = broker.ErrGroupLocked
	case after > 0 && s.beyond(after):
		want = broker.ErrTimerBeyondLifetime
	}
	if !errors.Is(err, want) {
		d.fail("arm %s: %v, want %v", s.handle, err, want)
	}
	if err == nil {
		s.timer = d.m.now.Add(after)
		if after == 0 {
			s.cancelTimer()
		}
	}
}

// move moves a side from outside to the group of another one.
func (d clients) move() {
	s := pick(d, "side", d.sides(func(s *modelSide) bool { return !s.ended }))
	to := pick(d, "to group", d.sides(func(o *modelSide) bool { return !o.ended && o.queue == s.queue })).group
	d.touch(s.queue.Name)
	err := d.h.Broker.Move(d.ctx, s.handle, to[len("g:"):], 0)
	d.note("move %s to %s: %v", s.handle, to, err)
	if want := s.movable(to); !errors.Is(err, want) {
		d.fail("move %s to %s: %v, want %v", s.handle, to, err, want)
	}
	if err == nil {
		s.move(to)
	}
}

// limit changes a queue's default TTL, which also affects waiting messages.
func (d clients) limit() {
	q := d.queue("queue")
	q.DefaultTTL = pick(d, "time to live", defaultTTLs)
	_, err := d.h.Broker.Apply(d.ctx, broker.Definitions{Queues: []broker.QueueSettings{q.QueueSettings}}, false)
	d.note("messages of %s live for %v: %v", q.Name, q.DefaultTTL, err)
	if err != nil {
		d.fail("alter %s: %v", q.Name, err)
	}
	d.m.seen["default time to live changed"]++
}

// off turns a random queue off; on turns one on.
func (d clients) off() { d.set(d.queue("queue"), broker.QueueOff) }

func (d clients) on() {
	var off []*modelQueue
	for _, name := range allQueues {
		if q := d.m.queues[name]; q.status != broker.QueueActive {
			off = append(off, q)
		}
	}
	d.set(pick(d, "queue", off), broker.QueueActive)
}

func (d clients) set(q *modelQueue, st broker.QueueStatus) {
	d.touch(q.Name)
	if err := d.h.Broker.SetStatus(d.ctx, q.Name, st); err != nil {
		d.fail("set %s %s: %v", q.Name, st, err)
	}
	d.note("set %s %s", q.Name, st)
	if st == broker.QueueActive {
		q.on()
	}
	q.status = st
}
