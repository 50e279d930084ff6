package stranded

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow/journal"
)

// WorkStore is the part of the broker that shows work in progress.
type WorkStore interface {
	journal.Store
	// Queue returns a queue with its holders.
	Queue(ctx context.Context, name string) (broker.QueueInfo, error)
	// ListJobs returns jobs, newest first.
	ListJobs(ctx context.Context, queue string, status broker.JobStatus, cursor string, limit int) (model.JobPage, error)
	// Peek returns messages from a sequence number on.
	Peek(ctx context.Context, path string, from int64, limit int) ([]broker.Message, error)
	// ReadHistory returns the recent traffic.
	ReadHistory(ctx context.Context, r model.HistoryResolution, queues ...string) (broker.TrafficHistory, error)
}

// attemptTime is how long an attempt may show no progress.
func attemptTime(q *broker.QueueInfo) time.Duration { return cmp.Or(q.ExpectedDuration, 5*time.Minute) }

func oldestAge(q *broker.QueueInfo) time.Duration { return q.At.Sub(cmp.Or(q.Oldest, q.At)) }

// MayStall reports whether the counts of a queue give a reason to call Postponed or LongAttempt.
func MayStall(q *broker.QueueInfo) bool { return mayBePostponed(q) || mayRunLong(q) }

// A handler may snooze to poll, or because an API is down. An outage stops several messages, and lets none finish.
const (
	outageMessages = 5
	outageMinutes  = 15
)

func mayBeAnOutage(q *broker.QueueInfo) bool {
	return q.SnoozedMessage > 0 && q.Counts.Retrying+q.Counts.Locked >= outageMessages
}

func mayBePostponed(q *broker.QueueInfo) bool {
	return (q.StalledMessage > 0 || mayBeAnOutage(q)) && !q.Oldest.IsZero()
}

// HadNoTraffic reports whether none of the latest points of a queue's history matches. A history with a gap proves nothing.
func HadNoTraffic(ctx context.Context, store WorkStore, queue string, latest model.HistoryResolution, matches func(broker.Traffic) bool) (bool, error) {
	history, err := store.ReadHistory(ctx, latest, queue)
	if err != nil {
		return false, err
	}
	unsampled := time.Duration(latest.Points-1) * latest.Step // the last point is still being recorded
	for _, covered := range history.Sampled {
		unsampled -= covered
	}
	hasGap := history.Sampled[0] == 0 || unsampled >= model.HistoryInterval
	return !hasGap && !slices.ContainsFunc(history.Queues[queue], matches), nil
}

func mayRunLong(q *broker.QueueInfo) bool {
	return q.Counts.Locked > 0 && oldestAge(q) >= attemptTime(q)
}

// Postponement is a message that is put back again and again. That counts as no failure.
type Postponement struct {
	Message broker.Message
	Since   time.Time
}

// Postponed returns the queue's StalledMessage, or in an outage its SnoozedMessage. It returns nil if that has left or moved on.
func Postponed(ctx context.Context, store WorkStore, q *broker.QueueInfo) (*Postponement, error) {
	if !mayBePostponed(q) {
		return nil, nil
	}
	if q.StalledMessage > 0 {
		if stalled, err := postponementOf(ctx, store, q, q.StalledMessage); stalled != nil || err != nil {
			return stalled, err
		}
	}
	if !mayBeAnOutage(q) {
		return nil, nil
	}
	latest := model.HistoryResolution{Step: time.Minute, Points: outageMinutes}
	if isOutage, err := HadNoTraffic(ctx, store, q.Name, latest, func(t broker.Traffic) bool { return t.Committed > 0 }); !isOutage {
		return nil, err
	}
	return postponementOf(ctx, store, q, q.SnoozedMessage)
}

func postponementOf(ctx context.Context, store WorkStore, q *broker.QueueInfo, number int64) (*Postponement, error) {
	found, err := store.Peek(ctx, q.Name, number, 1)
	if err != nil || len(found) == 0 {
		return nil, err
	}
	m := found[0]
	since, err := strconv.ParseInt(m.Properties[model.PropertyPostponedSince], 10, 64)
	if err != nil || m.SequenceNumber != number || m.Status == broker.StatusScheduled || m.Status == broker.StatusDeferred {
		return nil, nil
	}
	// The setting may be newer than the mark.
	if isExpected := q.At.Sub(time.UnixMilli(since)) < q.ExpectedDuration; isExpected && strings.HasPrefix(m.LastError, model.ReasonRemoteUnavailable) {
		return nil, nil
	}
	return &Postponement{m, time.UnixMilli(since)}, nil
}

// Attempt is one that has run for minutes without a sign of progress.
type Attempt struct {
	broker.Holder
	Job broker.Job // zero on other queues
}

// LongAttempt returns nil if there is none. Only a job can report progress, so on other queues a host's attempt may by default take half of its time limit.
func LongAttempt(ctx context.Context, store WorkStore, q *broker.QueueInfo, monitors []model.MonitorReport) (*Attempt, error) {
	if !mayRunLong(q) {
		return nil, nil
	}
	isOld := func(t time.Time) bool { return q.At.Sub(t) >= attemptTime(q) }
	whole, err := store.Queue(ctx, q.Name)
	at := slices.IndexFunc(whole.Holders, func(h broker.Holder) bool {
		allows := func(m model.MonitorReport) bool { return q.At.Sub(h.Since) < m.Limits.Time/2 }
		isAllowed := q.ExpectedDuration == 0 && h.Host && !q.Jobs.On() && slices.ContainsFunc(monitors, allows)
		return !h.Since.IsZero() && isOld(h.Since) && !isAllowed
	})
	if err != nil || at < 0 {
		return nil, err
	}
	if !q.Jobs.On() {
		return &Attempt{Holder: whole.Holders[at]}, nil
	}
	page, err := store.ListJobs(ctx, q.Name, broker.JobRunning, "", model.MaxJobPage)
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
