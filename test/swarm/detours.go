package main

import (
	"slices"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/test/swarm/internal/program"
)

// drawDetours has workflows that begin on version B, complete some steps, and then fail for ever at one that version A lacks. Only job upgrade
// --recover ends them, and the usual rules check that it neither drops nor repeats a completed step.
func (p *plan) drawDetours(d dice, q *entity) *scene {
	s := &scene{}
	for range 4 {
		c := p.drawOneActionJob(d, q, nil)
		workflow := c.messages[0].Program
		workflow.Calls = slices.Concat(p.drawSteps(d, q, d.between(1, 2)).Calls, workflow.Calls)
		c.at, workflow.Portable, workflow.Detour = d.IntN(300), true, true
		s.clients = append(s.clients, c)
	}
	s.play = func(w *world, senders *redisbroker.Broker) {
		w.awaitEvent(awaitedSwitch, q.name, 2*switchTimeout)
		w.runClients(senders, s.clients)
	}
	s.help = func(w *world) { w.recoverDetours(q) }
	return s
}

func (w *world) recoverDetours(q *entity) {
	for _, s := range w.scenes {
		for _, c := range s.clients {
			if s.name == "detours" && c.queue == q {
				w.recoverIfStranded(c)
			}
		}
	}
}

// recoverIfStranded repeats what a fault has undone: the rollback, or the recovery. It names the job, since a loss can erase that B was ever deployed.
func (w *world) recoverIfStranded(c *client) {
	job, err := w.broker.Job(w.ctx, c.queue.name, c.name, "")
	if err != nil || isFinal(&job) || !strings.Contains(job.WaitsFor, program.DetourStep) {
		return
	}
	_ = w.changeDeployment("roll back", c.queue, func(was broker.Deployment) (broker.Deployment, error) {
		if was.Digest != job.Version && was.OnTrial() == "" {
			return was, broker.ErrNoTrial
		}
		return was.RollBack("")
	})
	w.upgradeJobs(c.queue, "--recover", "--yes", "--", c.name)
}
