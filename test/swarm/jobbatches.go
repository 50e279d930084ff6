package main

import (
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
)

// drawJobBatch starts many jobs with one call. So they wait together and their priorities decide, and if they take no time, they are settled together.
func (p *plan) drawJobBatch(d dice, q *entity) *scene {
	s := &scene{}
	at, size, work := d.IntN(activeMillis), d.between(10, 20), 0
	if d.chance(40) {
		size, work = d.between(8, 12), 20
	}
	for range size {
		c := p.drawOneActionJob(d, q, nil)
		action := c.messages[0].Action
		c.at, action.Millis, action.Fail = at, work, 0
		if p.has["priority"] {
			c.priority = pick(d, 1, 3, 5, 7, 10)
		}
		s.clients = append(s.clients, c)
	}
	s.play = func(w *world, senders *redisbroker.Broker) { w.startJobs(senders, s.clients) }
	s.check = func(c *checker) { c.checkPriorities(q, s.clients) }
	return s
}

func (w *world) startJobs(senders *redisbroker.Broker, batch []*client) {
	var ids []string
	var out []broker.Outgoing
	for _, c := range batch {
		ids, out = append(ids, c.messages[0].ID), append(out, c.outgoing(c.messages[0]))
	}
	w.sleep(millis(batch[0].at))
	_ = w.persist(sendMessage, func() error { // the history has the answer
		_, err := senders.Send(w.ctx, batch[0].queue.name, out...)
		return err
	}, ids...)
}

// checkPriorities checks that no job of a batch had its first delivery before one of a higher priority. Redis's clock gives both times, so
// a slow host cannot change their order.
func (c *checker) checkPriorities(q *entity, batch []*client) {
	_, send := c.sent(batch[0], batch[0].messages[0].ID)
	var started []*broker.Job
	for _, client := range batch {
		end := c.endOf(task{Program: client.messages[0].Program, queue: q, jobID: client.name})
		if end != nil && end.Status == broker.JobCompleted && !end.StartedAt.IsZero() {
			started = append(started, end)
		}
	}
	for _, low := range started {
		for _, high := range started {
			if high.Priority <= low.Priority || !low.StartedAt.Before(high.StartedAt) {
				continue
			}
			isRestored := q.database && (c.lostBetween(send.begin, high.StartedAt.Add(time.Millisecond)) || c.since(send.begin, deleteQueue, q.name))
			if c.excused(agedPriority.onlyIf(q.initial["priority_aging"] == "50ms"), high.ID) || c.excused(restoredRecord.onlyIf(isRestored), high.ID) {
				continue
			}
			c.fail(2, "the job %q of priority %d began at %s, while %q of priority %d waited until %s",
				low.ID, low.Priority, clock(low.StartedAt), high.ID, high.Priority, clock(high.StartedAt))
			return
		}
	}
}
