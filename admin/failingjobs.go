package admin

import (
	"context"
	"math"
	"slices"
	"strconv"
	"time"

	"parley/broker"
)

// The rule of the alert ParleyJobsFail, which fires if it holds for 15 minutes.
const (
	failingShare = 0.1
	failingSpan  = 10 * time.Minute
	alertSpan    = failingSpan + 15*time.Minute
)

const sampledJobs = 500

// jobTally counts jobs that have completed or failed.
type jobTally struct{ all, failed int }

func tallyOf(ended []broker.Job) jobTally {
	t := jobTally{all: len(ended)}
	for i := range ended {
		if ended[i].Status == broker.JobFailed {
			t.failed++
		}
	}
	return t
}

func (t jobTally) exceedsShare() bool { return float64(t.failed) > failingShare*float64(t.all) }

// isAbnormal also rules out chance, which the alert does by waiting: the failures are four standard deviations and two jobs above one in twenty.
func (t jobTally) isAbnormal() bool {
	const usual = failingShare / 2
	expected := usual * float64(t.all)
	return t.exceedsShare() && float64(t.failed) >= expected+4*math.Sqrt(expected*(1-usual))+2
}

// failingJobs is zero unless failures are the rule among the jobs that have ended last.
type failingJobs struct {
	jobTally
	latest broker.Job // that has failed

	isUnknown bool // the queue keeps no finished jobs that could tell whether a failure is usual
}

func (a *Admin) findFailingJobs(ctx context.Context, q *broker.QueueInfo) (failingJobs, error) {
	ended, err := a.broker.LatestOutcomes(ctx, q.Name, sampledJobs)
	latest := slices.IndexFunc(ended, func(job broker.Job) bool { return job.Status == broker.JobFailed })
	if err != nil || latest < 0 {
		return failingJobs{isUnknown: err == nil && len(ended) == 0 && q.Jobs.Retention < inflowSpan}, err
	}
	suspicious := abnormalOutcomes(ended, q.At)
	if suspicious == nil {
		return failingJobs{}, nil
	}
	page, err := a.broker.ListJobs(ctx, q.Name, broker.JobFailed, strconv.FormatInt(ended[latest].SequenceNumber+1, 10), 1)
	if err != nil || len(page.Jobs) == 0 || page.Jobs[0].RerunAs != "" {
		return failingJobs{}, err
	}
	found := failingJobs{jobTally: tallyOf(suspicious), latest: page.Jobs[0]}

	// As in the alert, workflows that have begun to wait count as successes, since failures may come at once and the rest end in a week.
	since := q.At.Add(-failingSpan)
	if oldest := suspicious[len(suspicious)-1].FinishedAt; len(ended) == sampledJobs || oldest.Before(since) {
		since = oldest.Add(-min(found.latest.FinishedAt.Sub(found.latest.StartedAt), failingSpan))
	}
	waiting, err := a.broker.WaitingJob(ctx, q.Name, successesNeeded(suspicious)-1)
	if err != nil || waiting.StartedAt.After(since) {
		return failingJobs{}, err
	}
	return found, nil
}

// abnormalOutcomes returns the latest of the ended jobs if too many of those have failed, or nil.
func abnormalOutcomes(ended []broker.Job, now time.Time) []broker.Job {
	until := func(stops func(broker.Job) bool) []broker.Job {
		if at := slices.IndexFunc(ended, stops); at >= 0 {
			return ended[:at]
		}
		return ended
	}
	recent := until(func(job broker.Job) bool { return now.Sub(job.FinishedAt) > failingSpan })
	sustained := until(func(job broker.Job) bool { return now.Sub(job.FinishedAt) > alertSpan })
	streak := until(func(job broker.Job) bool { return job.Status != broker.JobFailed }) // shows a new fault at once, and any on a quiet queue
	switch {
	case tallyOf(recent).isAbnormal():
		return recent
	case tallyOf(recent).exceedsShare() && tallyOf(sustained).isAbnormal():
		return sustained
	case tallyOf(streak).isAbnormal():
		return streak
	}
	return nil
}

// successesNeeded returns how many new jobs would make the failures normal. Jobs that began before all failed ones do not count, or a queue whose
// workflows wait would count each success twice.
func successesNeeded(ended []broker.Job) int {
	first := int64(math.MaxInt64)
	for i := range ended {
		if ended[i].Status == broker.JobFailed {
			first = min(first, ended[i].SequenceNumber)
		}
	}
	t := tallyOf(slices.DeleteFunc(slices.Clone(ended), func(job broker.Job) bool { return job.SequenceNumber < first }))
	needed := 1
	for (jobTally{t.all + needed, t.failed}).isAbnormal() {
		needed++
	}
	return needed
}
