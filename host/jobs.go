package host

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"parley/broker"
	"parley/internal/model"
)

const (
	// jobHeartbeat is how often a host asks whether its running jobs were cancelled.
	jobHeartbeat = 200 * time.Millisecond
	// progressInterval is the least time between two writes of a running job's progress.
	progressInterval = time.Second
)

// ReportProgress sets the progress of the job that the attempt runs. It is not part of the transaction, and never waits for the broker.
// Errors: broker.ErrNotJobQueue, broker.ErrJobDataSize.
func (inv *Invocation) ReportProgress(progress []byte) error {
	if !inv.Unit.Messages[0].IsJob() {
		return broker.ErrNotJobQueue.With("only a job has progress, and this message of %q is none; give the queue the setting jobs: {}", inv.Queue)
	}
	if err := model.CheckJobProgress(progress); err != nil {
		return err
	}
	if inv.Progress != nil && !inv.Workflow.Replaying() {
		inv.Progress(append([]byte{}, progress...))
	}
	return nil
}

// CancelledJob reports whether the attempt that asked for settlement ended because its job was cancelled: it was interrupted, or its commit was rejected.
func (s Settled) CancelledJob(settlement *model.Settlement) bool {
	return s.Consequence == model.Released && (settlement.JobCancelled || errors.Is(s.Err, broker.ErrJobCancelled))
}

// runningJobs are the attempts at jobs of one queue. One call carries the progress of all of them and brings back their cancellations.
type runningJobs struct {
	broker model.Jobs
	queue  string
	tasks  *taskGroup
	log    *pluginLog

	mu       sync.Mutex // guards the fields below and those of the attempts
	attempts map[*jobAttempt]struct{}
	beating  bool
}

type jobAttempt struct {
	id     string
	reader func() string
	cancel context.CancelCauseFunc
	output *attemptOutput // only the attempt uses it

	progress         []byte
	reported, stored int // versions of the progress: the latest that the handler set, and the latest that the broker stored
	storedAt         time.Time
	written          chan struct{} // closed when the last write of its progress has returned
}

// beforeJobKey is the context key for the parent of a job attempt's context. Cancelling the job does not cancel that parent.
type beforeJobKey struct{}

// WithoutJobCancel returns a context that ends like ctx, the one of Runner.Run, except for a cancellation of the job. A Runner that cannot stop its
// handler waits for it under this context, so that the job keeps its lock and no other job with its id starts. The caller must call stop.
func WithoutJobCancel(ctx context.Context) (_ context.Context, stop func()) {
	parent, isJob := ctx.Value(beforeJobKey{}).(context.Context)
	if !isJob {
		return ctx, func() {}
	}
	kept, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stopParent := context.AfterFunc(parent, func() { cancel(context.Cause(parent)) })
	stopOwn := context.AfterFunc(ctx, func() {
		if cause := context.Cause(ctx); !errors.Is(cause, broker.ErrJobCancelled) {
			cancel(cause)
		}
	})
	return kept, func() { stopParent(); stopOwn(); cancel(nil) }
}

// runHandler calls the plugin. If the unit is a job, a cancellation interrupts the attempt and releases it.
func (a *attempts) runHandler(ctx context.Context, p *plugin, own *attemptSlot) Result {
	inv := &own.inv
	message := &inv.Unit.Messages[0]
	if !message.IsJob() {
		return p.runner.Run(ctx, inv)
	}
	cancelled := model.Settlement{Unit: inv.Unit, Verdict: model.VerdictRelease, JobCancelled: true}
	if message.Properties[model.PropertyCancelled] != "" {
		return Result{Settlement: cancelled}
	}
	ctx, cancel := context.WithCancelCause(context.WithValue(ctx, beforeJobKey{}, ctx))
	defer cancel(nil)
	job := &jobAttempt{id: message.MessageID, reader: own.currentName, cancel: cancel}
	inv.Progress = func(progress []byte) { a.jobs.setProgress(job, progress) }
	inv.Output = func(chunk []byte) {
		if job.output == nil {
			job.output = a.jobs.openOutput(job, inv.Workflow.StepName())
		}
		job.output.Append(chunk)
	}
	a.jobs.started(job)
	res := a.runJob(ctx, p, inv)
	inv.Progress, inv.Output = nil, nil
	a.jobs.ended(job)
	stepCommits := message.Journal != nil && res.Settlement.Verdict == model.VerdictCommit // a workflow step that commits is kept despite a cancellation; the undo steps follow it
	if errors.Is(context.Cause(ctx), broker.ErrJobCancelled) && !stepCommits {
		res.Settlement, res.Fault, res.Outage = cancelled, nil, nil
	}
	if job.output != nil {
		job.output.finish(&res)
	}
	return res
}

func (r *runningJobs) setProgress(job *jobAttempt, progress []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	job.progress, job.reported = progress, job.reported+1
}

func (r *runningJobs) started(job *jobAttempt) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.attempts[job] = struct{}{}
	if !r.beating {
		r.beating = true
		r.tasks.start(r.beat)
	}
}

// ended stores the last progress, while the reader still holds the job.
func (r *runningJobs) ended(job *jobAttempt) {
	r.mu.Lock()
	delete(r.attempts, job)
	if written := job.written; written != nil {
		r.mu.Unlock()
		<-written // or a heartbeat with older progress could arrive last
		r.mu.Lock()
	}
	unsaved := job.reported > job.stored
	job.storedAt = time.Time{}
	r.mu.Unlock()
	if unsaved {
		r.report([]*jobAttempt{job})
	}
}

// beat runs for as long as each heartbeat finds a running job.
func (r *runningJobs) beat() {
	for range time.Tick(jobHeartbeat) {
		r.mu.Lock()
		running := slices.Collect(maps.Keys(r.attempts))
		r.beating = len(running) > 0
		r.mu.Unlock()
		if len(running) == 0 {
			return
		}
		r.report(running)
	}
}

// report makes one heartbeat. A failed one is only logged: the next repeats it, and the broker rejects the commit of a cancelled job anyway.
func (r *runningJobs) report(jobs []*jobAttempt) {
	now, reports, versions := time.Now(), make([]model.JobReport, len(jobs)), make([]int, len(jobs))
	written := make(chan struct{})
	defer close(written)
	r.mu.Lock()
	for i, job := range jobs {
		reports[i] = model.JobReport{Reader: job.reader(), ID: job.id}
		if job.reported > job.stored && now.Sub(job.storedAt) >= progressInterval {
			reports[i].Progress, versions[i], job.written = job.progress, job.reported, written
		}
	}
	r.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), settleLimit)
	defer cancel()
	answers, err := r.broker.ReportJobs(ctx, r.queue, reports)
	if err != nil {
		r.log.failed("failed to report the progress of jobs", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, answer := range answers {
		if versions[i] > jobs[i].stored && !errors.Is(answer, broker.ErrLockLost) {
			jobs[i].stored, jobs[i].storedAt = versions[i], now
		}
		if errors.Is(answer, broker.ErrJobCancelled) {
			jobs[i].cancel(answer)
		}
	}
}
