package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/api"
	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/diagnose/activity"
	"parley/internal/diagnose/bottleneck"
	"parley/internal/diagnose/stranded"
	"parley/internal/model"
	"parley/internal/text/english"
)

// evidence is what the diagnosis of a queue needs beyond its counts.
type evidence struct {
	monitors        []model.MonitorReport
	isOfTemplate    bool
	withdrawn       []model.HeldVersion
	unanswered      stranded.Requests
	jobs            failingJobs
	postponed       *stranded.Postponement
	blockedSchedule *stranded.BlockedSchedule
	loneFailure     *broker.Job
	poison          *broker.Message // that has turned a service's queue OFF
	longAttempt     *stranded.Attempt
	traffic         broker.Traffic   // of the last inflowSpan
	lostWorker      string           // that has polled it, and is unresponsive
	plugin          api.PluginDetail // its statistics of the last inflowSpan
	lastError       string           // of its plugin, in that time
	deadJobs        int64            // that keep their ids
	hasDeadWorkflow bool             // the newest failed job is one
	deadReason      string           // the most frequent one
	deadError       string           // of the newest dead letter, if there are few
	err             error            // why some of it is missing

	finishesNothing bool // its consumers are busy, and no attempt has ended lately
	isIncomplete    bool // examineTime was over
}

// examineTime bounds the reading of evidence, since an outage may make thousands of queues suspicious at once. The rest are judged by their counts,
// and are unknown rather than healthy.
const examineTime = 1500 * time.Millisecond

// examiner reads evidence, but only where the counts of a queue give a reason to.
type examiner struct {
	admin     *Admin
	withdrawn func() (map[string][]model.HeldVersion, error)
	workers   func() ([]redisbroker.WorkerReport, error)
	deadline  time.Time
}

func (a *Admin) newExaminer(ctx context.Context) *examiner {
	return &examiner{
		admin: a, deadline: time.Now().Add(examineTime),
		workers:   sync.OnceValues(func() ([]redisbroker.WorkerReport, error) { return a.broker.ListWorkers(ctx) }),
		withdrawn: sync.OnceValues(func() (map[string][]model.HeldVersion, error) { return stranded.Jobs(ctx, a.broker) }),
	}
}

// examine also corrects q.RecentDead, and q.HeldBack if slow calls or blocked handlers are what keeps the readers busy.
func (x *examiner) examine(ctx context.Context, q *api.Queue, monitors []model.MonitorReport, traffic broker.Traffic) *evidence {
	e := &evidence{monitors: monitors, traffic: traffic}
	note := func(err error) {
		if broker.KindOf(err) != broker.ErrorNotFound { // else the queue was just deleted
			e.err = cmp.Or(e.err, err)
		}
	}
	var err error
	e.unanswered, err = x.admin.requests.Find(ctx, x.admin.broker, q.Info, x.deadline)
	note(err)
	if bottleneck.IsPoisoned(q.Info) && q.Info.Disabled != nil && len(q.Services) > 0 {
		e.poison, err = x.admin.poisonMessage(ctx, q.Info)
		note(err)
	}
	if q.Info.Jobs.On() {
		withdrawn, err := x.withdrawn()
		e.withdrawn = withdrawn[q.Name]
		note(err)
	}
	hasFailedWorkflow := !q.Info.WorkflowFailedAt.IsZero() && q.Info.At.Sub(q.Info.WorkflowFailedAt) < inflowSpan
	lacksReaders := q.HeldBack != nil && q.HeldBack.Setting == "max_queue_readers"
	hasPostponed := slices.ContainsFunc(monitors, func(m model.MonitorReport) bool { return m.Postponed > 0 })
	needsStatistics := lacksReaders || q.RecentDead > 0 || q.Counts.Retrying > 0 && (traffic.Failed >= severalFailures || hasPostponed)
	mayHaveDeadJobs := q.Info.Jobs.On() && q.Counts.DeadLetter > 0
	e.isIncomplete = e.unanswered.IsPartial && len(e.unanswered.Initiators) == 0
	if time.Now().After(x.deadline) {
		e.isIncomplete = e.isIncomplete || hasFailedWorkflow || needsStatistics || mayHaveDeadJobs || stranded.MayStall(q.Info) ||
			len(q.Info.Skipping) > 0 || stranded.MayHaveLoneFailure(q.Info)
		return e
	}
	if hasFailedWorkflow {
		e.jobs, err = x.admin.findFailingJobs(ctx, q.Info)
		note(err)
	}
	e.postponed, err = stranded.Postponed(ctx, x.admin.broker, q.Info)
	note(err)
	e.blockedSchedule, err = stranded.FindBlockedSchedule(ctx, x.admin.broker, q.Info)
	note(err)
	e.loneFailure, err = stranded.FindLoneFailure(ctx, x.admin.broker, q.Info)
	note(err)
	e.longAttempt, err = stranded.LongAttempt(ctx, x.admin.broker, q.Info, monitors)
	note(err)
	if q.HeldBack != nil && q.HeldBack.Limit == bottleneck.NoConsumer {
		workers, err := x.workers()
		note(err)
		if at := slices.IndexFunc(workers, func(w redisbroker.WorkerReport) bool { return w.Queue == q.Name && !w.IsOnline }); at >= 0 {
			e.lostWorker = workers[at].Name
		} else {
			e.isOfTemplate = x.admin.broker.TemplatePlugins().Has(q.Name)
		}
	}
	if q.RecentDead > 0 || mayHaveDeadJobs {
		note(x.admin.readDeadLetters(ctx, q, e))
	}
	if needsStatistics {
		note(x.admin.readStatistics(ctx, q, e))
	}
	if slow := slowestDestination(&e.plugin); lacksReaders && slow != nil {
		q.HeldBack = &api.HeldBack{Limit: bottleneck.Readers, Setting: q.HeldBack.Setting, Detail: fmt.Sprintf(
			slowCallsPrefix+"%s to %s take %s each, and keep its readers busy; repair that service, or if this is its usual speed, raise max_queue_readers",
			monitors[0].Plugin, slow.Destination, english.Seconds(slow.Mean))}
	} else if q.HeldBack != nil && q.HeldBack.Limit == bottleneck.Readers {
		if e.finishesNothing, err = x.admin.finishesNothing(ctx, q.Info); e.finishesNothing {
			q.HeldBack = &api.HeldBack{Limit: bottleneck.Readers, Setting: q.HeldBack.Setting, Detail: "its handlers hold " + english.Plural(q.Counts.Locked, "message") +
				" and have finished none lately; find what they wait for, such as a database lock, and raise " + q.HeldBack.Setting + " only if they always take so long"}
		}
		note(err)
	}
	return e
}

