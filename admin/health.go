package admin

import (
	"context"
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/diagnose/bottleneck"
	"parley/internal/model"
	"parley/internal/model/convert"
)

const (
	lagThreshold = time.Minute     // the wait for a worker at which a queue is lagging
	inflowSpan   = 5 * time.Minute // over which failures are counted
)

// describeQueues adds to each queue its hosts, its incidents and its health. all has the other queues too, or is nil.
func (a *Admin) describeQueues(ctx context.Context, infos, all []broker.QueueInfo) ([]api.Queue, error) {
	hosts, err := a.broker.ListHosts(ctx)
	if err != nil {
		return nil, err
	}
	names := convert.All(infos, func(q *broker.QueueInfo) string { return q.Name })
	if err := a.addIdleMonitors(ctx, hosts, names); err != nil {
		return nil, err
	}
	workers, err := a.broker.WorkersOf(ctx, names)
	if err != nil {
		return nil, err
	}
	serving, monitors := map[string][]string{}, map[string][]model.MonitorReport{}
	for _, h := range hosts {
		for _, m := range h.Monitors {
			if !principal(ctx).Unscoped() {
				m.MemoryHolders = "" // it names the plugins of other scopes
			}
			monitors[m.Queue], serving[m.Queue] = append(monitors[m.Queue], m), append(serving[m.Queue], h.Name)
		}
	}
	queues, inbound := make([]api.Queue, len(infos)), transmissionsByTarget(all)
	ofTopic := map[string]incidentList{}
	for i := range all {
		if topic, _, isSubscription := broker.SplitSubscription(all[i].Name); isSubscription {
			ofTopic[topic] = append(ofTopic[topic], fullness(&all[i])...)
		}
	}
	cycles := bottleneck.Cycles(all)
	var mayHaveFailed []string
	for i := range infos {
		q := &queues[i]
		*q = convert.Queue(&infos[i])
		q.QueueState = convert.QueueState(q.Info, serving)
		q.Workers = workers[q.Name]
		heldBack := bottleneck.Find(q.Info, monitors[q.Name], len(q.Workers) > 0)
		heldBack.Follow(all, cycles[q.Name])
		q.HeldBack = (*api.HeldBack)(heldBack)
		for _, target := range append([]string{queueTarget + q.Name}, q.Services...) {
			q.Inbound += inbound[target]
		}
		if mayHaveDeadLetters(q) || q.Counts.Retrying > 0 {
			mayHaveFailed = append(mayHaveFailed, q.Name)
		}
	}
	var recent broker.TrafficHistory
	if len(mayHaveFailed) > 0 {
		if recent, err = a.History(ctx, api.HistoryRequest{Span: inflowSpan, Queues: mayHaveFailed}); err != nil {
			return nil, err
		}
	}
	memoryOf, examiner := a.memoryByQueue(ctx), a.newExaminer(ctx)
	for i := range queues {
		q := &queues[i]
		var traffic broker.Traffic
		for _, t := range recent.Queues[q.Name] {
			traffic.Committed, traffic.Failed = traffic.Committed+t.Committed, traffic.Failed+t.Failed
			if mayHaveDeadLetters(q) {
				q.RecentDead += t.DeadLettered
			}
		}
		q.Incidents = slices.Concat(ofTopic[q.Name], backpressure(q, cycles[q.Name]))
		setHealth(q, examiner.examine(ctx, q, monitors[q.Name], traffic))
		addMemoryHealth(q, memoryOf(q.Name))
		q.Template = a.broker.TemplatePlugins().GroupOf(q.Name)
		markPluginsOwn(q, monitors[q.Name])
	}
	return queues, nil
}

// markPluginsOwn leaves to the system what its hosts cause, and a queue that is full while the system does not consume it.
func markPluginsOwn(q *api.Queue, monitors []model.MonitorReport) {
	ofHosts := fetchFailure(q, monitors)
	isUnserved := len(ofHosts) > 0 || q.Info.IsFenced() || slices.ContainsFunc(q.Incidents, func(i api.Incident) bool { return i.Health == api.HealthNoHost })
	for k, i := range q.Incidents {
		isSystems := slices.Contains(ofHosts, i) || isUnserved && i.Runbook == runbookFull
		q.Incidents[k].IsPluginsOwn = q.Template != "" && isPluginsOwn(i) && !isSystems
	}
}

// sharedCauses are the sections of the runbook whose causes lie in Redis, a database or another queue.
var sharedCauses = []string{runbookRedisDown, runbookFenced, runbookMaintenance, runbookTransmission, runbookHeldBack, runbookUndelivered}

// isPluginsOwn reports whether the code, the values or the status of a queue's plugin cause an incident. A lack of hosts or of capacity is the system's.
func isPluginsOwn(i api.Incident) bool {
	return (i.StopsWork() || i.Health == api.HealthDisabled || i.Health == api.HealthFailing) && !slices.Contains(sharedCauses, i.Runbook)
}

// mayHaveDeadLetters is false once an operator has resubmitted or purged them all.
func mayHaveDeadLetters(q *api.Queue) bool {
	return q.Counts.DeadLetter+q.Counts.TransferDeadLetter > 0 || q.ForwardDeadTo != "" || len(q.DeadBy) > 0
}

// queueTarget precedes the name of a queue in the target of a transmission. Any other target is a service.
const queueTarget = "queue:"

func targetName(target string) string { return strings.Replace(target, queueTarget, "queue ", 1) }

// transmissionsByTarget counts the messages that their target has rejected for now, or that wait behind such a one.
func transmissionsByTarget(senders []broker.QueueInfo) map[string]int64 {
	waiting := map[string]int64{}
	for i := range senders {
		for _, t := range senders[i].Transmit {
			if t.Status != "" {
				waiting[t.Target] += t.Waiting
			}
		}
	}
	return waiting
}

// setHealth adds to the incidents of q, and gives it the health of the worst.
func setHealth(q *api.Queue, found *evidence) {
	q.Incidents = slices.Concat(stoppages(q, found), q.Incidents, delays(q, found), failures(q, found), stalls(q, found), rareStops(q, found))
	convert.SortIncidents(q.Incidents)
	if q.Health, q.HealthDetail = api.HealthOK, ""; len(q.Incidents) > 0 {
		q.Health, q.HealthDetail = q.Incidents[0].Health, q.Incidents[0].Cause
	}
}

// addMemoryHealth replaces the health of q if its server's memory is the worse trouble. The incident is the namespace's.
func addMemoryHealth(q *api.Queue, memory model.ServerMemory) {
	switch warning := memoryWarning(memory); {
	case isFull(memory) && q.Health != api.HealthOff && q.Health != api.HealthBlocked:
		q.Health, q.HealthDetail = api.HealthBlocked, warning+"; "+memoryAdvice
	case warning != "" && (q.Health == api.HealthOK || q.Health == api.HealthUnknown):
		q.Health, q.HealthDetail = api.HealthLowMemory, warning+"; "+memoryAdvice
	}
}
