package client

import (
	"context"

	"parley/api"
	"parley/broker"
	"parley/internal/workflow/journal"
)

// RerunJob starts a job that has ended again, with its id and its kept input, type, properties and priority. The new job runs the
// current code. It returns [broker.ErrJobStatus] if the id is in use, or if a step that opt.From would keep was undone.
// The RerunJob of package admin also warns of risks.
func (c *Client) RerunJob(ctx context.Context, ref api.JobRef, opt api.RerunOptions) (api.Job, error) {
	if err := journal.CheckRerunKey(ref, opt.Key); err != nil {
		return api.Job{}, err
	}
	old, err := c.broker.JobWithInput(ctx, ref.Queue, ref.ID, ref.UID)
	var history *journal.Journal
	if err == nil && opt.From != "" && journal.Exists(&old) {
		history, err = journal.Read(ctx, c.broker, ref.Queue, old.ID, old.UID)
	}
	if err != nil {
		return api.Job{}, err
	}
	rerun, err := journal.NewRerun(&old, history, opt)
	if err != nil {
		return api.Job{}, err
	}
	return callJob(ctx, ref, func(ctx context.Context, queue, id, _ string) (broker.Job, error) {
		return c.broker.RerunJob(ctx, queue, id, old.UID, rerun.Request)
	})
}
