package redisbroker

import (
	"context"

	"parley/broker"
	"parley/broker/redisbroker/internal/activitylog"
)

// Activity returns the store of plugins' logs, failures and statistics. It is part of Parley's implementation: read them with package admin.
func (b *Broker) Activity() *activitylog.Store { return activitylog.New(b.conn) }

// LatestSteps returns up to count steps of one queue's trail, newest first. If there are more, it prefers failures.
func (b *Broker) LatestSteps(ctx context.Context, queue string, count int) ([]broker.Step, error) {
	return b.trail.LatestSteps(ctx, queue, count)
}
