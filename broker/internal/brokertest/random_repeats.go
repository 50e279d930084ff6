package brokertest

import "parley/broker"

// repeats has the steps that resend message ids that a queue has seen.
type repeats struct{ *driver }

// known are the plain messages that were accepted by queues which detect duplicates, whatever happened to them since. One that is still in
// transmission may be overtaken.
func (d repeats) known() []*modelMessage {
	var all []*modelMessage
	for _, name := range allQueues {
		if q := d.m.queues[name]; q.DetectDuplicates {
			q.all(func(o *modelMessage) {
				if o.to == nil && o.kind == broker.KindApp && o.fate != flying && !o.unheard {
					all = append(all, o)
				}
			})
		}
	}
	return all
}

// send sends a message with an id that is known, and perhaps a new one behind it.
func (d repeats) send() {
	old := pick(d.driver, "message", d.known())
	q := old.queue
	msgs := []broker.Outgoing{message(old.id)}
	msgs[0].Delay = d.delay()
	if d.chance("and a new one", 50) {
		msgs = append(msgs, message(d.name()))
	}
	d.touch(q.Name)
	if d.chance("lost reply", 20) {
		d.h.LoseReply(0, 1)
	}
	rs, err := d.h.Broker.Send(d.ctx, q.Name, msgs...)
	d.h.Calm()
	d.note("send %s to %s again, and %d new ones: %v, %+v", old.id, q.Name, len(msgs)-1, err, rs)
	if !q.status.CanSend() {
		d.wantOff(q, err)
		return
	}
	if err != nil || !rs[0].Duplicate || rs[0].SequenceNumber != 0 {
		d.fail("send %s to %s again: %v, %+v", old.id, q.Name, err, rs)
	}
	d.m.seen["duplicate"]++
	for i, m := range msgs[1:] {
		q.send(nil, m)
		if rs[i+1].Duplicate {
			d.fail("%s is no duplicate: %+v", m.MessageID, rs)
		}
		if sent := d.m.msgs[m.MessageID]; sent.queue == q { // else it was forwarded, and has another number there
			sent.number, sent.order = rs[i+1].SequenceNumber, rs[i+1].SequenceNumber
		}
	}
}
