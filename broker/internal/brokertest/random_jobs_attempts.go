package brokertest

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// Leases of the hosts of a jobRun. The clock moves in whole seconds, so it never stops exactly when a lease expires.
const (
	shortLease = 1500 * time.Millisecond
	longLease  = 24 * time.Hour
)

// jobHolder is the attempt that has a job's lock: that of a host, or of an external consumer with a token.
type jobHolder struct {
	host  *worker
	token string
	unit  *model.Unit
	until time.Time
}

func (r *jobRun) openHost(slots int, lease time.Duration) *worker {
	return r.env.openWith(r.h.Broker, jobQueue, model.ReaderOptions{Slots: slots, Limit: 1000, Lease: lease, Inbox: r.inbox})
}

func (r *jobRun) jobOf(u *model.Unit) *modelJob {
	found := r.m.where(func(j *modelJob) bool { return j.uid == u.Messages[0].JobUID })
	if len(found) != 1 || len(u.Messages) != 1 {
		r.t.Fatalf("the delivery %+v is of no job", u.Messages)
	}
	return found[0]
}

func (r *jobRun) take() {
	switch kind := r.rng.IntN(4); {
	case kind == 0: // a host that is about to die
		r.takeBy(r.openHost(1, shortLease), shortLease)
	case kind == 1 && !r.inbox:
		r.note("an external consumer receives")
		got, err := r.h.Broker.Receive(r.ctx, jobQueue, model.ReceiveOptions{Max: 2})
		r.base.must(err)
		for _, d := range got {
			r.delivered(&jobHolder{token: d.Token, unit: d.Unit, until: r.m.now.Add(r.m.settings.LockDuration)})
		}
		r.noneLeft(len(got) == 0)
	default:
		r.takeBy(oneOf(r, r.hosts...), longLease)
	}
}

func (r *jobRun) takeBy(host *worker, lease time.Duration) {
	free := len(host.free())
	r.note("a host with a lease of %v and %d free workers receives", lease, free)
	units := host.receive().Units
	for _, u := range units {
		r.delivered(&jobHolder{host: host, unit: u, until: r.m.now.Add(lease)})
	}
	r.noneLeft(free > 0 && len(units) == 0)
}

func (r *jobRun) delivered(by *jobHolder) {
	job, m := r.jobOf(by.unit), &by.unit.Messages[0]
	r.note("  gets %s", job.uid)
	r.equal("status, at max_concurrency, body and cancel mark of the delivered job",
		[]any{job.status, r.m.atLimit(job), string(m.Body), m.Properties[model.PropertyCancelled] != ""}, []any{broker.JobQueued, false, job.body, job.cancelling})
	job.status, job.holder, job.inDoubt = broker.JobRunning, by, r.inbox
	r.m.hadInbox = r.inbox
	job.attempts++
}

// noneLeft checks that a receive came back empty only because no job could run.
func (r *jobRun) noneLeft(cameBackEmpty bool) {
	for _, job := range r.m.withStatus(broker.JobQueued) {
		if cameBackEmpty && !r.m.atLimit(job) && r.m.settings.RateLimit == (broker.RateLimit{}) {
			r.t.Fatalf("job %s is queued, and was not delivered", job.uid)
		}
	}
}

func (r *jobRun) settleHeld() {
	running := r.m.withStatus(broker.JobRunning)
	if len(running) == 0 {
		return
	}
	job := oneOf(r, running...)
	if r.dying(job) && r.inbox && !job.cancelling {
		r.note("the database commits %s, and its host dies", job.uid)
		job.committed = true
	}
	verdicts := []model.Verdict{model.VerdictCommit, model.VerdictCommit, model.VerdictRollback, model.VerdictRollback, model.VerdictDeadLetter, model.VerdictRelease}
	if job.holder.host != nil {
		verdicts = append(verdicts, model.VerdictPostpone)
	}
	r.settle(job, oneOf(r, verdicts...))
}

// dying reports whether the job's host has crashed, so that its lease will expire.
func (r *jobRun) dying(job *modelJob) bool {
	return job.holder.host != nil && !slices.Contains(r.hosts, job.holder.host)
}

