package convert

import (
	"cmp"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

// HostMonitor converts the monitor m of a host.
func HostMonitor(host string, m *model.MonitorReport) api.HostMonitor {
	return api.HostMonitor{
		Host: host, Name: m.Queue, Plugin: m.Plugin, SHA256: m.Digest, Refused: m.Refused, Refusal: m.Refusal, OnTrial: m.OnTrial,
		CanaryUnits: m.Canary.Units, CanaryFailed: m.Canary.Failed, KeptUnits: m.Current.Units, KeptFailed: m.Current.Failed,
		State: m.State, QueueOff: m.Off, Paused: m.Paused, MaxQueueReaders: m.MaxReaders, Readers: m.Readers, Slots: m.Slots, Running: m.Running,
		Waiting: m.Waiting, ReadersStarted: m.ReadersStarted, ReadersStopped: m.ReadersStopped, LimitReached: m.LimitReached, Errors: m.Errors,
		LeaseLosses: m.LeaseLosses, Attempts: m.Units, Committed: m.Committed, RolledBack: m.RolledBack, DeadLettered: m.DeadLettered, Lost: m.Lost,
		Postponed: m.Postponed, Recess: m.Recess, RecessEnds: api.Time(m.RecessEnds), LastError: m.LastError,
		LastActivated: api.Time(m.LastActivated), LastEmpty: api.Time(m.LastEmpty),
	}
}

// monitorStates are ordered from least to most active.
var monitorStates = []string{"INACTIVE", "NOTIFIED", "RECEIVES_OCCURRING"}

// Activation summarizes the monitors of one queue. It returns nil if there are none.
func Activation(monitors []api.HostMonitor) *api.Activation {
	if len(monitors) == 0 {
		return nil
	}
	a := api.Activation{Monitors: monitors}
	for i := range monitors {
		m := &monitors[i]
		if slices.Index(monitorStates, m.State) > slices.Index(monitorStates, a.State) {
			a.State = m.State
		}
		a.Running += m.Running
		a.Recess = cmp.Or(a.Recess, m.Recess)
	}
	return &a
}

// MonitorsByQueue indexes the monitors of hosts by the path that they serve.
func MonitorsByQueue(hosts []api.Host) map[string][]api.HostMonitor {
	byQueue := map[string][]api.HostMonitor{}
	for _, h := range hosts {
		for _, m := range h.Monitors {
			byQueue[m.Name] = append(byQueue[m.Name], m)
		}
	}
	return byQueue
}

// SortIncidents puts the system's before those that are a plugin's own, the worst of each first, and otherwise keeps their order.
func SortIncidents(incidents []api.Incident) {
	worstFirst := []string{api.HealthOff, api.HealthBlocked, api.HealthDisabled, api.HealthNoHost, api.HealthLagging, api.HealthFailing, api.HealthLowMemory, api.HealthUnknown}
	rank := func(i api.Incident) int {
		if i.IsPluginsOwn {
			return len(worstFirst) + slices.Index(worstFirst, i.Health)
		}
		return slices.Index(worstFirst, i.Health)
	}
	slices.SortStableFunc(incidents, func(a, b api.Incident) int { return rank(a) - rank(b) })
}

// AuditSummary summarizes r.
func AuditSummary(r broker.AuditReport) api.AuditSummary {
	return api.AuditSummary{
		Queues: r.Queues, Messages: r.Messages, Conversations: r.Conversations, Differences: len(r.Differences), Repaired: len(r.Repaired),
		Unsettled: append([]string{}, r.Unsettled...),
	}
}

// AuditDifference converts d. outcome is "wrong" or "repaired".
func AuditDifference(d broker.Difference, outcome string) api.AuditDifference {
	return api.AuditDifference{Queue: d.Queue, Rule: d.Rule, Want: d.Want, Got: d.Got, Outcome: outcome}
}
