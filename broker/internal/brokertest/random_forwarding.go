package brokertest

import "parley/broker"

// forwarding has the steps that turn forwarding from the queue sink to the queue plain on and off.
type forwarding struct{ *driver }

// turn removes forward_to, or sets it and sends a message to be forwarded, since few arrive there otherwise. One time in three, the target queue is
// disabled.
func (d forwarding) turn() {
	q := d.m.queues[sinkQueue]
	if q.ForwardTo != "" {
		d.set("")
		return
	}
	d.set(plainQueue)
	if d.steps%3 == 0 {
		d.clients.set(d.m.queues[plainQueue], broker.QueueDisabled)
	}
	d.clients.sendTo(q)
}

func (d forwarding) set(to string) {
	q := d.m.queues[sinkQueue]
	q.ForwardTo = to
	_, err := d.h.Broker.Apply(d.ctx, broker.Definitions{Queues: []broker.QueueSettings{q.QueueSettings}}, false)
	d.note("%s forwards to %q: %v", sinkQueue, to, err)
	if err != nil {
		d.fail("alter %s: %v", sinkQueue, err)
	}
	d.touch(sinkQueue, plainQueue)
}
