package host

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"parley/broker"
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
	if err := broker.CheckJobProgress(progress); err != nil {
		return err
	}
	if inv.Progress != nil && !inv.Workflow.Replaying() {
		inv.Progress(append([]byte{}, progress...))
	}
	return nil
}

// CancelledJob reports whether the attempt that asked for settlement ended because its job was cancelled: it was interrupted, or its commit was rejected.
func (s Settled) CancelledJob(settlement *broker.Settlement) bool {
	return s.Consequence == broker.Released && (settlement.JobCancelled || errors.Is(s.Err, broker.ErrJobCancelled))
}

// runningJobs are the attempts at jobs of one queue. One call carries the progress of all of them and brings back their cancellations.
type runningJobs struct {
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
func (a *attempts) runHandler(ctx context.Context, p *plugin, inv *Invocation) Result {
	m, message := a.m, &inv.Unit.Messages[0]
	if !message.IsJob() || m.host.jobs == nil {
		return p.runner.Run(ctx, inv)
	}
	cancelled := broker.Settlement{Unit: inv.Unit, Verdict: broker.VerdictRelease, JobCancelled: true}
	if message.Properties[broker.PropertyCancelled] != "" {
		return Result{Settlement: cancelled}
	}
	ctx, cancel := context.WithCancelCause(context.WithValue(ctx, beforeJobKey{}, ctx))
	defer cancel(nil)
	job := &jobAttempt{id: message.MessageID, reader: a.currentName, cancel: cancel}
	inv.Progress = func(progress []byte) {
		m.jobs.mu.Lock()
		defer m.jobs.mu.Unlock()
		job.progress, job.reported = progress, job.reported+1
	}
	inv.Output = func(chunk []byte) {
		if job.output == nil {
			job.output = m.openOutput(job, inv.Workflow.StepName())
		}
		job.output.Append(chunk)
	}
	m.jobStarted(job)
	res := m.runJob(ctx, p, inv)
	inv.Progress, inv.Output = nil, nil
	m.jobEnded(job)
	stepCommits := message.Journal != nil && res.Settlement.Verdict == broker.VerdictCommit // a workflow step that commits is kept despite a cancellation; the undo steps follow it
	if errors.Is(context.Cause(ctx), broker.ErrJobCancelled) && !stepCommits {
		res.Settlement, res.Fault, res.Outage = cancelled, nil, nil
	}
	if job.output != nil {
		job.output.finish(&res)
	}
	return res
}

func (m *monitor) jobStarted(job *jobAttempt) {
	m.jobs.mu.Lock()
	defer m.jobs.mu.Unlock()
	if m.jobs.attempts == nil {
		m.jobs.attempts = map[*jobAttempt]struct{}{}
	}
	m.jobs.attempts[job] = struct{}{}
	if !m.jobs.beating {
		m.jobs.beating = true
		m.host.tasks.start(m.beatForJobs)
	}
}

// jobEnded stores the last progress, while the reader still holds the job.
func (m *monitor) jobEnded(job *jobAttempt) {
	m.jobs.mu.Lock()
	delete(m.jobs.attempts, job)
	if written := job.written; written != nil {
		m.jobs.mu.Unlock()
		<-written // or a heartbeat with older progress could arrive last
		m.jobs.mu.Lock()
	}
	unsaved := job.reported > job.stored
	job.storedAt = time.Time{}
	m.jobs.mu.Unlock()
	if unsaved {
		m.reportJobs([]*jobAttempt{job})
	}
}

// beatForJobs runs for as long as each heartbeat finds a running job.
func (m *monitor) beatForJobs() {
	tick := time.NewTicker(jobHeartbeat)
	defer tick.Stop()
	for range tick.C {
		m.jobs.mu.Lock()
		running := slices.Collect(maps.Keys(m.jobs.attempts))
		m.jobs.beating = len(running) > 0
		m.jobs.mu.Unlock()
		if len(running) == 0 {
			return
		}
		m.reportJobs(running)
	}
}

// reportJobs makes one heartbeat. A failed one is only logged: the next repeats it, and the broker rejects the commit of a cancelled job anyway.
func (m *monitor) reportJobs(jobs []*jobAttempt) {
	now, reports, versions := time.Now(), make([]broker.JobReport, len(jobs)), make([]int, len(jobs))
	written := make(chan struct{})
	defer close(written)
	m.jobs.mu.Lock()
	for i, job := range jobs {
		reports[i] = broker.JobReport{Reader: job.reader(), ID: job.id}
		if job.reported > job.stored && now.Sub(job.storedAt) >= progressInterval {
			reports[i].Progress, versions[i], job.written = job.progress, job.reported, written
		}
	}
	m.jobs.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), settleLimit)
	defer cancel()
	answers, err := m.host.jobs.ReportJobs(ctx, m.queue, reports)
	if err != nil {
		m.failed("failed to report the progress of jobs", err)
	}
	m.jobs.mu.Lock()
	defer m.jobs.mu.Unlock()
	for i, answer := range answers {
		if versions[i] > jobs[i].stored && !errors.Is(answer, broker.ErrLockLost) {
			jobs[i].stored, jobs[i].storedAt = versions[i], now
		}
		if errors.Is(answer, broker.ErrJobCancelled) {
			jobs[i].cancel(answer)
		}
	}
}