// finishesNothing reports whether no attempt has ended in the last two samples of the traffic, although messages have waited for as long.
func (a *Admin) finishesNothing(ctx context.Context, q *broker.QueueInfo) (bool, error) {
	const samples = 2
	if q.LongestWait() < samples*model.HistoryInterval {
		return false, nil
	}
	latest := model.HistoryResolution{Step: model.HistoryInterval, Points: samples}
	return stranded.HadNoTraffic(ctx, a.broker, q.Name, latest, func(t broker.Traffic) bool { return t.Committed+t.Failed > 0 })
}

func (a *Admin) readDeadLetters(ctx context.Context, q *api.Queue, e *evidence) error {
	whole, err := a.broker.Queue(ctx, q.Name)
	unrepaired, hasEdited := q.Counts.DeadLetter, false
	for _, r := range whole.DeadReasons {
		switch {
		case r.Now == 0:
		case r.Reason == model.ReasonEdited: // the original of a repair, which was counted as new once more
			unrepaired, hasEdited = unrepaired-r.Now, true
		case r.Reason == model.ReasonJobNotFound || r.Reason == model.ReasonJobEnded: // signals
			e.deadJobs, e.deadReason = e.deadJobs-r.Now, cmp.Or(e.deadReason, r.Reason)
		default:
			e.deadReason = cmp.Or(e.deadReason, r.Reason)
		}
	}
	if hasEdited && q.ForwardDeadTo == "" && len(q.DeadBy) == 0 {
		q.RecentDead = min(q.RecentDead, unrepaired+q.Counts.TransferDeadLetter)
	}
	if err == nil {
		e.deadError, err = a.newestDeadError(ctx, q)
	}
	if err != nil || !q.Info.Jobs.On() {
		e.deadJobs = 0
		return err
	}
	page, err := a.broker.ListJobs(ctx, q.Name, broker.JobFailed, "", 1)
	e.deadJobs = min(e.deadJobs+unrepaired, page.Counts[broker.JobFailed])
	e.hasDeadWorkflow = len(page.Jobs) > 0 && page.Jobs[0].Version+page.Jobs[0].WaitsFor != ""
	return err
}

// newestDeadError returns "" for many dead letters, which would take long to read. The plugin's latest error is then likely to be theirs.
func (a *Admin) newestDeadError(ctx context.Context, q *api.Queue) (text string, err error) {
	const few = 50
	if q.Counts.DeadLetter == 0 || q.Counts.DeadLetter > few {
		return "", nil
	}
	var newest time.Time
	err = a.broker.WalkDead(ctx, q.Name, model.DeadLetterWalk{Most: few}, func(m *broker.Message) bool {
		if !m.Dead.At.Before(newest) && m.Dead.Reason != model.ReasonEdited {
			newest, text = m.Dead.At, cmp.Or(m.Dead.LastError, m.Dead.Description, m.Dead.Reason)
		}
		return true
	})
	text, _, _ = strings.Cut(text, "\n") // a stack trace may follow
	return text, err
}

// readStatistics takes the traffic for them on a queue that only workers serve.
func (a *Admin) readStatistics(ctx context.Context, q *api.Queue, e *evidence) error {
	e.plugin.Total = api.PluginStats{Messages: e.traffic.Committed + e.traffic.Failed, Failed: e.traffic.Failed}
	if len(e.monitors) > 0 {
		resolution, _ := resolutionFor(inflowSpan) // it is within a day
		history, err := activity.ReadHistory(ctx, a.broker.Activity(), e.monitors[0].Plugin, resolution, func(queue string) bool { return queue == q.Name })
		if err != nil {
			return err
		}
		e.plugin = history.Detail(e.monitors)
	}
	var undecodable error
	err := a.broker.Activity().Scan(ctx, activity.FailureLog(q.Name), "", func(newest model.ActivityEntry) bool {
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
