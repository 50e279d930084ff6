package admin

import (
	"context"
	"errors"
	"time"

	"parley/broker"
)

// lockWait is how long an operation waits for a locked message. A handler on a dead-letter queue locks messages briefly all the time, which would otherwise make commands fail at random.
const lockWait = 3 * time.Second

// retryWhileLocked repeats do for up to lockWait while its message or group is locked.
func retryWhileLocked(ctx context.Context, do func() error) error {
	ctx, cancel := context.WithTimeout(ctx, lockWait)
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
