package redisbroker

import (
	"context"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// CancelJob implements model.Jobs.
func (b *Broker) CancelJob(ctx context.Context, queue, id, uid string) (broker.Job, error) {
	return b.jobStore.CancelJob(ctx, queue, id, uid, false)
}

// ReportJobs implements model.Jobs.
func (b *Broker) ReportJobs(ctx context.Context, queue string, reports []model.JobReport) ([]error, error) {
	for i := range reports {
		b.shares.CountProgress(queue, reports[i].Progress)
	}
	return b.jobStore.ReportJobs(ctx, queue, reports)
}

// ForceCancelJob is CancelJob without a workflow's undo steps.
func (b *Broker) ForceCancelJob(ctx context.Context, queue, id, uid string) (broker.Job, error) {
	return b.jobStore.CancelJob(ctx, queue, id, uid, true)
}

// QueueSettings returns the settings of a queue as this broker has them cached.
func (b *Broker) QueueSettings(ctx context.Context, queue string) (broker.QueueSettings, error) {
	e, err := b.dir.QueueEntry(ctx, queue)
	return e.Settings, err
}

// ReceiveWorkflows is Receive for a consumer that runs the jobs of a queue as workflows. ErrNotJobQueue.
func (b *Broker) ReceiveWorkflows(ctx context.Context, queue, process string, most int, wait time.Duration) ([]model.Delivery, error) {
	if _, err := b.ReportJobs(ctx, queue, nil); err != nil { // only checks that it is a job queue
		return nil, err
	}
	return b.receiver.ReceiveWorkflows(ctx, queue, process, most, wait)
}

// SupplyStepResult retries a parked workflow, whose step with that idempotency key then has the result and does not run.
func (b *Broker) SupplyStepResult(ctx context.Context, queue string, job *broker.Job, stepKey string, result []byte) error {
	if err := b.CheckEffect(ctx, nil, &model.Effect{Kind: model.EffectJobResult, Queue: queue, Value: result}); err != nil {
		return err
	}
	return b.deadLetters.ResubmitWithResult(ctx, queue, job, stepKey, result)
}
