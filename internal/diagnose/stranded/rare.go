package stranded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"parley/broker"
)

// This file finds rare work that has stopped. No rate and no backlog shows that.

// RareStore is the part of the broker that shows it.
type RareStore interface {
	WorkStore
	// Job returns the latest job with an id.
	Job(ctx context.Context, queue, id, uid string) (broker.Job, error)
	// LatestOutcomes returns the jobs that have completed or failed last, newest first.
	LatestOutcomes(ctx context.Context, queue string, limit int) ([]broker.Job, error)
	// WaitingJob returns a waiting workflow, after which so many others have begun.
	WaitingJob(ctx context.Context, queue string, newer int) (broker.Job, error)
}

// BlockedSchedule is a schedule with the unfinished run behind which it skips all others.
type BlockedSchedule struct {
	broker.SkippingSchedule
	RunID string
}

// FindBlockedSchedule returns the schedule of a queue that has skipped the most runs behind one that is still unfinished, or nil. A run may
// take a minute, or the queue's expected_duration, since a frequent schedule is meant to skip some.
func FindBlockedSchedule(ctx context.Context, store RareStore, q *broker.QueueInfo) (*BlockedSchedule, error) {
	for _, s := range q.Skipping {
		if q.At.Sub(s.Last) < cmp.Or(q.ExpectedDuration, time.Minute) {
			continue
		}
		found := &BlockedSchedule{s, fmt.Sprintf("%s@%d", s.Name, s.Last.UnixMilli())}
		if isUnfinished, err := found.isUnfinished(ctx, store, q); err != nil {
			return nil, err
		} else if isUnfinished {
			return found, nil
		}
	}
	return nil, nil
}

func (s *BlockedSchedule) isUnfinished(ctx context.Context, store RareStore, q *broker.QueueInfo) (bool, error) {
	if !q.Jobs.On() {
		found, err := store.Peek(ctx, q.Name, s.SequenceNumber, 1)
		return len(found) > 0 && found[0].SequenceNumber == s.SequenceNumber, err
	}
	job, err := store.Job(ctx, q.Name, s.RunID, "")
	if errors.Is(err, broker.ErrUnknownJob) {
		return false, nil
	}
	return err == nil && !job.Status.Done(), err
}

// A failure is lone if nothing has succeeded since quietBefore it. It counts from quietAfter on, and for loneFor.
const (
	quietBefore = time.Hour
	quietAfter  = 5 * time.Minute
	loneFor     = 24 * time.Hour
)

// MayHaveLoneFailure reports whether the counts of a queue give a reason to call FindLoneFailure.
func MayHaveLoneFailure(q *broker.QueueInfo) bool {
	age := q.At.Sub(q.WorkflowFailedAt)
	return !q.WorkflowFailedAt.IsZero() && age >= quietAfter && age < loneFor
}

// FindLoneFailure returns the latest workflow of a queue if it has failed, and too few others end for a share of failures to show that; else nil.
// As in that share, a workflow that has begun to wait counts as a success.
func FindLoneFailure(ctx context.Context, store RareStore, q *broker.QueueInfo) (*broker.Job, error) {
	const searched = 20
	if !MayHaveLoneFailure(q) {
		return nil, nil
	}
	ended, err := store.LatestOutcomes(ctx, q.Name, searched)
	if err != nil || len(ended) == 0 || ended[0].Status != broker.JobFailed {
		return nil, err
	}
	quietSince := ended[0].FinishedAt.Add(-quietBefore)
	for i := range ended {
		if ended[i].Status == broker.JobCompleted && ended[i].FinishedAt.After(quietSince) {
			return nil, nil
		}
	}
	if waiting, err := store.WaitingJob(ctx, q.Name, 0); err != nil || waiting.StartedAt.After(quietSince) {
		return nil, err
	}
	page, err := store.ListJobs(ctx, q.Name, broker.JobFailed, strconv.FormatInt(ended[0].SequenceNumber+1, 10), 1)
	if err != nil || len(page.Jobs) == 0 || page.Jobs[0].RerunAs != "" {
		return nil, err
	}
	return &page.Jobs[0], nil
}
