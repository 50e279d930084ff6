package redisbroker

import (
	"context"

	"parley/broker"
)

// ExportUnattempted passes the dead letters that no attempt has made, such as expired messages, to export until ctx ends. Only one of the namespace's
// callers has each at a time, and it stays in Redis until export has returned nil. Its fields are reason, message_id and traceparent; or only omitted,
// the number of those beyond what Redis keeps.
func (b *Broker) ExportUnattempted(ctx context.Context, export func(context.Context, []broker.Event) error) {
	b.events.ExportUnattempted(ctx, export)
}

// ClaimIncreases returns by how much each of a queue's totals has grown since any client of the namespace last claimed it, so that their claims add up
// to the growth. The totals are those of the reading q, under names of the caller's choice. What had happened before the namespace's first claim is left out.
// With a nil q it claims nothing, but can be that first claim.
func (b *Broker) ClaimIncreases(ctx context.Context, q *broker.QueueInfo, totals map[string]int64) (map[string]int64, error) {
	return b.queues.ClaimIncreases(ctx, q, totals)
}
