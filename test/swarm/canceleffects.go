package main

import (
	"slices"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/test/swarm/internal/program"
)

// drawCancelEffects has pairs of a delayed job and a job that cancels it in its commit, as a refund stops a shipment. The pairs follow each
// other until the first fault begins, so that it comes between the two jobs of one, and the delay ends around the fault's end.
func (p *plan) drawCancelEffects(d dice, q *entity) *scene {
	s := &scene{}
	sources := p.handled(anyJobQueue)
	if durable := slices.DeleteFunc(slices.Clone(sources), func(e *entity) bool { return !e.database }); len(durable) > 0 {
		sources = durable // their cancels must outlast a loss
	}
	var targets []*client
	for range 10 {
		target := p.drawOneActionJob(d, q, nil)
		canceller := p.drawOneActionJob(d, pick(d, sources...), &program.JobRequest{Queue: q.name, Job: target.name})
		target.at, canceller.at, target.messages[0].delay = 0, 0, d.between(600, 1200)
		target.cancellers = []*client{canceller}
		targets, s.clients = append(targets, target), append(s.clients, target, canceller)
	}
	s.play = func(w *world, senders *redisbroker.Broker) { w.playCancelEffects(senders, targets) }
	s.check = func(c *checker) {
		for _, target := range targets {
			c.checkCancelEffect(target, target.cancellers[0])
		}
	}
	return s
}

func (w *world) playCancelEffects(senders *redisbroker.Broker, targets []*client) {
	const leastPairs = 2
	for i, target := range targets {
		if i >= leastPairs && w.aim.begun.Err() != nil {
			return
		}
		w.runClient(senders, target)
		select {
		case <-w.aim.begun.Done():
		case <-time.After(400 * time.Millisecond):
		}
		w.runClient(senders, target.cancellers[0])
	}
}

// checkCancelEffect checks that a job never ran if a cancel that committed had reached it before it was due, or before its first delivery.
func (c *checker) checkCancelEffect(target, canceller *client) {
	m := target.messages[0]
	sent, send := c.sent(target, m.ID)
	ran, cancelled := c.sightings[actionKey{program: m.ID}], c.sightings[actionKey{program: canceller.messages[0].ID}]
	if sent != surely || len(ran) == 0 || len(cancelled) == 0 {
		return
	}
	earliest := send.begin.Add(millis(m.delay) - roundingMicros*time.Microsecond)
	end := c.endOf(task{Program: m.Program, queue: target.queue, jobID: target.name})
	if end != nil && end.StartedAt.After(earliest) && !c.lostBetween(send.begin, time.Time{}) && !c.since(send.begin, deleteQueue, target.queue.name) {
		earliest = end.StartedAt // a busy queue delivers both jobs late
	}
	endedInTime := func(of *client, status broker.JobStatus) bool {
		return slices.ContainsFunc(c.find(sawEnd, of.messages[0].ID), func(e event) bool {
			lasts := canceller.queue.database || !c.overlapsLoss(&e) // a receipt repeats the cancel
			return e.job.Status == status && e.job.FinishedAt.Before(earliest) && lasts
		})
	}
	// Otherwise the cancel may have waited in a transmission queue, or as a transfer dead letter. The recovery fence lifts only after it has arrived.
	arrivesWithCommit := !c.has["cluster"] && !c.mayReject(target.queue)
	if endedInTime(target, broker.JobCancelled) || arrivesWithCommit && endedInTime(canceller, broker.JobCompleted) {
		c.fail(2, "%s cancelled %s in %s, before it could begin at %s, but it has committed %s",
			canceller.messages[0].ID, m.ID, describe(cancelled[0].Mark), clock(earliest), describe(ran[0].Mark))
	}
}
