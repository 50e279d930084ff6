package redisbroker

import (
	"context"

	"parley/broker"
)

// EndpointPage returns up to limit conversation endpoints of the queues that wanted accepts, and the cursor of the next page, or "" after the
// last. An empty state selects all, and an empty cursor starts the list.
func (b *Broker) EndpointPage(ctx context.Context, wanted func(queue string) bool, state, cursor string, limit int) ([]broker.Endpoint, string, error) {
	return b.dialogs.EndpointPage(ctx, wanted, state, cursor, limit)
}

// ServiceStatus returns the queue of a service and its status, in one read. Messages that arrive later get sequence numbers above last.
// queue is "" if the service does not exist.
func (b *Broker) ServiceStatus(ctx context.Context, service string) (queue string, status broker.QueueStatus, last int64, err error) {
	return b.dialogs.ServiceStatus(ctx, service)
}
