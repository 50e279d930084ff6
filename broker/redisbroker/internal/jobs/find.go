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

func (js *Jobs) find(ctx context.Context, queue string, ids []string, isBrief bool) ([]broker.Job, error) {
	if _, err := js.metaOf(ctx, queue); err != nil {
		return nil, err
	}
	return js.readMany(ctx, "job_find", queue, record.Flag(isBrief), record.EscapeAll(ids), jobsPerCall)
}

// readMany offers a script up to perCall of the ids or uids in names, until it has described the job of each.
func (js *Jobs) readMany(ctx context.Context, script, queue string, option any, names []string, perCall int) (jobs []broker.Job, err error) {
	for len(jobs) < len(names) {
		args := []any{js.conn.Now(), option}
		for _, name := range names[len(jobs):min(len(jobs)+perCall, len(names))] {
			args = append(args, name)
		}
		reply, err := js.conn.Repeat(ctx, script, js.conn.Keys().Prefix(queue)+"meta", args...)
		if err != nil {
			return nil, js.conn.Fault("read the jobs of "+queue, err)
		}
		for _, described := range reply.([]any) {
			jobs = append(jobs, decode(conn.ToStrings(described)))
		}
	}
	return jobs, nil
}
