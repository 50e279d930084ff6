package jobs

import (
	"cmp"
	"context"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// mailPerRead bounds what one commit moves from the mail to the journal.
const mailPerRead = 500

// ReadJournal implements journal.Store.
func (js *Jobs) ReadJournal(ctx context.Context, queue, uid string, first int, mail bool) (part model.JournalPart, err error) {
	meta, err := js.metaOf(ctx, queue)
	if err != nil {
		return part, err
	}
	mostMail := 0
	if mail {
		mostMail = mailPerRead
	}
	reply, err := js.conn.RepeatStrings(ctx, "job_journal", meta, js.conn.Now(), uid, first, mostMail)
	if err != nil || len(reply) == 0 {
		return part, cmp.Or[error](err, broker.ErrUnknownJob.With("queue %q has no workflow with the uid %q", queue, uid))
	}
	part.JournalHead = *record.DecodeJournalHead(reply[0])
	part.LastError, part.Attempts = record.ParseErrors(reply[1])
	part.LastReason, part.LastText = record.SplitError(part.LastError)
	part.LastCause = record.CauseIn(reply[1])
	items, pages := reply[4:], record.Int(reply[3])
	for _, page := range items[:pages] {
		part.Read = append(part.Read, []byte(page))
	}
	for _, item := range items[pages:] {
		part.Mail = append(part.Mail, decodeMail(item))
	}
	part.MoreMail = int64(len(part.Mail)) < record.Int(reply[2])
	return part, nil
}

// decodeMail reads what add_mail of job/workflow.lua writes.
func decodeMail(item string) model.JobMail {
	var f [5]string
	copy(f[:], strings.SplitN(item, "|", len(f)))
	mail := model.JobMail{Kind: f[0], ID: record.Unescape(f[1]), At: record.Time(f[2]), Name: record.Unescape(f[3]), Data: []byte(f[4])}
	mail.Kind, mail.Traceparent, _ = strings.Cut(mail.Kind, ",")
	if mail.Kind == string(broker.JobCompleted) {
		mail.IsText, mail.Name = mail.Name == "text", ""
	}
	if mail.Kind == string(broker.JobFailed) {
		var why [3]string
		copy(why[:], strings.SplitN(f[4], "|", len(why)))
		mail.Data = []byte(whyFailed(record.Unescape(why[0]), record.Unescape(why[1]), record.Unescape(why[2])))
		mail.Cause, mail.Name = cmp.Or(mail.Name, model.CauseOfReason(record.Unescape(why[0]), string(mail.Data))), ""
	}
	return mail
}

// SignalJob implements model.Workflows. It finds the uid first, so that a repeated call cannot reach a later job with the same id.
func (js *Jobs) SignalJob(ctx context.Context, queue, id, uid string, signal broker.JobSignal) (broker.Job, error) {
	signal.Key = cmp.Or(signal.Key, record.NewUID())
	e, err := js.dir.QueueEntry(ctx, queue)
	if err == nil {
		err = model.CheckSignal(signal, e.Settings.MaxMessageSize)
	}
	if err != nil {
		return broker.Job{}, err
	}
	job, err := js.Job(ctx, queue, id, uid)
	if err != nil {
		return job, err
	}
	key := record.SignalKey(&signal)
	carrier := broker.Outgoing{Properties: record.SignalProperties(signal.Traceparent)}
	rest := record.WithUID(record.WithSignal(record.RestOf(&carrier, job.ID), signal.Name), key)
	confirming, replicas := js.replicas.Accepting(ctx, queue)
	reply, err := js.conn.RepeatStrings(confirming, "job_signal", js.conn.Keys().Prefix(queue)+"meta", js.conn.Now(), job.UID, key, rest, signal.Body)
	if err != nil || len(reply) == 0 {
		return job, cmp.Or(err, unknown(queue, id))
	}
	switch job = decode(reply[1:]); {
	case reply[0] == "ENDED":
		return job, broker.ErrJobStatus.With("job %q has ended as %s, so it takes no signal", id, job.Status)
	case reply[0] == "TOO_MANY":
		return job, broker.ErrJobDataSize.With("job %q has %d signals that it has not awaited; check their names, or send again later", id, model.MaxUnreadSignals)
	case reply[0] == "TOO_LARGE":
		return job, broker.ErrJobDataSize.With("the journal of job %q has no room for the signal; a long workflow must call restart", id)
	case reply[0] == "FULL":
		return job, broker.ErrQuota.With("queue %q has reached its max_size, and job %q does not await this signal yet; send it again later", queue, id)
	case !replicas.Met():
		return job, broker.ErrUnknownStored.With("signal job %q again with the same key: %v", id, replicas.Missing(queue))
	}
	return job, nil
}

// PinJob moves a workflow to a held version, if it is idle and still at position. Otherwise it reports false, and the job's next delivery tries the
// current version. It returns ErrJobStatus if the job has ended.
func (js *Jobs) PinJob(ctx context.Context, queue, uid, position, digest string) (bool, error) {
	meta, err := js.metaOf(ctx, queue)
	if err != nil {
		return false, err
	}
	answer, err := js.conn.Repeat(ctx, "job_pin", meta, js.conn.Now(), uid, position, digest)
	switch {
	case err != nil:
		return false, js.conn.Fault("upgrade a job of "+queue, err)
	case answer == "ENDED":
		return false, broker.ErrJobStatus.With("the job with the uid %q has ended", uid)
	}
	return answer == "MOVED", nil
}

// DropJobCalls asks the host of a workflow to move it to the deployed version without calls that never completed. Package admin plans the request.
func (js *Jobs) DropJobCalls(ctx context.Context, queue, uid, request string) error {
	meta, err := js.metaOf(ctx, queue)
	if err != nil {
		return err
	}
	answer, err := js.conn.Repeat(ctx, "job_drop", meta, js.conn.Now(), uid, request)
	if answer == "ENDED" {
		return broker.ErrJobStatus.With("the job with the uid %q has ended", uid)
	}
	return js.conn.Fault("recover a job of "+queue, err)
}
