package client

import (
	"context"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/workflow"
)

// Settle ends a delivery. It returns broker.ErrLockLost if the lock has expired or the message is already settled.
func (c *Client) Settle(ctx context.Context, req api.SettleRequest) (api.Settled, error) {
	s, err := settlementOf(req)
	if err != nil {
		return api.Settled{}, err
	}
	results, err := c.settleTokens(ctx, req.Path, []model.TokenSettlement{{Token: req.LockToken, Settlement: s}})
	if err == nil {
		err = results[0].Err
	}
	if err != nil {
		return api.Settled{}, err
	}
	return api.Settled{LockToken: req.LockToken, Outcome: convert.Outcome(results[0].Consequence)}, nil
}

func settlementOf(req api.SettleRequest) (model.Settlement, error) {
	s, err := convert.StoredSettlement(req.Settlement, req.Path)
	s.Stack = workflow.StackIn(req.Cause)
	return s, err
}

// SettleMany settles deliveries of one path in as few Redis calls as it can. It returns a result and an error for each request, in order.
func (c *Client) SettleMany(ctx context.Context, requests []api.SettleRequest) ([]api.Settled, []error) {
	settled, errs := make([]api.Settled, len(requests)), make([]error, len(requests))
	var batch []model.TokenSettlement
	var places []int
	for i, req := range requests {
		var s model.Settlement
		if req.Path != requests[0].Path {
			errs[i] = broker.ErrInvalid.With("one call settles messages of one path, and got %q and %q", requests[0].Path, req.Path)
		} else if s, errs[i] = settlementOf(req); errs[i] == nil {
			batch, places = append(batch, model.TokenSettlement{Token: req.LockToken, Settlement: s}), append(places, i)
		}
	}
	if len(batch) == 0 {
		return settled, errs
	}
	results, err := c.settleTokens(ctx, requests[0].Path, batch)
	kind := broker.KindOf(err)
	for k, i := range places {
		switch {
		case k < len(results) && results[k].Err != nil:
			errs[i] = results[k].Err
		case k < len(results):
			settled[i] = api.Settled{LockToken: requests[i].LockToken, Outcome: convert.Outcome(results[k].Consequence)}
		case kind == broker.ErrorInvalid, kind == broker.ErrorTooLarge, kind == broker.ErrorConflict: // one bad request rejects the whole call
			settled[i], errs[i] = c.Settle(ctx, requests[i])
		default:
			errs[i] = err
		}
	}
	return settled, errs
}

// Renew extends a lock by the queue's lock_duration.
func (c *Client) Renew(ctx context.Context, path, lockToken string) (api.Settled, error) {
	until, err := c.broker.Renew(ctx, path, lockToken)
	if err != nil {
		return api.Settled{}, err
	}
	return api.Settled{LockToken: lockToken, Outcome: "renewed", LockedUntil: api.Time(until)}, nil
}

// Complete removes a message that Receive returned.
func (c *Client) Complete(ctx context.Context, m api.Message) error {
	return c.settleReceived(ctx, m, api.Settlement{Action: api.ActionComplete})
}

// Abandon counts a failed delivery of m. It is redelivered after the queue's retry backoff.
func (c *Client) Abandon(ctx context.Context, m api.Message, description string) error {
	return c.settleReceived(ctx, m, api.Settlement{Action: api.ActionAbandon, Description: description})
}

// DeadLetter moves m to the dead-letter queue.
func (c *Client) DeadLetter(ctx context.Context, m api.Message, reason, description string) error {
	return c.settleReceived(ctx, m, api.Settlement{Action: api.ActionDeadLetter, Reason: reason, Description: description})
}

// Release returns m to its queue without counting a delivery.
func (c *Client) Release(ctx context.Context, m api.Message) error {
	return c.settleReceived(ctx, m, api.Settlement{Action: api.ActionRelease})
}

func (c *Client) settleReceived(ctx context.Context, m api.Message, s api.Settlement) error {
	if m.Lock == nil {
		return broker.ErrInvalid.With("message %d has no lock: only a message that Receive returned can be settled", m.SequenceNumber)
	}
	_, err := c.Settle(ctx, api.SettleRequest{Path: m.Path, LockToken: m.LockToken, Settlement: s})
	return err
}
