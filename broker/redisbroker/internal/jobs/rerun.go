package jobs

import (
	"bytes"
	"cmp"
	"context"
	"regexp"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/layout"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// How much of each input read returns. A greater value is a number of bytes.
const (
	noInput    = 0
	wholeInput = 1
)

// read returns a job for each uid, which is zero if it is gone.
func (js *Jobs) read(ctx context.Context, queue string, input int, uids ...string) ([]broker.Job, error) {
	return js.readMany(ctx, "job_read", queue, input, uids, len(uids))
}

// JobWithInput is Job with the body of its input.
func (js *Jobs) JobWithInput(ctx context.Context, queue, id, uid string) (broker.Job, error) {
	job, err := js.Job(ctx, queue, id, uid)
	if err != nil {
		return job, err
	}
	again, err := js.read(ctx, queue, wholeInput, job.UID)
	if err == nil {
		job.Input = again[0].Input
	}
	return job, err
}

// RerunJob starts the finished job with that uid again from its kept input, and returns the new job.
func (js *Jobs) RerunJob(ctx context.Context, queue, id, uid string, rerun model.JobRerun) (broker.Job, error) {
	return js.rerun(ctx, queue, id, uid, rerun, nil)
}

// RerunArchived is RerunJob for a job of the history.
func (js *Jobs) RerunArchived(ctx context.Context, queue string, old *Archived, rerun model.JobRerun) (broker.Job, error) {
	if old.Job.Input == nil || old.Job.Input.Body == nil && rerun.Input == nil {
		return broker.Job{}, rerunError(queue, old.Job.ID, []string{"NO_INPUT"})
	}
	return js.rerun(ctx, queue, old.Job.ID, old.Job.UID, rerun, old)
}

// IsLastRerun reports whether the job's last rerun was started with this key.
func (a *Archived) IsLastRerun(key string) bool {
	return key != "" && a.Job.RerunAs != "" && strings.HasPrefix(broker.DeriveUID(key, a.Job.UID), randomOf(a.Job.RerunAs))
}

var compressionMark = regexp.MustCompile(`parley\.size,zstd=\d+`)

// rerun reads the job from Redis unless archived is given.
func (js *Jobs) rerun(ctx context.Context, queue, id, uid string, rerun model.JobRerun, archived *Archived) (broker.Job, error) {
	meta, err := js.metaOf(ctx, queue)
	if err != nil {
		return broker.Job{}, err
	}
	args := []any{js.conn.Now(), uid, broker.DeriveUID(cmp.Or(rerun.Key, record.NewUID()), uid), record.Escape(js.conn.Actor(ctx))}
	if rerun.Journal != nil {
		args = append(args, rerun.From, record.Flow(rerun.Journal), rerun.Journal.Page)
	} else if rerun.Input != nil || archived != nil {
		args = append(args, "", "", "")
	}
	if rerun.Input != nil {
		if err := js.checkInput(ctx, queue, id, uid, *rerun.Input, archived); err != nil {
			return broker.Job{}, err
		}
		body := js.dir.Now().StoredBody(queue, *rerun.Input)
		args = append(args, body.Bytes, strings.TrimSuffix(body.Mark(""), "&"))
	} else if archived != nil {
		args = append(args, archived.fields[layout.FieldInput], compressionMark.FindString(archived.fields[layout.FieldHeader]))
	}
	if archived != nil {
		args = append(args, archived.fields[layout.FieldID], archived.fields[layout.FieldHeader], archived.fields[layout.FieldOwner])
	}
	confirming, replicas := js.replicas.Accepting(ctx, queue)
	reply, err := js.conn.RepeatStrings(confirming, "job_rerun", meta, args...)
	if err == nil {
		err = rerunError(queue, id, reply)
	}
	if err == nil && !replicas.Met() {
		err = broker.ErrUnknownStored.With("job %q was rerun, but a failover could lose that: %v", id, replicas.Missing(queue))
	}
	if err != nil {
		return broker.Job{}, err
	}
	if rerun.Key == "" || rerun.Input == nil {
		return js.Job(ctx, queue, id, reply[1])
	}
	job, err := js.JobWithInput(ctx, queue, id, reply[1])
	if isKept := job.Input != nil && job.Input.Body != nil; isKept && !bytes.Equal(job.Input.Body, *rerun.Input) {
		return broker.Job{}, broker.ErrIdempotencyKeyReused.With("job %q was already rerun with this key and another input, as uid %s", id, job.UID)
	}
	return job, err
}

// checkInput applies the queue's size limit and validation to a corrected input, as a send would.
func (js *Jobs) checkInput(ctx context.Context, queue, id, uid string, input []byte, archived *Archived) error {
	e, err := js.dir.QueueEntry(ctx, queue)
	if err != nil {
		return err
	}
	var old broker.Job
	if archived != nil {
		old.Input = new(*archived.Job.Input)
	} else if old, err = js.JobWithInput(ctx, queue, id, uid); err != nil {
		return err
	}
	if old.Input == nil {
		return rerunError(queue, id, []string{"NO_INPUT"})
	}
	if old.Input.Body = input; old.Input.Size() > e.Settings.MaxMessageSize {
		return broker.ErrMessageSize.With("the input and properties have %d bytes, and queue %q takes %d; shorten it, or raise max_message_size",
			old.Input.Size(), queue, e.Settings.MaxMessageSize)
	}
	return js.dir.ValidatePlain(ctx, &e.Settings, &broker.Outgoing{Type: old.Input.Type, Body: input})
}

func rerunError(queue, id string, reply []string) error {
	switch reply[0] {
	case "OK":
		return nil
	case "UNFINISHED":
		return broker.ErrJobStatus.With("job %q has not ended; wait for it or cancel it first", id)
	case "LATER":
		return broker.ErrJobStatus.With("job %q has been started again since, with the uid %s; rerun that one when it has ended", id, reply[1])
	case "NO_INPUT":
		return broker.ErrInvalid.With("no input was kept for job %q: jobs.keep_input is off, it was dropped to stay within jobs.max_finished_bytes or another size limit, "+
			"or an older release ran it; start it again with its body", id)
	case "OFF":
		return broker.ErrQueueDisabled.With("no job can start on %q, which is %s", queue, reply[1]).WithHint(": parley queue enable turns it on")
	case "FULL":
		return broker.ErrQuota.With("queue %s; wait for it to drain, or raise its max_size", record.Unescape(reply[1]))
	}
	return unknown(queue, id)
}
