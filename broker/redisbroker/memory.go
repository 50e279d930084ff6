package redisbroker

import (
	"context"

	"parley/broker/redisbroker/internal/activitylog"
	"parley/broker/redisbroker/internal/inspect"
	"parley/internal/model"
)

// SnapshotsOnly returns the masters that have snapshots, and neither an append-only file nor a replica.
func (b *Broker) SnapshotsOnly(ctx context.Context) []string { return b.conn.SnapshotsOnly(ctx) }

// ServerMemory returns the memory of the server, or of each master of a Cluster. One that does not report it is omitted.
func (b *Broker) ServerMemory(ctx context.Context) ([]model.ServerMemory, error) {
	return b.conn.Memory(ctx)
}

// ServerOf returns the address of the master that has a queue, or "" outside a Cluster.
func (b *Broker) ServerOf(ctx context.Context, queue string) string {
	return b.conn.HomeOf(ctx, b.conn.Keys().Prefix(queue))
}

// QueueMemory estimates the memory of every queue. It scans the names of all keys, and reads only samples. Unreadable ones are omitted and reported
// in the error.
func (b *Broker) QueueMemory(ctx context.Context) ([]model.QueueMemory, error) {
	queues, err := b.queueViews.Usage(ctx, inspect.ThoroughSample)
	var all []model.QueueMemory
	for i := range queues {
		all = append(all, queues[i].QueueMemory)
	}
	return all, err
}

// ActivitySizes returns the bytes that each of the named activity logs takes.
func (b *Broker) ActivitySizes(ctx context.Context, names []string) (map[string]int64, error) {
	return activitylog.New(b.conn).Sizes(ctx, names)
}
