package brokertest

import (
	"errors"

	"parley/broker"
)

// transfer has the steps that disable queues, so that handlers' sends become transfer dead letters, and that resend those.
type transfer struct{ *driver }

// letters is every transfer dead letter.
func (d transfer) letters() []*modelMessage {
	var all []*modelMessage
	for _, name := range allQueues {
		d.m.queues[name].all(func(o *modelMessage) {
			if o.fate == refused {
				all = append(all, o)
			}
		})
	}
	return all
}

// disable disables a queue. The step that turns on a queue that is off also enables it again.
func (d transfer) disable() {
	name := pick(d.driver, "queue", []string{sinkQueue, sinkQueue, plainQueue, workQueue})
	d.clients.set(d.m.queues[name], broker.QueueDisabled)
}

// resend sends a transfer dead letter to the queue that did not take it. One that is still refused is sent once more after its queue was turned on.
func (d transfer) resend() {
	msg := pick(d.driver, "transfer dead letter", d.letters())
	if !msg.queue.status.CanSend() {
		d.again(msg)
		d.clients.set(msg.queue, broker.QueueActive)
	}
	d.again(msg)
}

func (d transfer) again(msg *modelMessage) {
	d.touch(msg.queue.Name, msg.from.Name)
	r, err := d.h.Broker.Resubmit(d.ctx, broker.FormatTransferDeadLetterPath(msg.from.Name), msg.number)
	d.note("send %s of %s again to %s: %v, #%d", msg.id, msg.from.Name, msg.queue.Name, err, r.SequenceNumber)
	if !msg.queue.status.CanSend() {
		if !errors.Is(err, broker.ErrQueueDisabled) {
			d.fail("send %v again to a queue that is %s: %v", msg, msg.queue.status, err)
		}
		return
	}
	if err != nil {
		d.fail("send %v again: %v", msg, err)
	}
	d.m.seen["transfer dead letter sent again"]++
	msg.number, msg.delay = r.SequenceNumber, 0
	if msg.queue.behind(msg.from, msg) {
		msg.fate = flying
	} else {
		msg.land()
	}
}
