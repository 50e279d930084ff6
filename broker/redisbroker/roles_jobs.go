package redisbroker

import (
	"context"

	"parley/broker"
	"parley/internal/model"
)

var _ model.Jobs = (*Broker)(nil)

// Job implements model.Jobs.
func (b *Broker) Job(ctx context.Context, queue, id, uid string) (broker.Job, error) {
	return b.jobs.Job(ctx, queue, id, uid)
}

// StartedJob implements model.Jobs.
func (b *Broker) StartedJob(ctx context.Context, queue string, sent model.Receipt) (broker.Job, error) {
	return b.jobs.StartedJob(ctx, queue, sent)
}

// ListJobs implements model.Jobs.
func (b *Broker) ListJobs(ctx context.Context, queue string, status broker.JobStatus, cursor string, limit int) (model.JobPage, error) {
	return b.jobs.ListJobs(ctx, queue, status, cursor, limit)
}

// LatestOutcomes returns the completed and the failed among the last limit jobs that have ended, the latest first. They have only Status,
// FinishedAt and the SequenceNumber of their start, by which ListJobs orders them.
func (b *Broker) LatestOutcomes(ctx context.Context, queue string, limit int) ([]broker.Job, error) {
	return b.jobs.LatestOutcomes(ctx, queue, limit)
}

// WaitingJob returns the waiting workflow that has so many newer ones. It is zero if fewer wait.
func (b *Broker) WaitingJob(ctx context.Context, queue string, newer int) (broker.Job, error) {
	return b.jobs.WaitingJob(ctx, queue, newer)
}

// WatchJob implements model.Jobs.
func (b *Broker) WatchJob(ctx context.Context, queue, id, uid string, yield func(broker.Job) bool) error {
	return b.jobs.WatchJob(ctx, queue, id, uid, yield)
}

// CancelJob implements model.Jobs.
func (b *Broker) CancelJob(ctx context.Context, queue, id, uid string) (broker.Job, error) {
	return b.jobs.CancelJob(ctx, queue, id, uid, false)
}

// RetryJob implements model.Jobs.
func (b *Broker) RetryJob(ctx context.Context, queue, id, uid string) (broker.Job, error) {
	return b.jobs.RetryJob(ctx, queue, id, uid)
}

// ReportJobs implements model.Jobs.
func (b *Broker) ReportJobs(ctx context.Context, queue string, reports []model.JobReport) ([]error, error) {
	for i := range reports {
		b.shares.CountProgress(queue, reports[i].Progress)
	}
	return b.jobs.ReportJobs(ctx, queue, reports)
}

// JobWithInput is Job with the body of its input.
func (b *Broker) JobWithInput(ctx context.Context, queue, id, uid string) (broker.Job, error) {
	return b.jobs.JobWithInput(ctx, queue, id, uid)
}

// SearchJobs returns one page of the jobs that match, newest first. It examines a bounded number, so a short page need not be the last.
func (b *Broker) SearchJobs(ctx context.Context, search model.JobSearch) (model.JobPage, error) {
	return b.jobs.SearchJobs(ctx, search)
}

// RerunJob starts the finished job with that uid again from its kept input, and returns the new job.
func (b *Broker) RerunJob(ctx context.Context, queue, id, uid string, rerun model.JobRerun) (broker.Job, error) {
	return b.jobs.RerunJob(ctx, queue, id, uid, rerun)
}

// JobOutput returns a page of a job's output.
func (b *Broker) JobOutput(ctx context.Context, read model.JobOutputRead) (model.JobOutputPage, error) {
	return b.jobs.JobOutput(ctx, read)
}
