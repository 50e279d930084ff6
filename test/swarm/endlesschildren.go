package main

import (
	"slices"

	"parley/broker/redisbroker"
	"parley/test/swarm/internal/program"
)

// roomyLastingWorkflows returns the workflow queues on which a parent can always start a child, and on which nothing but its parent ends that child.
// A receipt can restore one of the two after their queue was deleted.
func (p *plan) roomyLastingWorkflows() []*entity {
	return slices.DeleteFunc(p.all(workflowQueue), func(q *entity) bool { return p.hasTinyQuota(q) || p.operates(q, "recreate") })
}

// drawEndlessChildren has parents whose children await a signal that nobody sends. Any other child would finish by itself, and so hide that its
// parent did not end it. One parent returns without its child, and the others await it until a cancel. Each shares its child's queue, so that no loss
// separates them.
func (p *plan) drawEndlessChildren(d dice, q *entity) *scene {
	s := &scene{clients: []*client{p.drawEndlessParent(d, q, program.Call{Kind: program.Sleep, Millis: d.between(1, 600)})}}
	for _, v := range []verb{cancelJob, forceCancel} {
		if p.has[string(v)] {
			parent := p.drawEndlessParent(d, q, program.Call{Kind: program.Join, Of: 0})
			parent.requests = []request{{at: d.IntN(600), patient: true, verb: v}}
			s.clients = append(s.clients, parent)
		}
	}
	s.play = func(w *world, senders *redisbroker.Broker) { w.runClients(senders, s.clients) }
	s.help = func(w *world) {
		for _, parent := range s.clients {
			w.repeatCancel(parent)
		}
	}
	return s
}

// drawEndlessParent returns a client whose workflow starts such a child, makes one more call, and ends with a step.
func (p *plan) drawEndlessParent(d dice, q *entity, then program.Call) *client {
	parent, child := p.drawOneActionJob(d, q, nil), p.drawSteps(d, q, 2)
	child.Calls = slices.Insert(child.Calls, 1, program.Call{Kind: program.Signal, Name: "never sent"})
	start := program.Call{Kind: program.Child, Child: &program.Start{Queue: q.name, Program: child}}
	workflow := parent.messages[0].Program
	parent.at, workflow.Calls = parent.at/2, slices.Insert(workflow.Calls, 0, start, then)
	return parent
}

// repeatCancel cancels an unfinished job again if its client's cancel may never have been stored. A user would do the same.
func (w *world) repeatCancel(c *client) {
	for _, r := range c.requests {
		if stored, _ := w.happened(r.verb, r.subject(c)); stored == surely {
			continue
		}
		if j, err := w.broker.Job(w.ctx, c.queue.name, c.name, ""); err == nil && !isFinal(&j) {
			_ = w.record(r.verb, func() error { return w.request(c, r) }, r.subject(c)) // the next round tries again
		}
	}
}
