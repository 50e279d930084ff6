package brokertest

import (
	"errors"

	"parley/broker"
	"parley/internal/model"
)

// single has the steps that remove single messages from their queues.
type single struct{ *driver }

// candidates returns the non-dialog messages with a known number, including locked ones.
func (d single) candidates() []*modelMessage {
	var all []*modelMessage
	for _, name := range allQueues {
		d.m.queues[name].all(func(o *modelMessage) {
			if o.to == nil && o.number > 0 && (o.fate == waiting || o.fate == held || o.fate == paused || o.fate == deferred) {
				all = append(all, o)
			}
		})
	}
	return all
}

// takeOut deletes a message, or makes a dead letter of it, whatever the status of its queue.
func (d single) takeOut() {
	msg := pick(d.driver, "message", d.candidates())
	q, g := msg.queue, msg.lock()
	buries := d.chance("dead letter", 50)
	parks := buries && g != "" && q.AfterDeadLetter() == "park"
	d.touch(q.Name)
	rested := d.rests(msg)
	var err error
	if buries {
		err = d.h.Broker.DeadLetterMessage(d.ctx, q.Name, msg.number, "Mine", "")
	} else {
		err = d.h.Broker.DeleteMessage(d.ctx, q.Name, msg.number)
	}
	d.note("take out %v of %s, #%d, as a dead letter %v: %v", msg, q.Name, msg.number, buries, err)
	if msg.fate == held || parks && q.holder(g) != nil {
		d.m.seen["take out what is held"]++
		if !errors.Is(err, broker.ErrMessageHeld) {
			d.fail("take out %v, which is held: %v", msg, err)
		}
		return
	}
	if err != nil {
		d.fail("take out %v: %v", msg, err)
	}
	d.m.seen["take out one message"]++
	if buries {
		msg.bury()
	} else {
		msg.fate = done
	}
	if rested || parks {
		delete(q.pauses, g)
	}
	q.forgetPause(g)
}

// rests reports whether msg itself is the cause of its group's backoff.
func (d single) rests(msg *modelMessage) bool {
	snap, err := d.h.Broker.Snapshot(d.ctx, msg.queue.Name)
	if err != nil {
		d.fail("snapshot of %s: %v", msg.queue.Name, err)
	}
	for i := range snap.Messages {
		if m := &snap.Messages[i]; m.SequenceNumber == msg.number && m.Place == model.PlaceRetry {
			return true
		}
	}
	return false
}
