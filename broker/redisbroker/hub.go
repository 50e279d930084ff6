package redisbroker

import (
	"context"
)

// Wakes implements model.Waker.
func (b *Broker) Wakes(ctx context.Context, wake func(queue string)) error {
	return b.hub.Serve(ctx, wake)
}
