// Package sleep waits for a time, and wakes a goroutine that waits on a channel.
package sleep

import (
	"context"
	"time"
)

// For waits for d or the end of ctx, and reports whether ctx is still running.
func For(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// Wake wakes the receiver of a channel with capacity 1. It never blocks: several calls before the receive count as one.
func Wake(receiver chan<- struct{}) {
	select {
	case receiver <- struct{}{}:
	default:
	}
}
