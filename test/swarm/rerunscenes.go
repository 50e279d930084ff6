package main

import (
	"context"
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/testkit/clienttest"
	"parley/test/swarm/internal/program"
)

// secondRun is the run of the marks that a rerun leaves.
const secondRun = "rerun"

// drawRerun reruns a job as the first fault begins, and a workflow from its last step.
func (p *plan) drawRerun(d dice, q *entity) *scene {
	c := p.drawOneActionJob(d, q, nil)
	if c.at = 0; q.is(workflowQueue) {
		c.messages[0].Program = p.drawSteps(d, q, 2)
	}
	return &scene{
		clients: []*client{c},
		play:    func(w *world, senders *redisbroker.Broker) { w.playRerun(senders, c) },
		check:   func(checker *checker) { checker.checkRerun(c) },
	}
}

func lastAction(of *program.Program) (call int, action *program.Action) {
	if of.Action != nil {
		return 0, of.Action
	}
	return len(of.Calls) - 1, of.Calls[len(of.Calls)-1].Action
}

func (w *world) playRerun(senders *redisbroker.Broker, c *client) {
	m := c.messages[0]
	w.send(senders, c, m)
	ctx, cancel := context.WithTimeout(w.ctx, millis(activeMillis))
	defer cancel()
	var old broker.Job
	err := senders.WatchJob(ctx, c.queue.name, c.name, "", func(j broker.Job) bool { old = j; return true })
	if err != nil || old.Status != broker.JobCompleted {
		return
	}
	<-w.aim.begun.Done()
	how := api.RerunOptions{Key: "once"}
	if first := resultOf(&old); m.Action == nil {
		how.From = m.NameOf(first.Version, first.Call)
	}
	e := event{verb: rerunJob, subject: m.ID, begin: time.Now(), job: &old}
	_, err = clienttest.Of(senders).RerunJob(w.ctx, api.JobRef{Queue: c.queue.name, ID: old.ID, UID: old.UID}, how)
	if e.answer = answerOf(rerunJob, err); err != nil {
		e.detail = err.Error()
	}
	w.history.add(e)
}

// runOf tells the marks of a rerun by their idempotency key, which is not that of the first result.
func (c *checker) runOf(mark *program.Mark) string {
	if old := c.rerunOf[mark.Program]; old != nil {
		if first := resultOf(old); mark.Call == first.Call && mark.Key != first.Key {
			return secondRun
		}
	}
	return mark.Run
}

// isRerun reports whether a record is of the job that a scene has started again. A job that a receipt restores keeps only the end of its uid.
func (c *checker) isRerun(t task, j *broker.Job) bool {
	old := c.rerunOf[t.ID]
	if old == nil {
		return false
	}
	_, random, _ := strings.Cut(old.UID, "-")
	return !strings.HasSuffix(j.UID, "-"+random)
}

// checkRerun checks that an accepted rerun committed the last action once more, with the earlier results, and ended with its mark.
func (c *checker) checkRerun(client *client) {
	m := client.messages[0]
	for _, e := range c.find(rerunJob, m.ID) {
		t := task{Program: m.Program, queue: client.queue, run: secondRun, jobID: client.name, since: e.begin}
		t.started, t.doubt = c.mayHaveRun(rerunJob, m.ID)
		call, action := lastAction(m.Program)
		mark := c.checkAction(t, call, action)
		if mark == nil {
			c.checkUncommitted(t)
			c.checkJob(t, nil)
			continue
		}
		c.results[mark.Attempt] = true
		c.checkJob(t, []*program.Mark{mark})
		first := c.sightings[actionKey{program: m.ID, call: call}]
		if len(first) > 0 && !slices.Equal(first[0].Outcomes, mark.Outcomes) {
			c.fail(2, "the rerun of %s saw %v, but its first run %v", m.ID, mark.Outcomes, first[0].Outcomes)
		}
	}
}
