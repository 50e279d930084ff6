package admin

import (
	"cmp"
	"context"
	"errors"

	"parley/api"
	"parley/broker"
)

// Jobs returns one page of a queue's jobs.
func (a *Admin) Jobs(ctx context.Context, req api.JobsRequest) (api.JobPage, error) {
	if err := mayRead(ctx, req.Queue); err != nil {
		return api.JobPage{}, err
	}
	if q, err := a.broker.QueueSettings(ctx, req.Queue); err != nil || q.Jobs.History.Database == "" {
		return a.client.Jobs(ctx, req)
	}
	counted, err := a.client.Jobs(ctx, api.JobsRequest{Queue: req.Queue, Status: req.Status, Max: 1})
	if err != nil {
		return api.JobPage{}, err
	}
	found, err := a.SearchJobs(ctx, api.JobSearchRequest{Queue: req.Queue, Filter: api.JobFilter{Status: req.Status}, Cursor: req.Cursor, Max: req.Max})
	return api.JobPage{Jobs: found.Jobs, Next: found.Next, Counts: counted.Counts, Incomplete: found.Incomplete}, err
}

// Job returns a job with its input and result. A principal with the role send finds only the jobs that it started.
// To follow the job, pass its JobRef to the client's WaitJob or WatchJob.
func (a *Admin) Job(ctx context.Context, ref api.JobRef) (api.Job, error) {
	return a.jobFor(ctx, api.PermissionRead, ref)
}

// JobOutput returns one page of the output of a job that Job would find. To follow it, pass the page's position to the client's FollowJobOutput.
func (a *Admin) JobOutput(ctx context.Context, req api.JobOutputRequest) (api.JobOutputPage, error) {
	owner, err := mayUseJobs(ctx, api.PermissionRead, req.Queue)
	if err != nil {
		return api.JobOutputPage{}, err
	}
	req.Owner = cmp.Or(owner, req.Owner)
	page, err := a.client.JobOutput(ctx, req)
	if err != nil {
		page, err = a.archivedOutput(ctx, req, err)
	}
	if owner != "" && errors.Is(err, broker.ErrUnknownJob) {
		err = errNoOwnJob(ctx, req.JobRef)
	}
	return page, err
}

// CancelJob is [client.Client.CancelJob]. It needs the role operate, or the role send for a job that the principal started.
func (a *Admin) CancelJob(ctx context.Context, ref api.JobRef) (api.Job, error) {
	job, err := a.jobFor(ctx, api.PermissionOperate, ref)
	if err != nil {
		return api.Job{}, err
	}
	return a.client.CancelJob(ctx, job.JobRef)
}

// RetryJob is [client.Client.RetryJob]. It needs the role operate.
func (a *Admin) RetryJob(ctx context.Context, ref api.JobRef) (api.Job, error) {
	if err := mayOperate(ctx, ref.Queue); err != nil {
		return api.Job{}, err
	}
	before, err := a.client.Job(ctx, ref)
	if err != nil {
		return api.Job{}, err
	}
	var warnings []string
	if before.Stored.DeadLettered { // ending a backoff moves nothing
		warnings = a.retryWarnings(ctx, ref.Queue, before.Stored)
	}
	job, err := a.client.RetryJob(ctx, before.JobRef)
	job.Warnings = append(job.Warnings, warnings...)
	return job, err
}

// jobFor returns a job if the principal has the permission on its queue, or started it.
func (a *Admin) jobFor(ctx context.Context, need api.Permission, ref api.JobRef) (api.Job, error) {
	owner, err := mayUseJobs(ctx, need, ref.Queue)
	if err != nil {
		return api.Job{}, err
	}
	var job api.Job
	if need == api.PermissionRead {
		job, err = a.findJob(ctx, ref, false)
	} else { // a cancel or signal must not depend on the history's database
		job, err = a.client.Job(ctx, ref)
	}
	if owner != "" && (errors.Is(err, broker.ErrUnknownJob) || err == nil && job.Stored.Owner != owner) {
		return api.Job{}, errNoOwnJob(ctx, ref)
	}
	return job, err
}

// mayUseJobs returns the owner whose jobs the principal is limited to, or "".
func mayUseJobs(ctx context.Context, need api.Permission, queue string) (owner string, err error) {
	p := principal(ctx)
	if owner = p.JobOwner(); owner != "" {
		need = api.PermissionSend
	}
	return owner, p.Check(need, queue)
}

// errNoOwnJob is the same for a missing job and another's, so that it does not reveal which ids exist.
func errNoOwnJob(ctx context.Context, ref api.JobRef) error {
	return broker.ErrUnknownJob.With("token %q finds no job %q of its own in queue %q; if another sender has used the id since, add the uid",
		principal(ctx).Name, ref.ID, ref.Queue)
}
