package admin

import (
	"context"
	"time"

	"parley/api"
	"parley/broker"
)

// Hosts returns the hosts that sent a heartbeat recently, by name.
func (a *Admin) Hosts(ctx context.Context) ([]api.Host, error) {
	reports, err := a.broker.ListHosts(ctx)
	hosts := make([]api.Host, len(reports))
	for i, report := range reports {
		hosts[i].Name = report.Name
		for k := range report.Monitors {
			hosts[i].Monitors = append(hosts[i].Monitors, api.NewHostMonitor(report.Name, &report.Monitors[k]))
		}
	}
	return hosts, err
}

// History returns recent traffic. Hosts record it; see RecordHistory.
func (a *Admin) History(ctx context.Context, req api.HistoryRequest) (broker.TrafficHistory, error) {
	for _, r := range broker.HistoryResolutions() {
		if req.Span > 0 && req.Span <= time.Duration(r.Points)*r.Step {
			r.Points = int((req.Span + r.Step - 1) / r.Step)
			return a.broker.ReadHistory(ctx, r, req.Queues...)
		}
	}
	return broker.TrafficHistory{}, broker.ErrInvalid.With("traffic history covers at most 24 hours, got %v", req.Span)
}

// RecordHistory takes the traffic sample that is due, if no host has. Call it every second to keep the history going while no host is up.
func (a *Admin) RecordHistory(ctx context.Context) error { return a.broker.RecordHistory(ctx) }

// Monitor returns the counts and activation of every queue, each followed by its dead-letter queue if a plugin handles that.
// If some queues cannot be read, it returns the others and an error.
func (a *Admin) Monitor(ctx context.Context) ([]api.QueueMonitor, error) {
	hosts, err := a.Hosts(ctx)
	if err != nil {
		return nil, err
	}
	monitors := api.MonitorsByQueue(hosts)
	queues, failed := a.queueInfos(ctx)
	var samples []api.QueueMonitor
	for i := range queues {
		q := &queues[i]
		samples = append(samples, api.QueueMonitor{
			Time: api.Time(q.At), Name: q.Name, Status: string(q.Status), Readers: q.Readers, Counts: api.Counts(q.Counts),
			Activation: api.NewActivation(monitors[q.Name]), Info: q,
		})
		path := broker.FormatDeadLetterPath(q.Name)
		if len(monitors[path]) == 0 {
			continue
		}
		dead := api.QueueMonitor{Time: api.Time(q.At), Name: path, Status: string(broker.QueueActive), Counts: api.Counts(q.DeadLetters), Activation: api.NewActivation(monitors[path])}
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
