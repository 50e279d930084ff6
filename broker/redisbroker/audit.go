package redisbroker

import (
	"context"

	"parley/broker"
)

// Audit compares every queue (or only those named), sub-queues included. It is safe while hosts run: it reads in bounded
// steps and fetches no bodies. Its memory use grows with the messages waiting behind locks, not with all stored messages. A
// namespace without queues is ErrUnknownEntity, as is a queue that does not exist.
func (b *Broker) Audit(ctx context.Context, queues ...string) (broker.AuditReport, error) {
	rep, err := b.auditor.Audit(ctx, queues, false)
	if err != nil {
		return rep, err
	}
	drift, err := b.definer.Differences(ctx, queues...)
	rep.Differences = append(rep.Differences, drift...)
	return rep, err
}

// Repair audits like Audit and fixes the differences, unless the queue changes meanwhile. It emits an event for each queue
// that it changed. Missing messages stay lost; the others become deliverable in order, and the counters are corrected. The
// report's Differences are those that remain.
func (b *Broker) Repair(ctx context.Context, queues ...string) (broker.AuditReport, error) {
	rep, err := b.auditor.Audit(ctx, queues, true)
	if err != nil {
		return rep, err
	}
	fixed, err := b.definer.Reconcile(ctx, queues...)
	rep.Repaired = append(rep.Repaired, fixed...)
	return rep, err
}
