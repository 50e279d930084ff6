package brokertest

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// evictionSlack is how long a job may outlive its retention.
const evictionSlack = time.Second

// keptForWaiters is how long a finished job is kept beyond max_finished and max_size.
const keptForWaiters = 2 * time.Second

// compare checks every job, the counts and the audit against the model.
func (r *jobRun) compare() {
	got := r.env.queue(jobQueue).Counts // read first, because the read also runs due maintenance
	page, err := r.ListJobs(r.ctx, jobQueue, "", "", model.MaxJobPage)
	r.base.must(err)
	shown := r.match(page.Jobs)
	for _, job := range r.m.jobs {
		// Once its holder is gone, maintenance ends a cancelled job within a second. advance checks that bound.
		if got, kept := shown[job]; job.cancelling && job.holder == nil && !job.inDoubt && (!kept || got.Status == broker.JobCancelled) {
			r.m.end(job, broker.JobCancelled)
			r.m.seen["cancelled by maintenance"]++
		}
	}
	for _, job := range r.m.jobs {
		if job.status == broker.JobScheduled && job.after == nil && !job.due.After(r.m.now) && shown[job].Status == broker.JobQueued {
			job.status = broker.JobQueued // it became due in this step
		}
		if job.cancelling && job.inDoubt && job.holder == nil && shown[job].Status == broker.JobQueued {
			r.m.requeue(job)
		}
	}
	r.compareEvictions(shown)
	counts := map[broker.JobStatus]int64{}
	for _, job := range r.m.jobs {
		counts[job.status]++
		r.compareJob(job, shown[job])
	}
	for _, status := range model.JobStatuses() {
		r.equal("count of "+string(status), page.Counts[status], counts[status])
	}
	status := oneOf(r, model.JobStatuses()...)
	r.equal("jobs listed as "+string(status), len(r.list(status, 3)), counts[status])
	r.compareCurrent(oneOf(r, jobIDs...))
	r.equal("scheduled messages and dead letters", []int64{got.Scheduled, got.DeadLetter}, []int{int(counts[broker.JobScheduled]), len(r.m.withStatus(broker.JobFailed))})
	r.equal("transfer dead letters", got.TransferDeadLetter, r.m.rejected)
	r.equal("sends of committed attempts", r.env.queue(effectQueue).Counts.Total, r.m.effects)
	report, err := r.h.Broker.Audit(r.ctx, jobQueue)
	r.equal("audit", []any{report.Differences, err}, "[[] <nil>]")
	if len(r.m.where(func(j *modelJob) bool { return j.postponed && j.endedIn == 0 })) == 0 {
		r.env.snapshot(jobQueue) // its invariants would mistake the record of a postponement for a leak
	}
}

// match pairs the listed jobs with the model's, and gives new ones their uids.
func (r *jobRun) match(listed []broker.Job) map[*modelJob]broker.Job {
	shown := map[*modelJob]broker.Job{}
	for _, got := range slices.Backward(listed) {
		i := slices.IndexFunc(r.m.jobs, func(j *modelJob) bool { return j.uid == got.UID || j.uid == "" })
		if i < 0 {
			r.t.Fatalf("the model has no job %+v", got)
		}
		job := r.m.jobs[i]
		job.uid, job.number, shown[job] = got.UID, got.SequenceNumber, got
	}
	return shown
}

// compareEvictions removes evicted jobs from the model. Jobs that ended in the same step may be evicted in any order.
func (r *jobRun) compareEvictions(shown map[*modelJob]broker.Job) {
	bounds := r.m.settings.Jobs
	kept := r.m.where(func(j *modelJob) bool { return j.endedIn > 0 && shown[j].UID != "" })
	if len(kept) > bounds.MaxFinished && slices.ContainsFunc(kept, func(j *modelJob) bool { return r.m.now.Sub(j.finished) >= keptForWaiters }) {
		r.t.Fatalf("%d finished jobs are kept", len(kept))
	}
	r.m.jobs = slices.DeleteFunc(r.m.jobs, func(job *modelJob) bool {
		_, there := shown[job]
		age := r.m.now.Sub(job.finished)
		switch {
		case there && job.endedIn > 0 && age >= bounds.Retention+evictionSlack:
			r.t.Fatalf("job %s is kept %v after its end", job.uid, age)
		case there:
		case job.endedIn > 0 && age >= bounds.Retention:
			r.m.seen["evicted by age"]++
		case job.endedIn > 0 && age >= keptForWaiters && len(kept) >= bounds.MaxFinished && !slices.ContainsFunc(kept, func(j *modelJob) bool { return j.endedIn < job.endedIn }):
			r.m.seen["evicted by count"]++
		default:
			r.t.Fatalf("job %s (%s, %s) is gone", job.id, job.uid, job.status)
		}
		return !there
	})
}

func (r *jobRun) compareJob(job *modelJob, got broker.Job) {
	after := ""
	if job.after != nil {
		after = job.after.uid
	}
	r.equal("id, status, dead letter, cancelling, attempts, progress and predecessor of job "+job.uid,
		[]any{got.ID, got.Status, got.DeadLettered, got.Cancelling, got.Attempt, string(got.Progress), got.After},
		[]any{job.id, job.status, job.deadLetter, job.cancelling, job.attempts, job.progress, after})
	if job.status == broker.JobScheduled || job.status == broker.JobRetrying {
		r.equal("due time of job "+job.uid, got.DueAt.UnixMilli(), job.due.UnixMilli())
	}
	if job.endedIn == r.m.step {
		r.equal("result of job "+job.uid, string(r.must(r.Job(r.ctx, jobQueue, job.id, job.uid)).Result), job.result)
	}
	if len(got.Attempts) < job.history && !job.resubmitted {
		r.t.Fatalf("job %s had %d failed attempts, and now shows %d", job.uid, job.history, len(got.Attempts))
	}
	job.history = len(got.Attempts)
	if job.committed && job.status == broker.JobCancelled {
		r.t.Fatalf("job %s is cancelled, and committed in the database", job.uid)
	}
}

// compareCurrent checks that an id alone names its oldest unfinished job, or else the one that ended last.
func (r *jobRun) compareCurrent(id string) {
	got, err := r.Job(r.ctx, jobQueue, id, "")
	all := r.m.where(func(j *modelJob) bool { return j.id == id })
	if holding := r.m.unfinished(id); len(holding) > 0 {
		r.equal("the job of id "+id, []any{got.UID, err}, []any{holding[0].uid, nil})
		return
	}
	if len(all) == 0 {
		r.wantErr("id "+id, err, broker.ErrUnknownJob)
		return
	}
	last := slices.MaxFunc(all, func(a, b *modelJob) int { return a.endedIn - b.endedIn }).endedIn
	if !slices.ContainsFunc(all, func(j *modelJob) bool { return j.uid == got.UID && j.endedIn == last }) {
		r.t.Fatal(errors.Join(fmt.Errorf("id %s names job %q, which is not the last that ended", id, got.UID), err))
	}
}
