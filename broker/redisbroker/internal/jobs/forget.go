package jobs

import (
	"context"
	"slices"
	"strconv"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/layout"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model/jobhistory"
)

// Forget deletes those of the jobs with these uids that are in Redis and have finished. Hosts repeat it, so a job that is gone costs no script.
func (js *Jobs) Forget(ctx context.Context, queue string, uids []string) error {
	stored, err := js.conn.PipeEach(ctx, uids, func(pipe redis.Pipeliner, uid string) catalog.JobCmd {
		return catalog.ReadJob(ctx, pipe, js.conn.Keys().Prefix(queue), strconv.FormatInt(numberOf(uid), 10), layout.FieldUID)
	})
	if err != nil {
		return js.conn.Fault("read the jobs of "+queue, err)
	}
	for i, uid := range uids {
		if stored[i].Fields()[layout.FieldUID] != uid {
			continue
		}
		jobs, err := js.read(ctx, queue, noInput, uid)
		if err == nil && jobs[0].Status.Done() && !jobs[0].DeadLettered {
			err = js.forget(ctx, queue, &jobs[0])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// ForgetRestored deletes those of jobs that were forgotten and that a receipt has restored, perhaps under another number, which Forget would miss.
func (js *Jobs) ForgetRestored(ctx context.Context, store jobhistory.Store, queue string, jobs []*Archived) error {
	if !slices.ContainsFunc(jobs, (*Archived).mayBeRestored) {
		return nil
	}
	forgotten, err := store.Forgotten(ctx, queue)
	if err != nil {
		return err
	}
	var uids []string
	for _, a := range jobs {
		if slices.ContainsFunc(forgotten, func(uid string) bool { return randomOf(uid) == randomOf(a.Job.UID) }) {
			uids = append(uids, a.Job.UID)
		}
	}
	return js.Forget(ctx, queue, uids)
}

func (js *Jobs) forget(ctx context.Context, queue string, job *broker.Job) error {
	entry, latest, err := js.finishedEntry(ctx, queue, job.UID)
	if err != nil {
		return err
	}
	confirming, replicas := js.replicas.Accepting(ctx, queue)
	reply, err := js.conn.RepeatStrings(confirming, "job_forget", js.conn.Keys().Prefix(queue)+"meta", js.conn.Now(), job.UID, entry, record.Escape(js.conn.Actor(ctx)), latest)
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

// finishedEntry returns a job's entry in jobs:finished, or "", and the highest index that it can have. It reads from the newest, so that new
// entries make it repeat some, and evictions make it skip none.
func (js *Jobs) finishedEntry(ctx context.Context, queue, uid string) (entry string, latest int64, err error) {
	const pageSize = 500
	key, wanted := js.conn.Keys().Prefix(queue)+layout.KeyFinished, strconv.FormatInt(numberOf(uid), 10)
	for last := int64(-1); ; last -= pageSize {
		pipe := js.conn.Redis().Pipeline()
		page, count := pipe.LRange(ctx, key, last-pageSize+1, last), pipe.LLen(ctx, key)
		_, err := pipe.Exec(ctx)
		entries := page.Val()
		for i, entry := range entries {
			if _, number := record.ParseFinished(entry); number == wanted {
				return entry, count.Val() + last - int64(len(entries)-1-i), nil
			}
		}
		if len(entries) < pageSize {
			return "", 0, js.conn.Fault("find a finished job of "+queue, err)
		}
	}
}
