package jobs

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/deadletter"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/wake"
	"parley/internal/model"
)

// Jobs implements model.Jobs.
type Jobs struct {
	conn        *conn.Client
	dir         *catalog.Directory
	hub         *wake.Hub
	replicas    *catalog.Replicas
	deadletters *deadletter.DeadLetters
	poller      *poller
	reader      *reader
}

// New returns the Jobs for the queues in the catalog dir.
func New(conn *conn.Client, dir *catalog.Directory, hub *wake.Hub, replicas *catalog.Replicas, deadletters *deadletter.DeadLetters) *Jobs {
	return &Jobs{
		conn: conn, dir: dir, hub: hub, replicas: replicas, deadletters: deadletters,
		poller: &poller{conn: conn, queues: map[string]map[*watch]bool{}},
		reader: &reader{conn: conn, waiting: map[string][]*read{}},
	}
}

// metaOf returns the key that the scripts of a job queue take.
func (js *Jobs) metaOf(ctx context.Context, queue string) (string, error) {
	e, err := js.dir.QueueEntry(ctx, queue)
	if err == nil && !e.Settings.Jobs.On() { // jobs may have been enabled since the catalog was loaded
		if err = js.dir.Load(ctx); err == nil {
			e, err = js.dir.QueueEntry(ctx, queue)
		}
	}
	if err == nil && !e.Settings.Jobs.On() {
		err = broker.ErrNotJobQueue.With("queue %q has no jobs; give it the setting jobs: {}", queue)
	}
	return js.conn.Keys().Prefix(queue) + "meta", err
}

// Job implements model.Jobs.
func (js *Jobs) Job(ctx context.Context, queue, id, uid string) (broker.Job, error) {
	return js.show(ctx, queue, id, uid, "", 0)
}

// StartedJob implements model.Jobs.
func (js *Jobs) StartedJob(ctx context.Context, queue string, sent model.Receipt) (broker.Job, error) {
	return js.show(ctx, queue, sent.MessageID, "", strconv.FormatInt(sent.SequenceNumber, 10), 0)
}

func (js *Jobs) show(ctx context.Context, queue, id, uid, sent string, watchMS int64) (broker.Job, error) {
	meta, err := js.metaOf(ctx, queue)
	if err = cmp.Or(err, model.CheckID("job id", id, model.MaxIDChars)); err != nil {
		return broker.Job{}, err
	}
	reply, err := js.reader.read(ctx, meta, record.Escape(id), uid, sent, watchMS)
	if err == nil && len(reply) == 0 {
		err = unknown(queue, id)
	}
	return decode(reply), err
}

func unknown(queue, id string) error {
	return broker.ErrUnknownJob.With("queue %q has no job %q: it has not arrived, or has finished and was evicted "+
		"(jobs.retention, jobs.max_finished, jobs.max_finished_bytes, max_size, or a nearly full Redis), or Redis lost it in a failover; "+
		"if it had committed in a database, ask again when the hosts have restored it", queue, id)
}

func errCursor(cursor string) error {
	return broker.ErrInvalid.With("the cursor %.60q is not one that a list of jobs returned", cursor)
}

func checkPage(status broker.JobStatus, limit int) error {
	switch {
	case status != "" && !slices.Contains(model.JobStatuses(), status):
		return broker.ErrInvalid.With("unknown job status %.60q; use one of %v", status, model.JobStatuses())
	case limit < 1 || limit > model.MaxJobPage:
		return broker.ErrInvalid.With("a page has 1 to %d jobs, not %d", model.MaxJobPage, limit)
	}
	return nil
}

// ListJobs implements model.Jobs.
func (js *Jobs) ListJobs(ctx context.Context, queue string, status broker.JobStatus, cursor string, limit int) (page model.JobPage, err error) {
	below, err := strconv.ParseUint(cmp.Or(cursor, "0"), 10, 53)
	if err != nil {
		return page, errCursor(cursor)
	}
	if err := checkPage(status, limit); err != nil {
		return page, err
	}
	meta, err := js.metaOf(ctx, queue)
	if err != nil {
		return page, err
	}
	// One script call examines a bounded number of jobs, and few of them may have the status.
	for next := strconv.FormatUint(below, 10); ; next = page.Next {
		v, err := js.conn.Repeat(ctx, "job_list", meta, js.conn.Now(), string(status), next, limit-len(page.Jobs))
		if err != nil {
			return page, js.conn.Fault("list the jobs of "+queue, err)
		}
		if addToPage(&page, v); page.Next == "" || len(page.Jobs) == limit {
			return page, nil
		}
	}
}

