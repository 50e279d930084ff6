package client

import (
	"cmp"
	"context"

	"parley/api"
	"parley/broker"
)

// Settle ends a delivery. It returns broker.ErrLockLost if the lock has expired or the message is already settled.
func (c *Client) Settle(ctx context.Context, req api.SettleRequest) (api.Settled, error) {
	s, err := req.Broker(req.Path)
	if err != nil {
		return api.Settled{}, err
	}
	result, err := c.broker.Settle(ctx, req.Path, req.LockToken, s)
	if err := cmp.Or(err, result.Err); err != nil {
		return api.Settled{}, err
	}
	return api.Settled{LockToken: req.LockToken, Outcome: api.Outcome(result.Consequence)}, nil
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
