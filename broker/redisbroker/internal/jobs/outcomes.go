package jobs

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/layout"
	"parley/broker/redisbroker/internal/record"
)

// LatestOutcomes returns the completed and the failed among the last limit jobs that have ended, the latest first. They have only Status,
// FinishedAt and the SequenceNumber of their start, by which ListJobs orders them.
func (js *Jobs) LatestOutcomes(ctx context.Context, queue string, limit int) ([]broker.Job, error) {
	entries, err := js.conn.Redis().LRange(ctx, js.conn.Keys().Prefix(queue)+layout.KeyFinished, int64(-limit), -1).Result()
	jobs := make([]broker.Job, 0, len(entries))
	for _, entry := range slices.Backward(entries) {
		ended, number := record.ParseFinished(entry)
		_, rest, _ := strings.Cut(entry, " "+number+" ")
		state, _, _ := strings.Cut(rest, " ")
		if status := broker.JobStatus(state); status == broker.JobCompleted || status == broker.JobFailed {
			jobs = append(jobs, broker.Job{Status: status, FinishedAt: ended, SequenceNumber: record.Int(number)})
		}
	}
	return jobs, js.conn.Fault("read the finished jobs of "+queue, err)
}

// WaitingJob returns the waiting workflow that has so many newer ones. It is zero if fewer wait.
func (js *Jobs) WaitingJob(ctx context.Context, queue string, newer int) (broker.Job, error) {
	found, err := js.conn.Redis().ZRange(ctx, js.conn.Keys().Prefix(queue)+layout.KeyIndex+layout.IndexWaiting, int64(newer), int64(newer)).Result()
	if err != nil || len(found) == 0 {
		return broker.Job{}, js.conn.Fault("read the waiting jobs of "+queue, err)
	}
	page, err := js.ListJobs(ctx, queue, broker.JobWaiting, strconv.FormatInt(record.Int(found[0])+1, 10), 1)
	if len(page.Jobs) == 0 {
		return broker.Job{}, err
	}
	return page.Jobs[0], err
}
