// Package consume receives messages in batches, uses them and settles them, on Redis or through a host.
package consume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
)

// defaultBatchSize bounds how many messages are locked at once, so that none waits long under its lock.
const defaultBatchSize = 250

// settleGrace is how long a batch may take to settle after the context has ended.
const settleGrace = 10 * time.Second

// Consumer has the calls that Run makes.
type Consumer struct {
	Receive func(context.Context, api.ReceiveRequest) ([]api.Message, error)
	// SettleAll settles deliveries alike. It returns an error or nil for each that it has tried, and the error that kept it from the rest.
	SettleAll func(ctx context.Context, path string, lockTokens []string, s api.Settlement) ([]error, error)
	Use       func([]api.Message) error
	// Released makes the error of a batch that Use failed on, and that went back to its queue.
	Released func(useErr error) error

	BatchSize int // 0: the default
}

// Run receives up to req.Max messages, passes each batch to Use, and then settles it with s, even if ctx has ended meanwhile.
// A settlement without an action leaves the messages locked. If Use fails, the batch is released without counting a delivery.
func (c *Consumer) Run(ctx context.Context, req api.ReceiveRequest, s api.Settlement) error {
	if s.Action != "" {
		if _, err := convert.StoredSettlement(s, req.Path); err != nil {
			return err
		}
	}
	// A second receive would return the messages that the first one put back.
	oneCall := s.Action == api.ActionAbandon || s.Action == api.ActionRelease || req.OneGroup || len(req.SequenceNumbers) > 0
	for left := cmp.Or(req.Max, 1); ; req.Wait = 0 {
		if req.Max = left; !oneCall {
			req.Max = min(left, cmp.Or(c.BatchSize, defaultBatchSize))
		}
		messages, err := c.Receive(ctx, req)
		if err != nil || len(messages) == 0 {
			return err
		}
		tokens, session := LockTokens(messages), messages[0].Stored.SessionID
		if err := c.finishBatch(ctx, req.Path, tokens, s, c.Use(messages)); err != nil {
			return err
		}
		if req.NextSession {
			req.Session, req.NextSession = session, false
		}
		if left -= len(tokens); left <= 0 || oneCall || s.Action == "" && len(tokens) < req.Max {
			return nil
		}
	}
}

// LockTokens returns the token of each delivery. The messages of one unit of work share theirs.
func LockTokens(received []api.Message) []string {
	return slices.Compact(convert.All(received, func(m *api.Message) string { return m.LockToken }))
}

var release = api.Settlement{Action: api.ActionRelease}

// finishBatch settles deliveries with s, or releases them if using them failed.
func (c *Consumer) finishBatch(ctx context.Context, path string, tokens []string, s api.Settlement, useErr error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), settleGrace)
	defer cancel()
	switch {
	case useErr == nil && s.Action == "":
		return nil
	case useErr == nil:
		return c.settle(ctx, path, tokens, s)
	}
	if err := c.settle(ctx, path, tokens, release); err != nil {
		return fmt.Errorf("%v; the received messages stay locked until their locks expire: %w", useErr, err)
	}
	return c.Released(useErr)
}

// settle combines the failures of a batch into one error.
func (c *Consumer) settle(ctx context.Context, path string, tokens []string, s api.Settlement) error {
	failures, err := c.SettleAll(ctx, path, tokens, s)
	failed := 0
	var notDeferrable []string
	for i, failure := range failures {
		if failure != nil {
			failed++
			err = cmp.Or(err, failure)
		}
		if errors.Is(failure, broker.ErrDeferDialog) {
			notDeferrable = append(notDeferrable, tokens[i])
		}
	}
	if len(notDeferrable) > 0 {
		if releaseErr := c.settle(ctx, path, notDeferrable, release); releaseErr != nil {
			return fmt.Errorf("%w; these messages stay locked until their locks expire: %v", err, releaseErr)
		}
	}
	if failed > 0 && len(tokens) > 1 {
		return fmt.Errorf("%d of %d messages were not settled: %w", failed, len(tokens), err)
	}
	return err
}