// settle ends an attempt. A commit has a result and a send, and may start another job.
func (r *jobRun) settle(job *modelJob, verdict model.Verdict) {
	if r.dying(job) {
		return
	}
	if job.committed && verdict != model.VerdictRelease {
		verdict = model.VerdictCommit // the inbox has recorded the message, so no handler runs
	}
	st, value := failure(job.holder.unit), fmt.Sprint("result ", r.m.step)
	st.Verdict, st.Reason = verdict, "Unwanted"
	st.JobCancelled = verdict == model.VerdictRelease && job.cancelling && !job.committed && r.rng.IntN(2) == 0
	r.note("settle %s with verdict %v, cancel seen %v", job.uid, verdict, st.JobCancelled)
	var next broker.Outgoing
	switch verdict {
	case model.VerdictPostpone:
		st.Pause = 2 * time.Second
	case model.VerdictCommit:
		st = commit(st.Unit, result(value), sendTo(effectQueue, value))
		if r.m.step < jobRunSteps && r.rng.IntN(3) == 0 {
			next = r.outgoing(true)
			st.Effects = append(st.Effects, model.Effect{Kind: model.EffectSendTo, Queue: jobQueue, Message: next})
		}
	}
	if by := job.holder; by.host != nil {
		by.host.settle(st)
	} else if _, err := r.h.Broker.Settle(r.ctx, jobQueue, by.token, st); !job.cancelling || !errors.Is(err, broker.ErrJobCancelled) {
		r.base.must(err)
	}
	if st.JobCancelled || verdict == model.VerdictRollback || verdict == model.VerdictDeadLetter {
		job.inDoubt = false
	}
	switch {
	case job.cancelling && !job.inDoubt:
		r.m.end(job, broker.JobCancelled)
	case verdict == model.VerdictCommit:
		job.result, job.committed = value, r.inbox
		r.m.effects++
		if r.m.end(job, broker.JobCompleted); next.MessageID != "" {
			r.m.startFromHandler(next)
		}
	case verdict == model.VerdictRollback:
		r.m.fail(job, r.m.settings.Retry.Initial)
	case verdict == model.VerdictDeadLetter:
		r.m.bury(job)
	case verdict == model.VerdictPostpone:
		job.postponed = true
		r.m.backOff(job, st.Pause)
	default:
		r.m.requeue(job)
	}
}

func (r *jobRun) reportBy(by *jobHolder, progress string) error {
	report := model.JobReport{Token: by.token, Progress: []byte(progress)}
	if by.host != nil {
		report.Reader, report.ID = by.host.r.Name(), by.unit.Messages[0].MessageID
	}
	answers, err := r.ReportJobs(r.ctx, jobQueue, []model.JobReport{report})
	r.base.must(err)
	return answers[0]
}

func (r *jobRun) report() {
	if running := r.m.withStatus(broker.JobRunning); len(running) > 0 {
		job := oneOf(r, running...)
		job.progress = fmt.Sprint("step ", r.m.step)
		r.note("report the progress of %s", job.uid)
		r.wantErr("report", r.reportBy(job.holder, job.progress), map[bool]error{true: broker.ErrJobCancelled}[job.cancelling])
	}
}

// commitLate lets an attempt whose lock was reclaimed report and commit. Neither may change a job.
func (r *jobRun) commitLate() {
	if len(r.stale) == 0 {
		return
	}
	by := r.stale[0]
	r.stale = r.stale[1:]
	r.m.seen["late commit"]++
	r.note("a late commit of %s", by.unit.Messages[0].JobUID)
	r.wantErr("a late report", r.reportBy(by, "late"), broker.ErrLockLost)
	st := commit(by.unit, result("late"), sendTo(effectQueue, "late"))
	var err error
	if by.host != nil {
		_, err = by.host.turn(model.TurnRequest{Settle: []model.Settlement{st}})
	} else {
		_, err = r.h.Broker.Settle(r.ctx, jobQueue, by.token, st)
	}
	r.equal("a late commit is rejected", err != nil, true)
}
