package host

import (
	"errors"
	"fmt"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// turn makes one call that settles what finished and receives, and gives the units to their slots.
func (d *delivery) turn() (end ending, over bool, err error) {
	d.buildRequest()
	ctx, cancel := d.turnContext()
	defer cancel()
	start := time.Now()
	reply, err := d.rd.Turn(ctx, d.req)
	switch {
	case errors.Is(err, broker.ErrLockLost):
		return endLost, true, err
	case errors.Is(err, broker.ErrQueueDisabled):
		return endOff, true, nil
	case err != nil:
		d.log.fetchFailed(err)
		return endFailed, true, err
	}
	d.log.fetched()
	now := time.Now()
	d.leaseRenewed(start)
	d.reports.turned(d.rd, d.sent, &reply, start, now)
	clear(d.sent)
	d.sent = d.sent[:0]
	d.applyReply(&reply, now)
	if len(reply.Units) > 0 && !d.slots.assign(reply.Units, d.req.Empty == len(d.req.Free)) {
		return endFailed, true, fmt.Errorf("host: reader %s was handed a unit for a slot it does not have", d.rd.Name())
	}
	expected, _ := d.latency.expected()
	d.state.batchEnd = now.Add(batchWindow + min(time.Duration(countUnits(reply.Units))*expected, batchExtension))
	return 0, false, nil
}

func (d *delivery) buildRequest() {
	offer := !d.state.queueOff && !d.state.retired
	d.sent, d.req.Free, d.req.Empty = d.slots.collect(d.sent, d.req.Free, d.window(), offer, d.alone)
	d.req.Top, d.req.Run = d.top, d.runLength()
	if d.batchWait != nil {
		d.req.Batch, d.req.BatchWait = offer, *d.batchWait
		if d.control.isHurried.Swap(false) {
			d.req.BatchWait = 0
		}
	}
	d.req.Settle = d.req.Settle[:0]
	for i := range d.sent {
		d.req.Settle = append(d.req.Settle, d.sent[i].settlement)
		d.holding.add(d.sent[i].settlement.Unit, -1)
	}
}

// applyReply updates the delivery's view of the queue from a turn's reply.
func (d *delivery) applyReply(reply *model.TurnReply, now time.Time) {
	s, offered, got := &d.state, len(d.req.Free), countUnits(reply.Units)
	for _, u := range reply.Units {
		d.holding.add(u, 1)
		for _, follower := range u.Following {
			d.holding.add(follower, 1)
		}
	}
	d.alone, s.gatherEnd = reply.Alone, time.Time{}
	d.control.isGathering.Store(reply.Gathered > 0)
	if reply.Gathered > 0 {
		s.gatherEnd = now.Add(reply.BatchWait)
	}
	if offered > 0 {
		d.widest = widest(d.rd.Slots(), offered, reply.Units, reply.Waiting, d.pace.stretch())
		if d.backlog.observe(got > 0 && reply.Waiting > 0 && d.sharesEarly(), now) {
			s.shareAt = now.Add(firstSharePause)
		}
	}
	s.delegated = false
	if reply.Off && !s.queueOff {
		s.queueOff = true
		d.slots.release()
	}
	switch {
	case got > 0:
		d.received, s.mayHaveMore = true, true
	case reply.Again, reply.Alone && d.req.Empty < offered:
		s.mayHaveMore = true // the broker kept back a unit that must run alone, since more than empty slots were offered
	case offered > 0:
		if s.mayHaveMore {
			d.reports.foundEmpty(now)
		}
		s.mayHaveMore = false
	}
	d.setIdleEnd(now)
	if got > 0 && got == offered && reply.Waiting > 0 {
		d.events.wakeAnother(d.control)
		d.pace.sawBacklog(d.life.receiving)
	}
}
