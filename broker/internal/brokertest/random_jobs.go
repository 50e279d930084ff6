package brokertest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

const (
	effectQueue = "effects" // gets one message from each committed attempt at a job
	jobRunSteps = 100

	stepsPerJobRun = 300 // each run counts as this many of PARLEY_RANDOM_STEPS, since each step here reads the whole queue
)

// jobIDs are few, so that they repeat. One needs escaping.
var jobIDs = []string{"a", "b", "c", "d", "e", "f|,& %"}

// jobsMustHappen lists the situations that a randomised test of randomSteps steps must cover.
var jobsMustHappen = []string{
	"duplicate", "debounce", "follower", "scheduled to cancelled", "queued to cancelled", "running to cancelled", "retrying to cancelled",
	"failed to cancelled", "failed to failed", "running to completed", "lock reclaimed", "late commit", "cancel in doubt", "cancelled by maintenance",
	"evicted by age", "evicted by count",
}

// jobRun is one seeded run of random steps on a job queue.
type jobRun struct {
	jobs
	m     *jobModel
	rng   *rand.Rand
	inbox bool // the hosts commit in a database first
	hosts []*worker
	stale []*jobHolder // attempts whose locks have ended
	story []string
}

// huntJobs compares job queues with their model, in runs with the seeds from 1 on.
func huntJobs(t *testing.T, open New, steps int) {
	seen, runs := map[string]int{}, 0
	for seed := range uint64(max(steps/stepsPerJobRun, 3)) {
		t.Run(fmt.Sprint("seed ", seed+1), func(t *testing.T) {
			runs++
			newJobRun(newEnv(t, open), seed+1, seen).play()
		})
	}
	for _, what := range jobsMustHappen {
		if runs*stepsPerJobRun >= randomSteps && seen[what] == 0 {
			t.Errorf("it never happened: %s", what)
		}
	}
}

func newJobRun(e *env, seed uint64, seen map[string]int) *jobRun {
	r := &jobRun{rng: rand.New(rand.NewPCG(seed, 0)), m: &jobModel{seen: seen}, inbox: seed%3 == 2}
	r.jobs = e.jobs(func(q *broker.QueueSettings) {
		pause := oneOf(r, 0, 3*time.Second, 3*time.Second)
		q.Retry, q.MaxDelivery = broker.Retry{Initial: pause, Max: pause, Multiplier: 1}, oneOf(r, 1, 2, 3)
		q.Jobs = broker.JobSettings{Retention: oneOf(r, 5*time.Second, time.Minute), MaxFinished: oneOf(r, 3, 100), MaxWait: oneOf(r, 3*time.Second, time.Hour)}
		q.Compression, q.LockDuration = oneOf(r, "", model.CompressionZstd), 5500*time.Millisecond
		q.RateLimit = oneOf(r, broker.RateLimit{}, broker.RateLimit{}, broker.RateLimit{Rate: perSecond(1), Burst: 2})
		q.Fairness = oneOf(r, broker.Fairness{}, broker.Fairness{}, broker.Fairness{Key: tenantKey}, broker.Fairness{Key: tenantKey, MaxConcurrency: 1})
		r.m.settings = *q
		r.note("inbox %v, %+v, %+v, %d deliveries, %+v, %+v, compression %q", r.inbox, q.Jobs, q.Retry, q.MaxDelivery, q.RateLimit, q.Fairness, q.Compression)
	})
	subscription := newsSubscriptions()[0]
	subscription.ForwardTo = jobQueue
	e.apply(broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue(effectQueue, false), broker.DefaultTopic(newsTopic), subscription}})
	e.alter(sinkQueue, func(q *broker.QueueSettings) { q.ForwardTo = jobQueue })
	r.m.now = e.queue(jobQueue).At
	r.hosts = []*worker{r.openHost(3, longLease), r.openHost(1, longLease)}
	return r
}

func oneOf[V any](r *jobRun, all ...V) V { return all[r.rng.IntN(len(all))] }

func (r *jobRun) note(format string, args ...any) {
	r.story = append(r.story, fmt.Sprintf(format, args...))
}

func (r *jobRun) play() {
	defer func() {
		if r.t.Failed() {
			r.t.Logf("after:\n%s", strings.Join(r.story, "\n"))
		}
	}()
	steps := []func(){
		r.startJob, r.startJob, r.startJob, r.startJob, r.startIndirectly, r.take, r.take, r.take, r.take, r.settleHeld, r.settleHeld, r.settleHeld,
		r.report, r.commitLate, r.cancelJob, r.cancelJob, r.retryJob, r.operate, r.consumeDeadLetter, r.passTime, r.passTime,
	}
	for range jobRunSteps {
		r.do(oneOf(r, steps...))
	}
	r.finish()
}

