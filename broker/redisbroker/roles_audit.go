package redisbroker

import (
	"context"

	"parley/broker"
)

// Audit implements model.Auditor.
func (b *Broker) Audit(ctx context.Context, queues ...string) (broker.AuditReport, error) {
	rep, err := b.auditor.Audit(ctx, queues...)
	if err != nil {
		return rep, err
	}
	drift, err := b.definer.Differences(ctx, queues...)
	rep.Differences = append(rep.Differences, drift...)
	return rep, err
}

// Repair implements model.Auditor.
func (b *Broker) Repair(ctx context.Context, queues ...string) (broker.AuditReport, error) {
	rep, err := b.auditor.Repair(ctx, queues...)
	if err != nil {
		return rep, err
	}
	fixed, err := b.definer.Reconcile(ctx, queues...)
	rep.Repaired = append(rep.Repaired, fixed...)
	return rep, err
}
