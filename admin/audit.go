package admin

import (
	"context"

	"parley/broker"
)

// Audit verifies that every accepted message is in exactly one place, in the given queues or in all. It is safe while hosts run.
func (a *Admin) Audit(ctx context.Context, queues ...string) (broker.AuditReport, error) {
	if err := mayRead(ctx, wholeNamespace); err != nil {
		return broker.AuditReport{}, err
	}
	return a.broker.Audit(ctx, queues...)
}

// Repair audits and fixes what it can: counters, orphaned locks and undeliverable messages. It emits an event for each repaired queue.
func (a *Admin) Repair(ctx context.Context, queues ...string) (broker.AuditReport, error) {
	if err := mayManage(ctx, wholeNamespace); err != nil {
		return broker.AuditReport{}, err
	}
	return a.broker.Repair(ctx, queues...)
}
