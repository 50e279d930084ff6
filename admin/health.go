package admin

import (
	"context"
	"fmt"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/bottleneck"
	"parley/internal/english"
)

const (
	lagThreshold = time.Minute     // the wait for a worker at which a queue is lagging
	inflowSpan   = 5 * time.Minute // over which new dead letters are counted
)

// describeQueues adds to each queue its hosts and its health.
func (a *Admin) describeQueues(ctx context.Context, infos ...broker.QueueInfo) ([]api.Queue, error) {
	hosts, err := a.broker.ListHosts(ctx)
	if err != nil {
		return nil, err
	}
	names := make([]string, len(infos))
	for i := range infos {
		names[i] = infos[i].Name
	}
	workers, err := a.broker.WorkersOf(ctx, names)
	if err != nil {
		return nil, err
	}
	serving, stalled := map[string][]string{}, map[string]string{}
	monitors := map[string][]broker.MonitorReport{}
	for _, h := range hosts {
		for _, m := range h.Monitors {
			if !principal(ctx).Unscoped() {
				m.MemoryHolders = "" // it names the plugins of other scopes
			}
			monitors[m.Queue] = append(monitors[m.Queue], m)
			if serving[m.Queue] = append(serving[m.Queue], h.Name); m.Recess != "" && stalled[m.Queue] == "" {
				stalled[m.Queue] = "Plugin " + m.Plugin + " cannot run: " + m.Recess
			}
		}
	}
	queues := make([]api.Queue, len(infos))
	var mayHaveFailed []string
	for i := range infos {
		q := &queues[i]
		*q = api.NewQueue(&infos[i])
		q.QueueState = api.NewQueueState(q.Info, serving)
		q.Workers = workers[q.Name]
		q.HeldBack = (*api.HeldBack)(bottleneck.Find(q.Info, monitors[q.Name], len(q.Workers) > 0))
		if q.Counts.DeadLetter+q.Counts.TransferDeadLetter > 0 || q.ForwardDeadTo != "" || len(q.DeadBy) > 0 {
			mayHaveFailed = append(mayHaveFailed, q.Name)
		}
	}
	var recent broker.TrafficHistory
	if len(mayHaveFailed) > 0 {
		if recent, err = a.History(ctx, api.HistoryRequest{Span: inflowSpan, Queues: mayHaveFailed}); err != nil {
			return nil, err
		}
	}
	memoryOf := a.memoryByQueue(ctx)
	for i := range queues {
		q := &queues[i]
		for _, t := range recent.Queues[q.Name] {
			q.RecentDead += t.DeadLettered
		}
		q.Health, q.HealthDetail = healthOf(q, stalled[q.Name])
		addMemoryHealth(q, memoryOf(q.Name))
	}
	return queues, nil
}

// addMemoryHealth replaces the health of q if its server's memory is the worse trouble.
func addMemoryHealth(q *api.Queue, memory broker.ServerMemory) {
	switch warning := memoryWarning(memory); {
	case isFull(memory) && q.Health != api.HealthOff && q.Health != api.HealthBlocked:
		q.Health, q.HealthDetail = api.HealthBlocked, warning+"; "+memoryAdvice
	case warning != "" && q.Health == api.HealthOK:
		q.Health, q.HealthDetail = api.HealthLowMemory, warning+"; "+memoryAdvice
	}
}

// healthOf returns the worst trouble of q. stalled says why its plugin cannot run, if so.
func healthOf(q *api.Queue, stalled string) (health, detail string) {
	d, age := q.Info.Disabled, q.Info.LongestWait()
	switch off := q.Info.Status == broker.QueueOff; {
	case off && d != nil:
		return api.HealthOff, fmt.Sprintf("Message %d failed %s in a row: %s", d.SequenceNumber, english.Plural(d.Failures, "time"), english.Truncate(d.LastError, 300))
	case off:
		return api.HealthOff, "A poison message stopped it"
	case len(q.Blocked) > 0:
		return api.HealthBlocked, q.Blocked[0].Task + " is blocked: " + q.Blocked[0].Reason
	case stalled != "":
		return api.HealthBlocked, stalled
	case q.ParkedGroups > 0:
		return api.HealthBlocked, english.Plural(q.ParkedGroups, "group") + " parked behind dead letters"
	case q.Info.Status != broker.QueueActive && d != nil && d.Client != "":
		return api.HealthDisabled, "Disabled by " + d.Client
	case q.Info.Status != broker.QueueActive:
		return api.HealthDisabled, "Disabled by an operator"
	case q.Counts.Ready > 0 && q.Counts.Locked == 0 && len(q.Hosts)+len(q.Workers)+q.Readers == 0 && q.ForwardTo == "" && q.Info.Topic == nil:
		return api.HealthNoHost, "Messages are ready, and no host has a plugin for this queue"
	case age >= lagThreshold:
		return api.HealthLagging, "The oldest message has waited " + english.Duration(age)
	case q.RecentDead > 0:
		return api.HealthFailing, english.Plural(q.RecentDead, "new dead letter") + " in " + english.Duration(inflowSpan)
	case !q.Info.WorkflowFailedAt.IsZero() && q.Info.At.Sub(q.Info.WorkflowFailedAt) < inflowSpan:
		return api.HealthFailing, "A workflow failed in the last " + english.Duration(inflowSpan)
	}
	return api.HealthOK, ""
}
