package stranded

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"parley/broker"
	"parley/internal/workflow/journal"
)

// WorkStore is the part of the broker that shows work in progress.
type WorkStore interface {
	journal.Store
	// Queue returns a queue with its holders.
	Queue(ctx context.Context, name string) (broker.QueueInfo, error)
	// ListJobs returns jobs, newest first.
	ListJobs(ctx context.Context, queue string, status broker.JobStatus, cursor string, limit int) (broker.JobPage, error)
	// Peek returns messages from a sequence number on.
	Peek(ctx context.Context, path string, from int64, limit int) ([]broker.Message, error)
}

// When work counts as stalled. Handlers postpone on purpose with the reason of an outage, so that one gets more time.
const (
	mismatchTime        = time.Minute
	outageTime          = 15 * time.Minute
	outagePostponements = 10
	attemptTime         = 5 * time.Minute
	sampledJobs         = 100
)

func oldestAge(q *broker.QueueInfo) time.Duration { return q.At.Sub(cmp.Or(q.Oldest, q.At)) }

// MayStall reports whether the counts of a queue give a reason to call Postponed or LongAttempt.
func MayStall(q *broker.QueueInfo) bool { return mayBePostponed(q) || mayRunLong(q) }

func mayBePostponed(q *broker.QueueInfo) bool {
	return q.Jobs.On() && q.Counts.Retrying > 0 && oldestAge(q) >= mismatchTime
}

// A lock_duration says that attempts may take so long.
func longAttempt(q *broker.QueueInfo) time.Duration { return max(attemptTime, q.LockDuration) }

func mayRunLong(q *broker.QueueInfo) bool {
	return q.Counts.Locked > 0 && oldestAge(q) >= longAttempt(q)
}

// Postponement is a job that is put back again and again. That counts as no failure.
type Postponement struct {
	Job   broker.Job
	Times int64
	Since time.Time
}

// Postponed examines the most often delivered of the newest jobs that are in a backoff. It returns nil unless that one is stalled.
func Postponed(ctx context.Context, store WorkStore, q *broker.QueueInfo) (*Postponement, error) {
	if !mayBePostponed(q) {
		return nil, nil
	}
	page, err := store.ListJobs(ctx, q.Name, broker.JobRetrying, "", sampledJobs)
	jobs := slices.DeleteFunc(page.Jobs, func(job broker.Job) bool { return job.Attempt < 2 || len(job.Attempts) == 0 })
	if err != nil || len(jobs) == 0 {
		return nil, err
	}
	job := slices.MaxFunc(jobs, func(a, b broker.Job) int { return a.Attempt - b.Attempt })
	found, err := store.Peek(ctx, q.Name, job.SequenceNumber, 1)
	if err != nil || len(found) == 0 || found[0].SequenceNumber != job.SequenceNumber {
		return nil, err
	}
	times, _ := strconv.ParseInt(found[0].Properties[broker.PropertyPostponements], 10, 64) // absent unless it was postponed, like the next
	since, _ := strconv.ParseInt(found[0].Properties[broker.PropertyPostponedSince], 10, 64)
	p := &Postponement{job, times, time.UnixMilli(since)}
	isStalled := times > int64(found[0].DeliveryCount) && q.At.Sub(p.Since) >= mismatchTime
	if job.Attempts[len(job.Attempts)-1].Outcome == broker.ReasonRemoteUnavailable {
		isStalled = times >= outagePostponements && q.At.Sub(p.Since) >= outageTime
	}
	if !isStalled {
		return nil, nil
	}
	return p, nil
}

// Attempt is one that has run for minutes without a sign of progress.
type Attempt struct {
	broker.Holder
	Job broker.Job // zero on other queues
}

// LongAttempt returns nil if there is none. It leaves out the attempts of hosts, whose plugins have a time limit.
func LongAttempt(ctx context.Context, store WorkStore, q *broker.QueueInfo) (*Attempt, error) {
	if !mayRunLong(q) {
		return nil, nil
	}
	isOld := func(t time.Time) bool { return q.At.Sub(t) >= longAttempt(q) }
	whole, err := store.Queue(ctx, q.Name)
	at := slices.IndexFunc(whole.Holders, func(h broker.Holder) bool { return !h.Host && !h.Since.IsZero() && isOld(h.Since) })
	if err != nil || at < 0 {
		return nil, err
	}
	if !q.Jobs.On() {
		return &Attempt{Holder: whole.Holders[at]}, nil
	}
	page, err := store.ListJobs(ctx, q.Name, broker.JobRunning, "", broker.MaxJobPage)
	jobs := slices.DeleteFunc(page.Jobs, func(job broker.Job) bool { return !isOld(job.StartedAt) || !job.Cancelling && !isOld(job.ProgressAt) })
	for _, job := range slices.Backward(jobs[max(len(jobs)-maxFound, 0):]) {
		steps, err := journal.Read(ctx, store, q.Name, job.ID, job.UID)
		if isWorkflow := !errors.Is(err, broker.ErrUnknownJob); isWorkflow && err != nil {
			return nil, err
		} else if !isWorkflow || len(steps.Entries) == 0 || isOld(time.UnixMilli(steps.Entries[len(steps.Entries)-1].At)) {
			return &Attempt{whole.Holders[at], job}, nil
		}
	}
	return nil, err
}