// CancelJob implements model.Jobs. It finds the uid first, so that a repeated call cannot hit a later job with the same id.
func (js *Jobs) CancelJob(ctx context.Context, queue, id, uid string, force bool) (broker.Job, error) {
	job, err := js.Job(ctx, queue, id, uid)
	if err != nil {
		return job, err
	}
	confirming, replicas := js.replicas.Accepting(ctx, queue)
	reply, err := js.conn.RepeatStrings(confirming, "job_cancel", js.conn.Keys().Prefix(queue)+"meta", js.conn.Now(), job.UID, record.Escape(js.conn.Actor(ctx)), record.Flag(force))
	switch job = decode(reply); {
	case err != nil:
		return job, err
	case len(reply) == 0:
		return job, unknown(queue, id)
	case job.Status != broker.JobCancelled && !job.Cancelling:
		return job, broker.ErrJobStatus.With("job %q has already %s, so there is nothing to cancel", id, job.Status)
	case !replicas.Met():
		return job, broker.ErrUnknownStored.With("cancel job %q again: %v", id, replicas.Missing(queue))
	}
	return job, nil
}

// RetryJob implements model.Jobs.
func (js *Jobs) RetryJob(ctx context.Context, queue, id, uid string) (broker.Job, error) {
	job, err := js.Job(ctx, queue, id, uid)
	switch {
	case err != nil:
	case job.Cancelling && job.Version == "": // a workflow's undo step can fail too
		err = broker.ErrJobStatus.With("job %q is being cancelled; start it again when it has ended", id)
	case job.DeadLettered:
		err = js.resubmit(ctx, queue, &job)
	case job.Status == broker.JobRetrying:
		_, err = js.conn.RepeatStrings(ctx, "end_backoffs", js.conn.Keys().Prefix(queue)+"meta", js.conn.Now(), record.SessionGroup(id), job.DueAt.UnixMilli())
	case job.Status.Done():
		err = broker.ErrJobStatus.With("job %q has ended as %s and its message is gone; rerun it, or start it again with the same id", id, job.Status)
	default:
		err = broker.ErrJobStatus.With("job %q is %s; only a failed or retrying job can be retried", id, job.Status)
	}
	if err != nil {
		return job, err
	}
	return js.Job(ctx, queue, id, job.UID)
}

func (js *Jobs) resubmit(ctx context.Context, queue string, job *broker.Job) error {
	_, err := js.deadletters.Resubmit(ctx, queue, job.SequenceNumber)
	switch {
	case errors.Is(err, broker.ErrResubmitted): // by somebody else, or by this call before its reply was lost
		return nil
	case errors.Is(err, broker.ErrUnknownMessage):
		return broker.ErrJobStatus.With("job %q has just been cancelled or lost its dead letter; start it again with the same id", job.ID)
	}
	return err
}

// reportsPerCall bounds one script call.
const reportsPerCall = 256

// ReportJobs implements model.Jobs.
func (js *Jobs) ReportJobs(ctx context.Context, queue string, reports []model.JobReport) ([]error, error) {
	meta, err := js.metaOf(ctx, queue)
	for i := range reports {
		err = cmp.Or(err, model.CheckJobProgress(reports[i].Progress))
	}
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(reports, func(r model.JobReport) bool { return r.Output != nil }) {
		if len(reports) > 1 || reports[0].Progress != nil {
			return nil, broker.ErrInvalid.With("report a job's output in a call of its own")
		}
		answer, err := js.appendOutput(ctx, meta, reports[0])
		return []error{answer}, err
	}
	answers := make([]error, 0, len(reports))
	for some := range slices.Chunk(reports, reportsPerCall) {
		args := []any{js.conn.Now()}
		for _, r := range some {
			progress := ""
			if r.Progress != nil {
				progress = "=" + string(r.Progress)
			}
			args = append(args, cmp.Or(r.Reader, record.TokenReader(r.Token)), record.Escape(r.ID), progress)
		}
		reply, err := js.conn.RepeatStrings(ctx, "job_report", meta, args...)
		if err != nil {
			return nil, err
		}
		for _, word := range reply {
			answers = append(answers, reportAnswers[word])
		}
	}
	return answers, nil
}

var reportAnswers = map[string]error{"OK": nil, "CANCELLED": broker.ErrJobCancelled, "LOST": broker.ErrLockLost}
