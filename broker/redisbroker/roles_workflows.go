package redisbroker

import (
	"context"

	"parley/broker"
)

var _ broker.Workflows = (*Broker)(nil)

// ReadJournal implements broker.Workflows.
func (b *Broker) ReadJournal(ctx context.Context, queue, uid string, first int, mail bool) (broker.JournalPart, error) {
	return b.jobs.ReadJournal(ctx, queue, uid, first, mail)
}

// SignalJob implements broker.Workflows.
func (b *Broker) SignalJob(ctx context.Context, queue, id, uid string, signal broker.JobSignal) (broker.Job, error) {
	return b.jobs.SignalJob(ctx, queue, id, uid, signal)
}

// ForceCancelJob implements broker.Workflows.
func (b *Broker) ForceCancelJob(ctx context.Context, queue, id, uid string) (broker.Job, error) {
	return b.jobs.CancelJob(ctx, queue, id, uid, true)
}

// PinJob implements broker.Workflows.
func (b *Broker) PinJob(ctx context.Context, queue, uid, position, digest string) (bool, error) {
	return b.jobs.PinJob(ctx, queue, uid, position, digest)
}

// HoldVersion implements broker.Workflows.
func (b *Broker) HoldVersion(ctx context.Context, version broker.HeldVersion) error {
	return b.deployments.HoldVersion(ctx, version)
}

// HeldVersions implements broker.Workflows.
func (b *Broker) HeldVersions(ctx context.Context) ([]broker.HeldVersion, error) {
	return b.deployments.HeldVersions(ctx)
}

// ReleaseVersions implements broker.Workflows.
func (b *Broker) ReleaseVersions(ctx context.Context) error {
	return b.deployments.ReleaseVersions(ctx)
}
