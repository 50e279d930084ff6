package client

import (
	"cmp"
	"context"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow"
)

// Telemetry is a Tracer that also makes a span and metrics of each delivery. *tracing.Telemetry implements it.
type Telemetry interface {
	Tracer
	// Received begins the attempt at d. It returns ctx with the attempt's span, and that span's traceparent or "".
	Received(ctx context.Context, path string, d model.Delivery) (context.Context, string)
	// Settling precedes settlements, and returns the function that takes their results. locked looks up the tokens
	// that another process received.
	Settling(path, client string, all []model.TokenSettlement, locked func(tokens []string) []model.Delivery) func([]model.SettleResult)
	// Advancing precedes a write to the journal of a worker's workflow, and returns the function to call once it is stored.
	Advancing(path string, d model.Delivery, round *workflow.Round) (stored func())
	// Died ends an attempt whose lock expired.
	Died(*model.DeadAttempt)
}

// WithTelemetry is WithTracer for a client that also receives: each delivery is an attempt with a span and metrics.
// The process that settles a delivery reports it, or else the one that finds its lock expired.
func (c *Client) WithTelemetry(t Telemetry) *Client {
	observed := c.WithTracer(t)
	observed.telemetry = t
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

// signalSender is one signal as a model.Sender, so that a Tracer can wrap it.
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
