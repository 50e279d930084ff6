package admin

import (
	"context"

	"parley/broker"
)

// Audit verifies that every accepted message is in exactly one place, in the given queues or in all, and that their plugins have their modules.
// It is safe while hosts run.
func (a *Admin) Audit(ctx context.Context, queues ...string) (broker.AuditReport, error) {
	if err := mayRead(ctx, wholeNamespace); err != nil {
		return broker.AuditReport{}, err
	}
	rep, err := a.broker.Audit(ctx, queues...)
	if err == nil {
		err = a.auditModules(ctx, &rep, queues, false)
	}
	return rep, err
}

// Repair audits and fixes what it can: counters, orphaned locks and undeliverable messages. It emits an event for each repaired queue.
// It drops a version whose module is lost, if only a rollback would load that.
func (a *Admin) Repair(ctx context.Context, queues ...string) (broker.AuditReport, error) {
	if err := mayManage(ctx, wholeNamespace); err != nil {
		return broker.AuditReport{}, err
	}
	rep, err := a.broker.Repair(ctx, queues...)
	if err == nil {
		err = a.auditModules(ctx, &rep, queues, true)
	}
	return rep, err
}
