package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/activity"
	"parley/internal/bottleneck"
	"parley/internal/english"
	"parley/internal/stranded"
)

// evidence is what the diagnosis of a queue needs beyond its counts.
type evidence struct {
	monitors   []broker.MonitorReport
	withdrawn  []broker.HeldVersion
	unanswered stranded.Requests
	jobs       jobSample
	plugin     api.PluginDetail // its statistics of the last inflowSpan
	lastError  string           // of its plugin, in that time
	deadReason string           // the most frequent one
	err        error            // why some of it is missing

	isFailureUnsampled bool // a workflow has just failed, and there are no jobs to tell whether that is usual
}

// examineTime bounds the reading of evidence, since an outage may make thousands of queues suspicious at once. The rest are judged by their counts.
const examineTime = 1500 * time.Millisecond

// examiner reads evidence, but only where the counts of a queue give a reason to.
type examiner struct {
	admin     *Admin
	withdrawn func() (map[string][]broker.HeldVersion, error)
	deadline  time.Time
}

func (a *Admin) newExaminer(ctx context.Context) *examiner {
	return &examiner{
		admin: a, deadline: time.Now().Add(examineTime),
		withdrawn: sync.OnceValues(func() (map[string][]broker.HeldVersion, error) { return stranded.Jobs(ctx, a.broker) }),
	}
}

// examine also corrects q.HeldBack if slow calls are what keeps the readers busy.
func (x *examiner) examine(ctx context.Context, q *api.Queue, monitors []broker.MonitorReport) *evidence {
	e := &evidence{monitors: monitors}
	note := func(err error) {
		if broker.KindOf(err) != broker.ErrorNotFound { // else the queue was just deleted
			e.err = cmp.Or(e.err, err)
		}
	}
	var err error
	e.unanswered, err = x.admin.requests.Find(ctx, x.admin.broker, q.Info, x.deadline)
	note(err)
	if q.Info.Jobs.On() {
		withdrawn, err := x.withdrawn()
		e.withdrawn = withdrawn[q.Name]
		note(err)
	}
	hasFailedWorkflow := !q.Info.WorkflowFailedAt.IsZero() && q.Info.At.Sub(q.Info.WorkflowFailedAt) < inflowSpan
	lacksReaders := q.HeldBack != nil && q.HeldBack.Setting == "max_queue_readers"
	needsStatistics := len(monitors) > 0 && (lacksReaders || q.Counts.Retrying+q.RecentDead > 0)
	if time.Now().After(x.deadline) {
		e.isFailureUnsampled = hasFailedWorkflow
		return e
	}
	if hasFailedWorkflow {
		e.jobs, err = x.admin.sampleJobs(ctx, q.Name)
		e.isFailureUnsampled = e.jobs.all == 0 && q.Info.Jobs.Retention < inflowSpan
		note(err)
	}
	if q.RecentDead > 0 {
		whole, err := x.admin.broker.Queue(ctx, q.Name)
		if note(err); len(whole.DeadReasons) > 0 && whole.DeadReasons[0].Now > 0 {
			e.deadReason = whole.DeadReasons[0].Reason
		}
	}
	if needsStatistics {
		note(x.admin.readStatistics(ctx, q, e))
	}
	if slow := slowestDestination(&e.plugin); lacksReaders && slow != nil {
		q.HeldBack = &api.HeldBack{Limit: bottleneck.Readers, Setting: q.HeldBack.Setting, Detail: fmt.Sprintf(
			slowCallsPrefix+"%s to %s take %s each, and keep its readers busy; repair that service, or if this is its usual speed, raise max_queue_readers",
			monitors[0].Plugin, slow.Destination, english.Seconds(slow.Mean))}
	}
	return e
}

func (a *Admin) readStatistics(ctx context.Context, q *api.Queue, e *evidence) error {
	resolution, _ := resolutionFor(inflowSpan) // it is within a day
	history, err := activity.ReadHistory(ctx, a.broker.Activity(), e.monitors[0].Plugin, resolution, func(queue string) bool { return queue == q.Name })
	if err != nil {
		return err
	}
	e.plugin = history.Detail(e.monitors)
	var undecodable error
	err = a.broker.Activity().Scan(ctx, activity.FailureLog(q.Name), "", func(newest broker.ActivityEntry) bool {
		var f api.PluginFailure
		if undecodable = json.Unmarshal(newest.Data, &f); undecodable == nil && q.Info.At.Sub(f.Time.Time()) < inflowSpan {
			e.lastError = cmp.Or(f.Text, f.Reason)
		}
		return false
	})
	return errors.Join(err, undecodable)
}

const (
	slowCall        = time.Second
	slowCallsPrefix = "calls of plugin "
)

// slowestDestination returns the one whose calls are slow and take at least half of the plugin's time, or nil.
func slowestDestination(plugin *api.PluginDetail) (slowest *api.PluginDestination) {
	most := float64(plugin.Total.Attempts) * plugin.Total.P50 / 2
	for i := range plugin.Destinations {
		if d := &plugin.Destinations[i]; d.Mean >= slowCall.Seconds() && d.Mean*float64(d.Calls) >= most {
			slowest, most = d, d.Mean*float64(d.Calls)
		}
	}
	return slowest
}

// jobSample is the newest failed job of a queue, and the jobs that were started before it and have run. Comparing it with the jobs that ended at the same
// time would mislead where failures come at once and successes after a week.
type jobSample struct {
	all, failed int
	inARow      int // failures at its start
	newest      broker.Job
}

const sampledJobs = 40

func (a *Admin) sampleJobs(ctx context.Context, queue string) (s jobSample, err error) {
	failed, err := a.broker.ListJobs(ctx, queue, broker.JobFailed, "", 1)
	if err != nil || len(failed.Jobs) == 0 || failed.Jobs[0].RerunAs != "" {
		return s, err
	}
	s = jobSample{all: 1, failed: 1, inARow: 1, newest: failed.Jobs[0]}
	if isOnlyFailure := failed.Next == ""; isOnlyFailure {
		s.all += int(failed.Counts[broker.JobCompleted] + failed.Counts[broker.JobWaiting] + failed.Counts[broker.JobRunning])
		return s, nil
	}
	before, err := a.broker.ListJobs(ctx, queue, "", failed.Next, sampledJobs-1)
	for i := range before.Jobs {
		job := &before.Jobs[i]
		if job.StartedAt.IsZero() || job.Status == broker.JobCancelled {
			continue
		}
		if s.all++; job.Status == broker.JobFailed && job.RerunAs == "" {
			if s.failed++; s.failed == s.all {
				s.inARow++
			}
		}
	}
	return s, err
}

// isAbnormal is hardly ever true of workflows that decline one order in twenty.
func (s *jobSample) isAbnormal() bool {
	const streak, several = 4, 6
	return s.failed > 0 && s.failed == s.all || s.inARow >= streak || s.failed >= several && 4*s.failed >= s.all
}
