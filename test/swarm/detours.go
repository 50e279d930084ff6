package main

import (
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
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

func (p *plan) detourClients(q *entity) []*client {
	for _, s := range p.scenes {
		if s.name == "detours" && s.clients[0].queue == q {
			return s.clients
		}
	}
	return nil
}

// awaitDetour delays a rollback until it strands a workflow. One that had not got that far would move by itself.
func (w *world) awaitDetour(q *entity) {
	clients := w.detourClients(q)
	isOnDetour := func(c *client) bool {
		job, err := w.broker.Job(w.ctx, q.name, c.name, "")
		return err == nil && strings.Contains(job.WaitsFor, program.DetourStep)
	}
	for begin := time.Now(); len(clients) > 0 && time.Since(begin) < switchTimeout && w.sleep(100*time.Millisecond); {
		if slices.ContainsFunc(clients, isOnDetour) {
			return
		}
	}
}

func (w *world) recoverDetours(q *entity) {
	for _, c := range w.detourClients(q) {
		w.recoverIfStranded(c)
	}
}

// recoverIfStranded repeats what a fault has undone: the rollback, or the recovery. It names the job, since a loss can erase that B was ever deployed.
func (w *world) recoverIfStranded(c *client) {
	job, err := w.broker.Job(w.ctx, c.queue.name, c.name, "")
	if err != nil || isFinal(&job) {
		return
	}
	if !strings.Contains(job.WaitsFor, program.DetourStep) {
		// A receipt restores the recovery, but not the early end of the dropped step's backoff, which the run cannot wait for.
		isInOldBackoff := job.Status == broker.JobRetrying && strings.Contains(job.Error, program.DetourStep)
		if isInOldBackoff && len(w.every(lostWrites)) > 0 {
			_, _ = w.broker.RetryJob(w.ctx, c.queue.name, c.name, job.UID) // the next round tries again
		}
		return
	}
	_ = w.changeDeployment("roll back", c.queue, func(was model.Deployment) (model.Deployment, error) {
		if was.Digest != job.Version && was.OnTrial() == "" {
			return was, broker.ErrNoTrial
		}
		return was.RollBack("")
	})
	w.upgradeJobs(c.queue, "--recover", "--yes", "--", c.name)
}
