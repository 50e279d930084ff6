package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"parley/broker"
)

// settleTimeout is how long messages that were printed may take to be settled
// when the command was interrupted meanwhile.
const settleTimeout = 10 * time.Second

// showAndSettle prints all of taken and then settles it with s, unless p leaves
// messages locked. Nobody knows how much was seen of output that could not be
// written, so then all of taken is given back uncounted. An interrupt in
// between changes neither.
func (c *connection) showAndSettle(ctx context.Context, p *messagePrinter, path string, taken []broker.Delivery, s broker.Settlement) error {
	for i := range taken {
		for j := range taken[i].Unit.Messages {
			p.message(&taken[i].Unit.Messages[j], &taken[i])
		}
	}
	writeErr := p.flush()
	if writeErr == nil && p.lock {
		return nil
	}
	if writeErr != nil {
		s = broker.Settlement{Verdict: broker.VerdictRelease}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), settleTimeout)
	defer cancel()
	err := settleAll(ctx, c, path, taken, s)
	switch {
	case writeErr == nil:
		return err
	case err != nil:
		return fmt.Errorf("the output cannot be written: %v; the received messages stay locked until their locks expire: %w", writeErr, err)
	}
	return fmt.Errorf("the output cannot be written, so the messages were released to %s: %v", path, writeErr)
}

// settleAll settles all deliveries alike, in one call, and turns refusals into
// one error.
func settleAll(ctx context.Context, c *connection, path string, all []broker.Delivery, s broker.Settlement) error {
	if len(all) == 0 {
		return nil
	}
	many := make([]broker.TokenSettlement, len(all))
	for i := range all {
		s.Unit = all[i].Unit
		many[i] = broker.TokenSettlement{Token: all[i].Token, Settlement: s}
	}
	res, err := c.SettleMany(ctx, path, many)
	failed := 0
	var back []broker.TokenSettlement // what cannot be deferred
	for i := range res {
		if res[i].Err != nil {
			failed++
			err = cmp.Or(err, res[i].Err)
		}
		if errors.Is(res[i].Err, broker.ErrDeferDialog) {
			back = append(back, broker.TokenSettlement{Token: many[i].Token, Settlement: broker.Settlement{Verdict: broker.VerdictRelease}})
		}
	}
	if len(back) > 0 {
		if _, lost := c.SettleMany(ctx, path, back); lost != nil {
			return fmt.Errorf("%w; these messages stay locked until their locks expire: %v", err, lost)
		}
	}
	if failed > 0 && len(all) > 1 {
		return fmt.Errorf("%d of %d messages were not settled: %w", failed, len(all), err)
	}
	return err
}
