package jobs

import (
	"context"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
)

// FindJobs returns the current job of each id, without its input and result. One that Redis does not have is zero.
func (js *Jobs) FindJobs(ctx context.Context, queue string, ids []string) ([]broker.Job, error) {
	return js.find(ctx, queue, ids, false)
}

// FindStatuses is a cheaper FindJobs. A job has only its Status, unless it is retrying or has failed.
func (js *Jobs) FindStatuses(ctx context.Context, queue string, ids []string) ([]broker.Job, error) {
	return js.find(ctx, queue, ids, true)
}

func (js *Jobs) find(ctx context.Context, queue string, ids []string, isBrief bool) (jobs []broker.Job, err error) {
	meta, err := js.metaOf(ctx, queue)
	if err != nil {
		return nil, err
	}
	for len(jobs) < len(ids) {
		args := []any{js.conn.Now(), record.Flag(isBrief)}
		for _, id := range ids[len(jobs):min(len(jobs)+jobsPerCall, len(ids))] {
			args = append(args, record.Escape(id))
		}
		reply, err := js.conn.Repeat(ctx, "job_find", meta, args...)
		if err != nil {
			return nil, js.conn.Fault("read the jobs of "+queue, err)
		}
		for _, described := range reply.([]any) {
			jobs = append(jobs, decode(conn.ToStrings(described)))
		}
	}
	return jobs, nil
}