func (r *jobRun) do(step func()) {
	r.m.step++
	told := len(r.story)
	if step(); len(r.story) > told {
		r.compare()
	}
}

// finish lets everything succeed. Every job must end, and be gone after the retention.
func (r *jobRun) finish() {
	for round := 0; slices.ContainsFunc(r.m.jobs, func(j *modelJob) bool { return j.endedIn == 0 }); round++ {
		if round == 50 {
			r.t.Fatal("the jobs never end")
		}
		for _, job := range r.m.withStatus(broker.JobFailed) {
			r.do(func() { r.resubmit(job) })
		}
		r.do(func() { r.takeBy(r.hosts[0], longLease) })
		for _, job := range r.m.withStatus(broker.JobRunning) {
			r.do(func() { r.settle(job, model.VerdictCommit) })
		}
		r.do(func() { r.advance(2 * time.Second) })
	}
	r.do(func() { r.advance(r.m.settings.Jobs.Retention + evictionSlack) })
	r.equal("jobs after the retention", len(r.m.jobs), 0)
	_, err := r.h.Broker.Purge(r.ctx, broker.FormatTransferDeadLetterPath(jobQueue)) // compare has counted them
	r.base.must(err)
	r.empty()
}

func (r *jobRun) passTime() { r.advance(oneOf(r, 0, time.Second, time.Second, 3*time.Second)) }

func (r *jobRun) advance(d time.Duration) {
	r.note("advance %v", d)
	overdue := r.m.where(func(j *modelJob) bool { return d > 0 && j.cancelling && j.holder == nil && !j.inDoubt })
	r.h.Advance(d)
	r.m.now = r.m.now.Add(d)
	for _, job := range r.m.withStatus(broker.JobRunning) {
		if job.holder.until.Before(r.m.now) {
			r.stale = append(r.stale, job.holder)
		}
	}
	for _, job := range overdue {
		r.m.end(job, broker.JobCancelled)
		r.m.seen["cancelled by maintenance"]++
	}
	r.maintain()
}

func (r *jobRun) maintain() {
	r.env.keep()
	r.env.keep() // runs the work that the first pass made due
	r.m.maintain()
}

// outgoing returns a random message that starts a job. Its body is unique, and long enough to be compressed.
func (r *jobRun) outgoing(mayWait bool) broker.Outgoing {
	out := ofTenant(oneOf(r, "x", "y"), oneOf(r, jobIDs...))
	out.Body = fmt.Appendf(nil, "%d%s", len(r.story), strings.Repeat(".", oneOf(r, 0, 2000)))
	switch kind := r.rng.IntN(6); {
	case mayWait && kind == 0:
		out.Delay = 2 * time.Second
	case mayWait && kind <= 2:
		out.Debounce = oneOf(r, time.Second, 2*time.Second, 4*time.Second)
	}
	r.note("start %s of %s, delay %v, debounce %v", out.MessageID, out.Properties[tenantKey], out.Delay, out.Debounce)
	return out
}

func (r *jobRun) startJob() {
	batch := []broker.Outgoing{r.outgoing(true)}
	if r.rng.IntN(4) == 0 {
		batch = append(batch, r.outgoing(true), r.outgoing(true))
	}
	sent, err := r.h.Broker.Send(r.ctx, jobQueue, batch...)
	r.base.must(err)
	for i, out := range batch {
		job, duplicate := r.m.start(out)
		r.equal("duplicate", sent[i].Duplicate, duplicate)
		if got := r.must(r.StartedJob(r.ctx, jobQueue, sent[i])); job.uid == "" {
			job.uid = got.UID
		} else {
			r.equal("the job that the send joined", got.UID, job.uid)
		}
	}
}

// startIndirectly starts a job through a forwarding queue or a topic.
func (r *jobRun) startIndirectly() {
	r.do(func() { r.advance(0) })
	out, via := r.outgoing(false), oneOf(r, sinkQueue, newsTopic)
	r.note("  through %s", via)
	r.env.sendAll(via, out)
	r.m.start(out)
	r.maintain()
}

func (r *jobRun) anyJob() *modelJob {
	if open := r.m.where(func(j *modelJob) bool { return j.endedIn == 0 }); len(open) > 0 && r.rng.IntN(8) > 0 {
		status := oneOf(r, open...).status // favours the statuses that many jobs have, without excluding the others
		return oneOf(r, r.m.withStatus(status, broker.JobRunning, broker.JobRetrying)...)
	}
	if len(r.m.jobs) == 0 {
		return nil
	}
	return oneOf(r, r.m.jobs...)
}

