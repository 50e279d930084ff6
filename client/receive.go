package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/consume"
	"parley/internal/model/convert"
)

// Receive locks up to req.Max messages and returns them. Settle each before its lock expires, or it is redelivered.
// An empty result is not an error. The messages are in the wire format; most programs want [Client.Messages].
func (c *Client) Receive(ctx context.Context, req api.ReceiveRequest) ([]api.Message, error) {
	_, followsUncertain := c.uncertainPaths.Load(req.Path)
	if followsUncertain && req.Prefetch > 0 && req.Prefetch <= req.Max { // such messages come in runs, and each call would release the rest again
		starting := req.Max - req.Prefetch
		req.Max = max(1, starting)
		req.Prefetch = req.Max - starting
	}
	deliveries, err := c.receive(ctx, req)
	if slices.ContainsFunc(deliveries, isUncertain) {
		c.uncertainPaths.Store(req.Path, true)
	} else if followsUncertain {
		c.uncertainPaths.Delete(req.Path)
	}
	return c.lockedMessages(ctx, req.Path, c.withoutWaitingUncertain(ctx, req, deliveries)), err
}

func isUncertain(d model.Delivery) bool { return d.Unit.IsUncertain }

// withoutWaitingUncertain releases the prefetched deliveries if one of them was prefetched by a receiver that died. Its next expiry counts, so it
// must go only to a free handler.
func (c *Client) withoutWaitingUncertain(ctx context.Context, req api.ReceiveRequest, deliveries []model.Delivery) []model.Delivery {
	starting := min(max(1, req.Max)-req.Prefetch, len(deliveries))
	if starting < 0 || !slices.ContainsFunc(deliveries[starting:], isUncertain) {
		return deliveries
	}
	_, _ = c.broker.SettleMany(context.WithoutCancel(ctx), req.Path, convert.All(deliveries[starting:], releaseOf)) // or their locks expire
	return deliveries[:starting]
}

func (c *Client) receive(ctx context.Context, req api.ReceiveRequest) ([]model.Delivery, error) {
	if req.Max < 0 {
		return nil, broker.ErrInvalid.With("max must be at least 1, got %d", req.Max)
	}
	n := max(1, req.Max)
	if req.Prefetch < 0 || req.Prefetch > n {
		return nil, broker.ErrInvalid.With("prefetch is a part of max, so it must be 0 to %d, got %d", n, req.Prefetch)
	}
	opt := model.ReceiveOptions{
		Max: n, Top: n, Wait: req.Wait, Lock: req.Lock, Conversation: req.Conversation, Group: req.Group,
		Session: req.Session, NextSession: req.NextSession, Numbers: req.SequenceNumbers, IsPrefetch: req.Prefetch > 0, Process: req.Process,
	}
	switch {
	case req.OnePerGroup && (req.OneGroup || req.NextSession || req.Session+req.Conversation+req.Group != "" || len(req.SequenceNumbers) > 0):
		return nil, broker.ErrInvalid.With("a receive of one message per group cannot also select a session, a conversation, a group or deferred messages")
	case req.OnePerGroup:
		return c.receiveOnePerGroup(ctx, req.Path, opt)
	case req.OneGroup:
		opt.Max = 1
	}
	return c.receiveUncancelled(ctx, req.Path, opt)
}

// receiveOnePerGroup returns messages that can be handled concurrently without breaking any order.
func (c *Client) receiveOnePerGroup(ctx context.Context, path string, opt model.ReceiveOptions) ([]model.Delivery, error) {
	opt.Top = 1
	deliveries, err := c.receiveUncancelled(ctx, path, opt)
	if !errors.Is(err, broker.ErrNoSession) {
		return deliveries, err
	}
	for opt.NextSession = true; len(deliveries) < opt.Max; opt.Wait = 0 {
		opt.MaxSessions = opt.Max - len(deliveries)
		next, err := c.receiveUncancelled(ctx, path, opt)
		if err != nil && len(deliveries) == 0 {
			return nil, err
		}
		if len(next) == 0 {
			break
		}
		deliveries = append(deliveries, next...)
	}
	return deliveries, nil
}

// QueueTime returns the time of the Redis server that has the queue. Locks expire by that clock, which may differ from this machine's.
func (c *Client) QueueTime(ctx context.Context, path string) (time.Time, error) {
	return c.broker.QueueClock(ctx, broker.ParsePath(path).Entity)
}

// lockedMessages begins the attempts at deliveries, and converts them.
func (c *Client) lockedMessages(ctx context.Context, path string, deliveries []model.Delivery) []api.Message {
	messages := make([]api.Message, 0, len(deliveries))
	for _, d := range deliveries {
		_, traceparent := c.beginAttempt(ctx, path, d)
		for i := range d.Unit.Messages {
			m := convert.Message(&d.Unit.Messages[i])
			m.DeliveryCount, m.Lock = m.Stored.Delivery(), &api.Lock{LockToken: d.Token, LockedUntil: api.Time(d.LockedUntil), Path: path}
			m.Lock.Traceparent = traceparent
			messages = append(messages, m)
		}
	}
	return messages
}

// Consume receives up to req.Max messages in batches, passes each batch to use, and then settles it with s, even if ctx has ended meanwhile.
// A settlement without an action leaves the messages locked. If use fails, the batch is released without counting a delivery.
func (c *Client) Consume(ctx context.Context, req api.ReceiveRequest, s api.Settlement, use func([]api.Message) error) error {
	units := map[string]*model.Unit{} // of the current batch, by lock token; knowing them lets Redis settle more in one call
	consumer := consume.Consumer{
		Use:      use,
		Released: func(err error) error { return &ReleasedError{Path: req.Path, Err: err} },
		Receive: func(ctx context.Context, req api.ReceiveRequest) ([]api.Message, error) {
			deliveries, err := c.receive(ctx, req)
			clear(units)
			for _, d := range deliveries {
				units[d.Token] = d.Unit
			}
			return c.lockedMessages(ctx, req.Path, deliveries), err
		},
		SettleAll: func(ctx context.Context, path string, tokens []string, s api.Settlement) ([]error, error) {
			return c.settleAll(ctx, path, tokens, units, s)
		},
	}
	return consumer.Run(ctx, req, s)
}

// ReleasedError is returned by Consume when its callback failed and the batch went back to the queue.
type ReleasedError struct {
	Path string
	Err  error
}

// Error implements error.
func (e *ReleasedError) Error() string {
	return fmt.Sprintf("%v; the messages were released to %s", e.Err, e.Path)
}

// Unwrap returns the callback's error.
func (e *ReleasedError) Unwrap() error { return e.Err }

// settleAll settles deliveries alike in one call, and returns an error or nil for each that it has tried.
func (c *Client) settleAll(ctx context.Context, path string, tokens []string, units map[string]*model.Unit, how api.Settlement) ([]error, error) {
	s, err := convert.StoredSettlement(how, path)
	if err != nil {
		return nil, err
	}
	settlements := make([]model.TokenSettlement, len(tokens))
	for i, token := range tokens {
		s.Unit = units[token]
		settlements[i] = model.TokenSettlement{Token: token, Settlement: s}
	}
	results, err := c.settleTokens(ctx, path, settlements)
	return convert.All(results, func(r *model.SettleResult) error { return r.Err }), err
}
