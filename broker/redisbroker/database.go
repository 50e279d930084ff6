package redisbroker

import (
	"context"
	"time"

	"parley/broker/redisbroker/internal/recovery"
	"parley/internal/model"
	"parley/internal/model/fence"
)

// EncodeEffects implements model.Receipts.
func (b *Broker) EncodeEffects(ctx context.Context, queue string, unit *model.Unit, effects []model.Effect) ([]byte, error) {
	return b.effects.EncodeReceipt(ctx, queue, unit, effects)
}

// ApplyReceipt implements model.Receipts.
func (b *Broker) ApplyReceipt(ctx context.Context, queue string, r *model.DatabaseReceipt) (bool, error) {
	applied, err := b.receiptStore.Apply(ctx, queue, r)
	if applied && b.dir.Now().Topics.Is(queue) {
		b.maintainer.Published(queue)
	}
	return applied, err
}

// QueueClock implements model.Receipts.
func (b *Broker) QueueClock(ctx context.Context, queue string) (time.Time, error) {
	const resync = 5 * time.Second // a failover can bring another clock
	return b.conn.TimeWithin(ctx, b.conn.Keys().Prefix(queue), resync)
}

// Recovery returns the recovery that a database must run after a restart or failover of Redis, or nil if none is due. The first call registers
// the database with all queues, so that each later change raises their recovery fence. Call it twice a second.
func (b *Broker) Recovery(ctx context.Context, database string) (model.Recovery, error) {
	return b.RecoveryOf(ctx, &fence.Database{Name: database, Scope: fence.Everything()})
}

// RecoveryOf is Recovery for package postgres, which knows the database's identity and the queues that it reaches. The type of d is internal.
func (b *Broker) RecoveryOf(ctx context.Context, d *fence.Database) (model.Recovery, error) {
	return b.fences.Recovery(ctx, d)
}

// Fences returns the recovery fence, for package server.
func (b *Broker) Fences() *recovery.Fences { return b.fences }

// LiftFence stops the queues from waiting for a database, until one of its hosts registers it again. It returns how many queues knew the database.
func (b *Broker) LiftFence(ctx context.Context, database string) (queues int, err error) {
	return b.fences.Forget(ctx, database)
}

// ReportDatabase stores the latest report about a database, for metrics and operators.
func (b *Broker) ReportDatabase(ctx context.Context, r model.DatabaseReport) error {
	r.FenceIsLate = b.fences.IsBlind(r.Name)
	return b.hostRegistry.ReportDatabase(ctx, r)
}
