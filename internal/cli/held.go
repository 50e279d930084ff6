package cli

import (
	"context"
	"errors"
	"time"

	"parley/broker"
)

// heldFor is how long a command waits for a message that somebody has: a handler that tries a dead letter has it for milliseconds only, so an
// operator's command would fail now and then for no reason that a person sees. A receiver may have it for minutes.
const heldFor = 3 * time.Second

// onceFree does something to a single message, again for as long as somebody has that, up to heldFor.
func onceFree(ctx context.Context, do func() error) error {
	ctx, cancel := context.WithTimeout(ctx, heldFor)
	defer cancel()
	again := time.NewTicker(50 * time.Millisecond)
	defer again.Stop()
	for {
		err := do()
		if held := errors.Is(err, broker.ErrMessageHeld) || errors.Is(err, broker.ErrGroupLocked); !held {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-again.C:
		}
	}
}
