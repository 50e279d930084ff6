package admin

import (
	"context"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
)

// Hosts returns the hosts that sent a heartbeat recently, by name.
func (a *Admin) Hosts(ctx context.Context) ([]api.Host, error) {
	if err := mayList(ctx); err != nil {
		return nil, err
	}
	reports, err := a.broker.ListHosts(ctx)
	p, hosts := principal(ctx), make([]api.Host, 0, len(reports))
	isStillOff := a.offQueues(ctx)
	for _, report := range reports {
		host := api.Host{Name: report.Name, Monitors: []api.HostMonitor{}}
		for k := range report.Monitors {
			if m := &report.Monitors[k]; p.InScope(m.Queue) {
				monitor := convert.HostMonitor(report.Name, m)
				monitor.QueueOff = m.Off && isStillOff(m.Queue)
				host.Monitors = append(host.Monitors, monitor)
			}
		}
		if p.Unscoped() || len(host.Monitors) > 0 {
			hosts = append(hosts, host)
		}
	}
	return hosts, err
}

// offQueues checks what hosts report, because a host learns only with its next message that a queue was enabled.
func (a *Admin) offQueues(ctx context.Context) func(path string) bool {
	isOff := map[string]bool{}
	return func(path string) bool {
		if _, isKnown := isOff[path]; !isKnown {
			q, err := a.broker.Queue(ctx, broker.ParsePath(path).Entity)
			isOff[path] = err != nil || !q.Status.CanReceive()
		}
		return isOff[path]
	}
}

// History returns recent traffic. Hosts record it; see RecordHistory. A scoped principal gets no Total.
func (a *Admin) History(ctx context.Context, req api.HistoryRequest) (broker.TrafficHistory, error) {
	if err := mayRead(ctx, req.Queues...); err != nil {
		return broker.TrafficHistory{}, err
	}
	r, err := resolutionFor(req.Span)
	if err != nil {
		return broker.TrafficHistory{}, err
	}
	history, err := a.broker.ReadHistory(ctx, r, req.Queues...)
	if !principal(ctx).Unscoped() {
		history.Total = nil
	}
	return history, err
}

// RecordHistory takes the traffic sample that is due, if no host has. Call it every second to keep the history going while no host is up.
func (a *Admin) RecordHistory(ctx context.Context) error {
	if err := mayManage(ctx, wholeNamespace); err != nil {
		return err
	}
	return a.broker.RecordHistory(ctx)
}

// Monitor returns the counts, activation and incidents of every queue, each followed by its dead-letter queue if a plugin handles that.
// If some queues cannot be read, it returns the others and an error.
func (a *Admin) Monitor(ctx context.Context) ([]api.QueueMonitor, error) {
	hosts, err := a.Hosts(ctx)
	if err != nil {
		return nil, err
	}
	monitors := convert.MonitorsByQueue(hosts)
	queues, failed := a.Queues(ctx)
	var samples []api.QueueMonitor
	for i := range queues {
		q := queues[i].Info
		sample := api.QueueMonitor{
			Time: api.Time(q.At), Name: q.Name, Status: string(q.Status), Readers: q.Readers, Counts: api.Counts(q.Counts),
			Activation: convert.Activation(monitors[q.Name]), Info: q,
		}
		if len(queues[i].Incidents) > 0 {
			sample.Incidents = &queues[i].Incidents
		}
		samples = append(samples, sample)
		path := broker.FormatDeadLetterPath(q.Name)
		if len(monitors[path]) == 0 {
			continue
		}
		dead := api.QueueMonitor{Time: api.Time(q.At), Name: path, Status: string(broker.QueueActive), Counts: api.Counts(q.DeadLetters), Activation: convert.Activation(monitors[path])}
		if q.Status == broker.QueueDisabled { // any other status leaves dead letters to be received (ES-4)
			dead.Status = string(q.Status)
		}
		for k := range monitors[path] {
			dead.Readers += monitors[path][k].Slots
		}
		samples = append(samples, dead)
	}
	return samples, failed
}
