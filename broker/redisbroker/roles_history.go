package redisbroker

import (
	"context"

	"parley/broker"
	"parley/internal/model"
)

var _ model.History = (*Broker)(nil)

// RecordHistory implements model.History.
func (b *Broker) RecordHistory(ctx context.Context) error { return b.history.Record(ctx) }

// ReadHistory implements model.History.
func (b *Broker) ReadHistory(ctx context.Context, r model.HistoryResolution, queues ...string) (broker.TrafficHistory, error) {
	return b.history.Read(ctx, r, queues)
}
