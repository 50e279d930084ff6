package redisbroker

import (
	"context"

	"parley/broker"
)

var _ broker.History = (*Broker)(nil)

// RecordHistory implements broker.History.
func (b *Broker) RecordHistory(ctx context.Context) error { return b.history.Record(ctx) }

// ReadHistory implements broker.History.
func (b *Broker) ReadHistory(ctx context.Context, r broker.HistoryResolution, queues ...string) (broker.TrafficHistory, error) {
	return b.history.Read(ctx, r, queues)
}
