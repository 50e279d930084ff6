package client

import (
	"context"

	"parley/api"
	"parley/broker"
	"parley/internal/workflow/journal"
)

// RerunJob starts a job that has ended again, with its id and its kept input, type, properties and priority. The new job runs the
// current code. It returns [broker.ErrJobStatus] if the id is in use, or if a step that opt.From would keep was undone.
func (c *Client) RerunJob(ctx context.Context, ref api.JobRef, opt api.RerunOptions) (api.Job, error) {
	if opt.Key != "" && ref.UID == "" {
		return api.Job{}, broker.ErrInvalid.With("a rerun with an idempotency key needs the job's uid, since its id will name the new job")
	}
	old, err := c.broker.Job(ctx, ref.Queue, ref.ID, ref.UID)
	rerun := broker.JobRerun{Key: opt.Key, From: opt.From}
	switch {
	case err != nil:
	case old.DeadLettered:
		err = broker.ErrJobStatus.With("job %q has a dead letter, so it can go on: retry it, or cancel it and then rerun it", old.ID)
	case !old.Status.Done():
		err = broker.ErrJobStatus.With("job %q is %s; wait for it or cancel it first", old.ID, old.Status)
	case opt.From != "" && old.Version+old.RerunFrom == "":
		err = broker.ErrInvalid.With("job %q has no steps; rerun it as a whole", old.ID)
	case opt.From != "":
		var history *journal.Journal
		if history, err = journal.Read(ctx, c.broker, ref.Queue, old.ID, old.UID); err == nil {
			rerun.Journal, err = history.RerunFrom(opt.From)
		}
	}
	if err != nil {
		return api.Job{}, err
	}
	return callJob(ctx, ref, func(ctx context.Context, queue, id, _ string) (broker.Job, error) {
		return c.broker.RerunJob(ctx, queue, id, old.UID, rerun)
	})
}
