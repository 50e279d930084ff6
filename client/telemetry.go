package client

import (
	"cmp"
	"context"

	"parley/broker"
	"parley/internal/diagnose/observe"
	"parley/internal/hidden"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
)

// WithTelemetry takes a *tracing.Telemetry, and returns a client that shares c's connections. Its sends are traced, and each delivery is an attempt
// with a span and metrics. The process that settles a delivery reports it, or else the one that finds its lock expired.
func (c *Client) WithTelemetry(telemetry observe.Telemetry) *Client {
	t, observed := *hidden.Of(telemetry), new(*c)
	observed.sender, observed.dialogs, observed.telemetry = t.Sender(c.broker), t.Dialogs(c.broker), t
	inclient.Of(observed).WorkflowTasks = observed.workflowTasks
	c.broker.ObserveReaped(t.Died)
	return observed
}

func (c *Client) beginAttempt(ctx context.Context, path string, d model.Delivery) (_ context.Context, traceparent string) {
	if c.telemetry == nil {
		return ctx, ""
	}
	return c.telemetry.Received(ctx, path, d)
}

// settleTokens is the broker's SettleMany, and ends the attempts.
func (c *Client) settleTokens(ctx context.Context, path string, all []model.TokenSettlement) ([]model.SettleResult, error) {
	if c.telemetry == nil {
		return c.broker.SettleMany(ctx, path, all)
	}
	settled := c.telemetry.Settling(path, cmp.Or(broker.Actor(ctx), c.options.Name), all, func(tokens []string) []model.Delivery {
		found, _ := c.broker.Locked(ctx, path, tokens) // telemetry must not fail a settlement
		return found
	})
	results, err := c.broker.SettleMany(ctx, path, all)
	settled(results)
	return results, err
}

// signalSender is one signal as a model.Sender, so that telemetry can wrap it.
type signalSender struct {
	to     model.Workflows
	uid    string
	signal broker.JobSignal
	job    broker.Job
}

func (s *signalSender) Send(ctx context.Context, queue string, carriers ...broker.Outgoing) (_ []model.Receipt, err error) {
	s.signal.Traceparent = carriers[0].Properties[broker.PropertyTraceparent]
	s.job, err = s.to.SignalJob(ctx, queue, carriers[0].MessageID, s.uid, s.signal)
	return make([]model.Receipt, 1), err
}