func (r *jobRun) cancelJob() {
	job := r.anyJob()
	if job == nil {
		return
	}
	r.note("cancel %s, which is %s", job.uid, job.status)
	got, err := r.CancelJob(r.ctx, jobQueue, job.id, job.uid)
	if job.endedIn > 0 && job.status != broker.JobCancelled {
		r.wantErr("cancel", err, broker.ErrJobStatus)
		return
	}
	if job.endedIn == 0 {
		r.m.cancel(job)
	}
	r.equal("status after the cancel", []any{got.Status, err}, []any{job.status, nil})
}

func (r *jobRun) retryJob() {
	job := r.anyJob()
	if failed := r.m.withStatus(broker.JobFailed); len(failed) > 0 && r.rng.IntN(2) == 0 {
		job = oneOf(r, failed...)
	}
	if job == nil {
		return
	}
	r.note("retry %s, which is %s", job.uid, job.status)
	_, err := r.RetryJob(r.ctx, jobQueue, job.id, job.uid)
	if job.cancelling || !job.deadLetter && job.status != broker.JobRetrying {
		r.wantErr("retry", err, broker.ErrJobStatus)
		return
	}
	r.base.must(err)
	r.m.requeue(job)
	r.maintain()
}

func (r *jobRun) resubmit(job *modelJob) {
	if job.deadLetter {
		r.note("resubmit %s", job.uid)
		_, err := r.h.Broker.Resubmit(r.ctx, jobQueue, job.number)
		r.base.must(err)
		r.m.requeue(job)
	}
}

// operate applies an operator's action to a message or dead letter directly, not through its job.
func (r *jobRun) operate() {
	waiting := r.m.withStatus(broker.JobScheduled, broker.JobQueued, broker.JobRetrying, broker.JobFailed)
	if len(waiting) == 0 {
		return
	}
	job, path, alike := oneOf(r, waiting...), jobQueue, r.m.withStatus(broker.JobScheduled, broker.JobQueued, broker.JobRetrying)
	if job.deadLetter {
		path, alike = broker.FormatDeadLetterPath(jobQueue), r.m.withStatus(broker.JobFailed)
	}
	switch kind := r.rng.IntN(5); {
	case kind == 0:
		r.note("purge %s", path)
		_, err := r.h.Broker.Purge(r.ctx, path)
		r.base.must(err)
		for _, job := range alike {
			r.m.remove(job)
		}
	case kind <= 2 && job.deadLetter:
		r.resubmit(job)
	case kind <= 2 && job.status == broker.JobScheduled:
		r.note("cancel the scheduled message of %s", job.uid)
		r.base.must(r.h.Broker.Cancel(r.ctx, path, job.number))
		r.m.remove(job)
	case kind <= 2 && job.status != broker.JobScheduled:
		r.note("dead-letter the message of %s", job.uid)
		r.base.must(r.h.Broker.DeadLetterMessage(r.ctx, path, job.number, "Operator", "by hand"))
		r.m.bury(job)
	default:
		r.note("delete the message of %s, which is %s", job.uid, job.status)
		r.base.must(r.h.Broker.DeleteMessage(r.ctx, path, job.number))
		r.m.remove(job)
	}
}

// consumeDeadLetter receives one from the DLQ and completes or releases it. Its job may be cancelled in between.
func (r *jobRun) consumeDeadLetter() {
	path := broker.FormatDeadLetterPath(jobQueue)
	got, err := r.h.Broker.Receive(r.ctx, path, model.ReceiveOptions{Max: 1})
	if r.base.must(err); len(got) == 0 {
		return
	}
	job, cancels, verdict := r.jobOf(got[0].Unit), r.rng.IntN(2) == 0, oneOf(r, model.VerdictCommit, model.VerdictRelease)
	r.note("receive the dead letter of %s, cancel %v, verdict %v", job.uid, cancels, verdict)
	if cancels {
		r.must(r.CancelJob(r.ctx, jobQueue, job.id, job.uid))
		job.holder = &jobHolder{}
		r.m.cancel(job)
		job.holder = nil
	}
	_, err = r.h.Broker.Settle(r.ctx, path, got[0].Token, model.Settlement{Verdict: verdict})
	if r.base.must(err); verdict == model.VerdictCommit {
		r.m.remove(job)
	}
}
