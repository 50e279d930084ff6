package brokertest

import (
	"errors"

	"parley/broker"
)

// scheduled is every message whose time has not come.
func (d clients) scheduled() []*modelMessage {
	var all []*modelMessage
	for _, name := range allQueues {
		d.m.queues[name].all(func(o *modelMessage) {
			if o.fate == scheduled && o.due.After(d.m.now) {
				all = append(all, o)
			}
		})
	}
	return all
}

// cancel cancels some scheduled messages of a queue, or expects none to be cancelled if one of the numbers is unknown.
func (d clients) cancel() {
	all, numbers, wrong := d.several("scheduled", d.scheduled(), func(o *modelMessage) int64 { return o.ticket }, 30)
	queue := all[0].queue.Name
	d.touch(queue)
	err := d.h.Broker.Cancel(d.ctx, queue, numbers...)
	d.note("cancel %v of %s: %v", numbers, queue, err)
	if wrong {
		d.m.seen["cancelled nothing"]++
		if !errors.Is(err, broker.ErrUnknownMessage) {
			d.fail("cancel %v of %s, of which one is not there: %v", numbers, queue, err)
		}
		return
	}
	if err != nil {
		d.fail("cancel %v of %s: %v", numbers, queue, err)
	}
	for _, o := range all {
		d.m.seen["cancelled"]++
		o.fate = done
	}
}
