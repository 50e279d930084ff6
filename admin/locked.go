package admin

import (
	"context"
	"errors"
	"time"

	"parley/broker"
	"parley/internal/system/sleep"
)

// lockWait is how long an operation waits for a locked message. A handler on a dead-letter queue locks messages briefly all the time, which would otherwise make commands fail at random.
const lockWait = 3 * time.Second

// retryWhileLocked repeats do for up to lockWait while its message or group is locked.
func retryWhileLocked(ctx context.Context, do func() error) error {
	ctx, cancel := context.WithTimeout(ctx, lockWait)
	defer cancel()
	for {
		err := do()
		isLocked := errors.Is(err, broker.ErrMessageHeld) || errors.Is(err, broker.ErrGroupLocked)
		if !isLocked || !sleep.For(ctx, 50*time.Millisecond) {
			return err
		}
	}
}
