package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
)

// cancelWait is how long CancelJob waits for a running job to end.
const cancelWait = 3 * time.Second

// StartJob sends m to a job queue and returns its job. m.MessageID is the job's id, and is generated if empty; m.Delay and m.Debounce put the job
// off. If an unfinished job has the id, m is dropped, and that job is returned with Duplicate set.
//
// On a queue without jobs it returns [broker.ErrNotJobQueue] and sends nothing.
func (c *Client) StartJob(ctx context.Context, queue string, m api.Outgoing) (api.Job, error) {
	return c.StartJobWith(ctx, queue, api.SendOptions{}, m)
}

// StartJobWith is StartJob with options, such as an idempotency key. With a JobOwner it never returns the job of another owner.
func (c *Client) StartJobWith(ctx context.Context, queue string, opt api.SendOptions, m api.Outgoing) (api.Job, error) {
	// Without reports this only checks the cached definition of the queue.
	if _, err := c.broker.ReportJobs(ctx, queue, nil); err != nil {
		return api.Job{}, err
	}
	sent, err := c.SendWith(ctx, queue, opt, m)
	if err != nil {
		return api.Job{}, err
	}
	r := sent.Receipts[0]
	stored, err := c.broker.StartedJob(ctx, queue, model.Receipt{SequenceNumber: r.SequenceNumber, MessageID: r.MessageID, Duplicate: r.Duplicate})
	switch {
	case err != nil && (r.Duplicate || sent.Replayed):
		return api.Job{}, fmt.Errorf("job %q was started before, and is not started again: %w", r.MessageID, err)
	case errors.Is(err, broker.ErrUnknownJob):
		return api.Job{}, fmt.Errorf("job %q was started, and is already gone: %w", r.MessageID, err)
	case err != nil: // not ErrUnreachable, which invites a repeat
		return api.Job{}, broker.ErrUnknownStored.With("job %q was started, but reading it failed; look it up by its id: %v", r.MessageID, err)
	case opt.JobOwner != "" && stored.Owner != opt.JobOwner:
		return api.Job{}, broker.ErrJobStatus.With("another sender has used the id or the idempotency key; choose another")
	}
	job := convert.Job(queue, &stored)
	job.Duplicate, job.Replayed = r.Duplicate, sent.Replayed
	return job, nil
}

// Job returns a job with its input and result, or [broker.ErrUnknownJob].
func (c *Client) Job(ctx context.Context, ref api.JobRef) (api.Job, error) {
	job, err := callJob(ctx, ref, c.broker.JobWithInput)
	if err == nil {
		job.InputKept = new(job.Stored.Input != nil && job.Stored.Input.Body != nil)
	}
	return job, err
}

type jobCall func(ctx context.Context, queue, id, uid string) (broker.Job, error)

func callJob(ctx context.Context, ref api.JobRef, call jobCall) (api.Job, error) {
	stored, err := call(ctx, ref.Queue, ref.ID, ref.UID)
	if err != nil {
		return api.Job{}, err
	}
	return convert.Job(ref.Queue, &stored), nil
}

// Jobs returns one page of a queue's jobs.
func (c *Client) Jobs(ctx context.Context, req api.JobsRequest) (api.JobPage, error) {
	stored, err := c.broker.ListJobs(ctx, req.Queue, req.Status, req.Cursor, cmp.Or(req.Max, api.DefaultPageSize))
	if err != nil {
		return api.JobPage{}, err
	}
	jobs := convert.All(stored.Jobs, func(j *broker.Job) api.Job { return convert.Job(req.Queue, j) })
	return api.JobPage{Jobs: jobs, Next: stored.Next, Counts: stored.Counts}, nil
}

// WatchJob yields a job, and then each change of it that it sees, until the job is completed, failed or cancelled. Changes in quick succession may
// come as one. It outlasts an outage of Redis. Any other error, such as that of ctx, is yielded last.
func (c *Client) WatchJob(ctx context.Context, ref api.JobRef) iter.Seq2[api.Job, error] {
	return func(yield func(api.Job, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(c.closed, cancel)()
		err := c.broker.WatchJob(ctx, ref.Queue, ref.ID, ref.UID, func(j broker.Job) bool { return yield(convert.Job(ref.Queue, &j), nil) })
		if err != nil {
			yield(api.Job{}, cmp.Or(ctx.Err(), err))
		}
	}
}

// WaitJob returns a job once it is completed, failed or cancelled. A failed job is not an error: check its Status, or call [api.Job.DecodeResult].
// If ctx ends first, WaitJob returns its error, and the job as last seen.
func (c *Client) WaitJob(ctx context.Context, ref api.JobRef) (last api.Job, err error) {
	for job, err := range c.WatchJob(ctx, ref) {
		if err != nil {
			return last, err
		}
		last = job
	}
	return last, nil
}

// CancelJob cancels a job. It waits up to three seconds for a running one to end, and after that returns it with Cancelling set.
// A workflow first cancels its children and runs its undo steps. Cancelling again is no error. It returns [broker.ErrJobStatus] if the job has completed or finally failed.
func (c *Client) CancelJob(ctx context.Context, ref api.JobRef) (api.Job, error) {
	return c.cancelJob(ctx, ref, c.broker.CancelJob)
}

func (c *Client) cancelJob(ctx context.Context, ref api.JobRef, call jobCall) (api.Job, error) {
	job, err := callJob(ctx, ref, call)
	if err != nil || job.Status.Done() {
		return job, err
	}
	ctx, cancel := context.WithTimeout(ctx, cancelWait)
	defer cancel()
	switch ended, _ := c.WaitJob(ctx, job.JobRef); ended.Status { // the cancel stands even if waiting fails
	case "":
		return job, nil
	case broker.JobCompleted:
		return api.Job{}, broker.ErrJobStatus.With("job %q completed before the cancel reached it", job.ID)
	default:
		return ended, nil
	}
}

// RetryJob resubmits the dead letter of a failed job, or ends the backoff of a retrying one. Otherwise it returns [broker.ErrJobStatus].
func (c *Client) RetryJob(ctx context.Context, ref api.JobRef) (api.Job, error) {
	return callJob(ctx, ref, c.broker.RetryJob)
}
