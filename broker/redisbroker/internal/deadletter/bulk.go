package deadletter

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
	"parley/internal/system/sleep"
)

// Limits of one batch of a resubmit job, so that it blocks Redis for only 2 or 3 ms and is unlikely to be preempted on a busy machine.
const (
	partLetters = 25
	partBytes   = 1 << 20
)

// PlanResubmit plans a job that resubmits the current dead letters of path, excluding later arrivals. It stores nothing yet. It returns ErrQueueDisabled if
// the queue accepts no messages, or ErrUnknownEntity. Each transfer dead letter goes to the queue that rejected it, so those queues are checked later, one
// message at a time.
func (d *DeadLetters) PlanResubmit(ctx context.Context, path string) (broker.ResubmitJob, error) {
	queue, err := d.target(ctx, path)
	if err != nil {
		return broker.ResubmitJob{}, err
	}

	if !isTransfer(path) { // each transfer dead letter has its own target queue
		status, err := catalog.ReadStatus(ctx, d.conn.Redis(), d.conn.Keys().Prefix(queue)).Result()
		if err != nil {
			return broker.ResubmitJob{}, d.conn.Fault("look at queue "+queue, err)
		}
		if status != "" && !status.CanSend() {
			return broker.ResubmitJob{}, off(queue, string(status), "all dead letters stay where they are")
		}
		if _, err := d.destination(ctx, queue); err != nil {
			return broker.ResubmitJob{}, err
		}
	}
	plan, err := d.PlanPurge(ctx, deadPath(path))
	return broker.ResubmitJob{Name: strings.ToLower(rand.Text()[:8]), Path: path, Letters: plan.Messages, Last: plan.Last, Numbering: plan.Numbering, Client: d.conn.Actor(ctx)}, err
}

// part is a batch of dead letters that one script call resubmits.
type part struct {
	letters []*broker.Message // without their bodies
	bytes   int
}

// ResubmitMany runs job to its end: it resubmits the dead letters that o selects in sequence number order, as Resubmit does, and calls each with
// every outcome. Progress is stored atomically with each batch, so a killed job can be found with ResubmitJobs and resumed without resubmitting
// anything twice. On an error, job holds the progress so far. Errors: ErrQueueDisabled if the queue was turned off, ErrJobElsewhere, or ctx's error.
func (d *DeadLetters) ResubmitMany(ctx context.Context, job *broker.ResubmitJob, o model.ResubmitOptions, each func(seq int64, r model.Receipt, err error)) error {
	queue, err := d.target(ctx, job.Path)
	if err != nil || job.Last == 0 { // there were no dead letters
		return err
	}
	most := partLetters
	if o.Rate > 0 {
		most = max(1, min(most, int(o.Rate/4)))
	}
	var next part
	var stopped error
	move := func(last bool) bool {
		if stopped = d.move(ctx, queue, job, &next, last, each); stopped == nil && o.Rate > 0 && !last {
			sleep.For(ctx, time.Duration(float64(len(next.letters))/o.Rate*float64(time.Second)))
			stopped = ctx.Err()
		}
		next = part{}
		return stopped == nil
	}
	err = d.messages.WalkDead(ctx, job.Path, model.DeadLetterWalk{From: job.Reached + 1, Last: job.Last, Wanted: o.Wanted}, func(m *broker.Message) bool {
		if m.Dead != nil && m.Dead.Reason == model.ReasonEdited { // an edited message has replaced it
			return true
		}
		if len(next.letters) > 0 && (len(next.letters) == most || next.bytes+resubmitBytes(queue, m) > partBytes) && !move(false) {
			return false
		}
		next.letters, next.bytes = append(next.letters, m), next.bytes+resubmitBytes(queue, m)
		return true
	})
	if stopped != nil || err != nil {
		return cmp.Or(stopped, err)
	}
	move(true)
	return stopped
}

// move resubmits the batch p and records the progress in job.
func (d *DeadLetters) move(ctx context.Context, queue string, job *broker.ResubmitJob, p *part, last bool, each func(seq int64, r model.Receipt, err error)) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	from, to, flags := "", job.Reached, ""
	if !job.Began.IsZero() {
		from = strconv.FormatInt(job.Reached, 10)
	}
	if len(p.letters) > 0 {
		to = p.letters[len(p.letters)-1].SequenceNumber
	} else if from == "" {
		return nil // nothing was chosen, so there is no job
	}
	if last {
		flags = "e"
	}
	letters, stay, err := d.prepare(ctx, job.Path, p.letters)
	if err != nil {
		return err
	}
	if isTransfer(job.Path) {
		flags += "t" + d.conn.Direct()
	} else if err := d.catchUp(ctx, queue, to); err != nil {
		return err
	}
	args := []any{
		d.conn.Now(), flags, job.Name, d.conn.CallNumber(), from, to, job.Letters, record.ProvenNumber(job.Last, job.Numbering), record.Escape(job.Choice), record.Escape(job.Client),
	}
	for i, letter := range letters {
		if stay[i] != nil {
			letter = "-" + letter
		}
		args = append(args, letter)
	}
	v, err := d.conn.RepeatStrings(ctx, "bulk", d.conn.Keys().Prefix(queue)+"meta", args...)
	if err != nil {
		return err
	}
	switch v[0] {
	case "OFF":
		return off(queue, v[1], "the other dead letters stay where they are")
	case "ELSEWHERE":
		return broker.ErrJobElsewhere.With("another process goes on with the resubmit %s of %s, or has ended it", job.Name, job.Path)
	case record.Renumbered:
		return record.RenumberedError(job.Path)
	case "NOENT":
		return broker.ErrUnknownEntity.With("there is no queue %q any more", queue)
	}
	if job.Reached = to; job.Began.IsZero() {
		job.Began = time.UnixMilli(1) // mark it as begun; the exact time does not matter here
	}
	for i, answer := range v[1:] {
		m := p.letters[i]
		r, err := model.Receipt{}, stay[i]
		if err == nil {
			r, err = outcome(job.Path, m, strings.Split(answer, ":"))
		}
		if err == nil {
			job.Moved++
		} else {
			job.Refused++
		}
		each(m.SequenceNumber, r, err)
	}
	return nil
}

// ResubmitJobs returns the unfinished resubmit jobs of path, newest first. They are kept for a week.
func (d *DeadLetters) ResubmitJobs(ctx context.Context, path string) ([]broker.ResubmitJob, error) {
	if _, err := d.target(ctx, path); err != nil {
		return nil, err
	}
	prefix, _ := d.conn.Keys().DeadPrefix(path)
	all, err := d.conn.Redis().HGetAll(ctx, prefix+"jobs").Result()
	if err != nil {
		return nil, d.conn.Fault("look at the resubmits of "+path, err)
	}
	var jobs []broker.ResubmitJob
	for name, v := range all {
		if f := strings.Split(v, "|"); len(f) == 9 {
			jobs = append(jobs, broker.ResubmitJob{
				Name: name, Path: path, Reached: record.Int(f[0]), Last: record.Int(f[1]), Letters: record.Int(f[2]), Moved: record.Int(f[3]), Refused: record.Int(f[4]),
				Began: record.Time(f[5]), Latest: record.Time(f[6]), Client: record.Unescape(f[7]), Choice: record.Unescape(f[8]),
			})
		}
	}
	slices.SortFunc(jobs, func(a, b broker.ResubmitJob) int { return b.Latest.Compare(a.Latest) })
	return jobs, nil
}
