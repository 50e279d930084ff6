package jobs

import (
	"context"
	"slices"
	"strconv"

	"parley/broker"
	"parley/broker/redisbroker/internal/layout"
	"parley/broker/redisbroker/internal/record"
)

// Forget deletes those of the jobs with these uids that are in Redis and have finished.
func (js *Jobs) Forget(ctx context.Context, queue string, uids []string) error {
	jobs, err := js.read(ctx, queue, false, uids...)
	for i := 0; err == nil && i < len(jobs); i++ {
		if job := &jobs[i]; job.Status.Done() && !job.DeadLettered {
			err = js.forget(ctx, queue, job)
		}
	}
	return err
}

func (js *Jobs) forget(ctx context.Context, queue string, job *broker.Job) error {
	entry, err := js.finishedEntry(ctx, queue, job.UID)
	if err != nil {
		return err
	}
	confirming, replicas := js.replicas.Confirming(ctx, queue)
	reply, err := js.conn.RepeatStrings(confirming, "job_forget", js.conn.Keys().Prefix(queue)+"meta", js.conn.Now(), job.UID, entry, record.Escape(js.conn.Actor(ctx)))
	switch {
	case err != nil:
		return err
	case reply[0] != "OK":
		return broker.ErrJobStatus.With("job %q has changed meanwhile; forget it again", job.ID)
	case !replicas.Met():
		return broker.ErrUnknownStored.With("job %q was forgotten, but a failover could bring it back: %v", job.ID, replicas.Missing(queue))
	}
	return nil
}

// finishedEntry returns a job's entry in jobs:finished, or "". It reads from the newest, so that new entries make it repeat some, and
// evictions make it skip none.
func (js *Jobs) finishedEntry(ctx context.Context, queue, uid string) (string, error) {
	const pageSize = 1000
	number := strconv.FormatInt(numberOf(uid), 10)
	for last := int64(-1); ; last -= pageSize {
		entries, err := js.conn.Redis().LRange(ctx, js.conn.Keys().Prefix(queue)+layout.KeyFinished, last-pageSize+1, last).Result()
		if i := slices.IndexFunc(entries, func(entry string) bool { return numberInEntry(entry) == number }); i >= 0 {
			return entries[i], nil
		}
		if len(entries) < pageSize {
			return "", js.conn.Fault("find a finished job of "+queue, err)
		}
	}
}
