package main

import (
	"context"
	"fmt"
	"time"

	"parley/broker/redisbroker"
	"parley/test/swarm/internal/program"
)

// A busy workflow is a row of steps that take some time, and its requests come while they run. Those of other clients mostly find their job waiting or ended.
const (
	busySteps      = 5
	busyStepMillis = 150
)

func (p *plan) drawBusyWorkflow(d dice, q *entity) *client {
	workflow := p.drawSteps(d, q, busySteps)
	for _, call := range workflow.Calls {
		call.Action.Millis = busyStepMillis
	}
	return &client{
		style: job, queue: q, name: p.drawName(d, oddInID), tenant: "a", at: d.IntN(activeMillis / 2), messages: []message{{Program: workflow}}, isBusy: true,
	}
}

func sceneOf(c *client) *scene {
	return &scene{clients: []*client{c}, play: func(w *world, senders *redisbroker.Broker) { w.runClient(senders, c) }}
}

// drawBusyCancel cancels a workflow that has a step running or due.
func (p *plan) drawBusyCancel(d dice, q *entity) *scene {
	c := p.drawBusyWorkflow(d, q)
	c.requests = []request{{at: d.IntN(2 * busyStepMillis), verb: cancelJob}}
	return sceneOf(c)
}

// drawPolls has a workflow that takes a signal after each step, if one has come meanwhile. The timeout of such a wait has usually passed before a host
// reads the signal, which must still win.
func (p *plan) drawPolls(d dice, q *entity) *scene {
	poll := program.Call{Kind: program.Signal, Name: "update", Millis: 1, Catch: true}
	c := p.drawBusyWorkflow(d, q)
	workflow := c.messages[0].Program
	steps := workflow.Calls
	workflow.Calls = []program.Call{steps[0]}
	for i, step := range steps[1:] {
		workflow.Calls = append(workflow.Calls, poll, step)
		at := i*busyStepMillis + d.IntN(busyStepMillis/2)
		c.requests = append(c.requests, request{at: at, verb: signalJob, name: poll.Name, value: fmt.Sprintf("%s-%d", workflow.ID, i)})
	}
	return sceneOf(c)
}

// awaitFirstCommit gives the client's workflow some time to record its first call. On a busy machine every request would be early otherwise.
func (w *world) awaitFirstCommit(c *client) {
	ctx, stop := context.WithTimeout(w.ctx, 2*time.Second)
	defer stop()
	for ctx.Err() == nil && w.sleep(50*time.Millisecond) {
		if j, err := w.broker.Job(ctx, c.queue.name, c.name, ""); err == nil && (j.WaitsFor != "" || j.Status.Done()) {
			return
		}
	}
}
