package client

import (
	"context"

	"parley/api"
	"parley/broker"
	"parley/internal/workflow"
	"parley/internal/workflow/journal"
)

// SignalJob gives a workflow a named value, which it keeps until it awaits it. It returns [broker.ErrJobStatus] if the job has ended.
func (c *Client) SignalJob(ctx context.Context, ref api.JobRef, signal api.Signal) (api.Job, error) {
	return callJob(ctx, ref, func(ctx context.Context, queue, id, uid string) (broker.Job, error) {
		if c.telemetry == nil {
			return c.broker.SignalJob(ctx, queue, id, uid, signal)
		}
		call := &signalSender{to: c.broker, uid: uid, signal: signal}
		carrier := broker.Outgoing{MessageID: id, Body: signal.Body, Properties: map[string]string{broker.PropertyTraceparent: signal.Traceparent}}
		_, err := c.telemetry.Sender(call).Send(ctx, queue, carrier)
		return call.job, err
	})
}

// StartAndSignalJob starts a job unless an unfinished one has the id m.MessageID, and signals the job with that id, in one atomic step.
// Duplicate is set if the job existed. It is StartJobWith with the option Signal.
func (c *Client) StartAndSignalJob(ctx context.Context, queue string, m api.Outgoing, signal api.Signal) (api.Job, error) {
	opt := api.SendOptions{Signal: &signal}
	if signal.Key != "" { // a repeat must not start the job again if the signal has ended it
		opt.IdempotencyKey, opt.AnyContent = "signal/"+m.MessageID+"\n"+signal.Name+"\n"+signal.Key, true
	}
	return c.StartJobWith(ctx, queue, opt, m)
}

// ForceCancelJob is CancelJob without a workflow's undo steps. Its children are cancelled as usual, but not awaited.
func (c *Client) ForceCancelJob(ctx context.Context, ref api.JobRef) (api.Job, error) {
	return c.cancelJob(ctx, ref, c.broker.ForceCancelJob)
}

// JobWithSteps is Job with the timeline of a workflow, for which it reads the whole journal.
func (c *Client) JobWithSteps(ctx context.Context, ref api.JobRef) (api.Job, error) {
	job, err := c.Job(ctx, ref)
	if err != nil || job.Version+job.RerunFrom == "" {
		return job, err
	}
	history, err := journal.Read(ctx, c.broker, job.Queue, job.ID, job.UID)
	if err != nil {
		return api.Job{}, err
	}
	job.Steps = history.Timeline(job.Stored)
	return job, nil
}

func (c *Client) workflowTasks() *workflow.Dispatcher {
	p := &workflow.Dispatcher{Engine: workflow.Engine{Store: c.broker}, Broker: c.broker, Received: c.beginAttempt, Settle: c.settleTokens}
	if c.telemetry != nil {
		p.Observe = c.telemetry.Advancing
	}
	return p
}
