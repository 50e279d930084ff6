package cli

import (
	"fmt"
	"time"

	"parley/api"
	"parley/broker"
	"parley/host"
)

// hostMonitor is the queue monitor of one host.
type hostMonitor struct {
	host string
	broker.MonitorReport
}

// byQueue sorts the monitors of all hosts by queue.
func byQueue(reports []broker.HostReport) map[string][]hostMonitor {
	m := map[string][]hostMonitor{}
	for _, h := range reports {
		for _, r := range h.Monitors {
			m[r.Queue] = append(m[r.Queue], hostMonitor{h.Name, r})
		}
	}
	return m
}

// newHostMonitorJSON adds the host to what it published.
func newHostMonitorJSON(m *hostMonitor) api.HostMonitor {
	return api.HostMonitor{
		Host: m.host, Name: m.Queue, Plugin: m.Plugin, SHA256: m.Digest, Refused: m.Refused, Refusal: m.Refusal, OnTrial: m.OnTrial, CanaryUnits: m.Canary.Units, CanaryFailed: m.Canary.Failed, KeptUnits: m.Current.Units, KeptFailed: m.Current.Failed, State: m.State, QueueOff: m.Off, Paused: m.Paused, MaxQueueReaders: m.MaxReaders, Readers: m.Readers, Slots: m.Slots, Running: m.Running, Waiting: m.Waiting, ReadersStarted: m.ReadersStarted,
		ReadersStopped: m.ReadersStopped, LimitReached: m.LimitReached, Errors: m.Errors, LeaseLosses: m.LeaseLosses, Attempts: m.Units, Committed: m.Committed, RolledBack: m.RolledBack, DeadLettered: m.DeadLettered, Lost: m.Lost, Postponed: m.Postponed, Recess: m.Recess, RecessEnds: api.Time(m.RecessEnds), LastError: m.LastError,
		LastActivated: api.Time(m.LastActivated), LastEmpty: api.Time(m.LastEmpty),
	}
}

// newActivationJSON is nil when no host has a monitor.
func newActivationJSON(monitors []hostMonitor) *api.Activation {
	if len(monitors) == 0 {
		return nil
	}
	rank := map[string]int{string(host.Inactive): 1, string(host.Notified): 2, string(host.ReceivesOccurring): 3}
	var a api.Activation
	for i := range monitors {
		m := &monitors[i]
		if rank[m.State] > rank[a.State] {
			a.State = m.State
		}
		a.Running += m.Running
		a.Monitors = append(a.Monitors, newHostMonitorJSON(m))
		if a.Recess == "" {
			a.Recess = m.Recess
		}
	}
	return &a
}

// perHost shows every monitor of every host.
func (m *monitor) perHost(now time.Time, reports []broker.HostReport) error {
	p := m.out.rows(m.cmd, "HOST", "QUEUE", "PLUGIN", "VERSION", "STATE", "MAX", "READERS", "RUNNING", "STARTED", "LIMITED", "ERRORS", "LOST",
		"ATTEMPTS", "COMMITTED", "ROLLED BACK", "DEAD", "LAST ACTIVATED", "LAST EMPTY", "LAST ERROR")
	for _, h := range reports {
		for _, r := range h.Monitors {
			j := newHostMonitorJSON(&hostMonitor{h.Name, r})
			p.row(struct {
				Time api.Time `json:"time"`
				api.HostMonitor
			}{api.Time(now), j}, h.Name, r.Queue, r.Plugin, versionText(&r), api.MonitorStateText(&r), r.MaxReaders, r.Readers, r.Running, r.ReadersStarted, r.LimitReached,
				r.Errors, r.Lost, r.Units, r.Committed, r.RolledBack, r.DeadLettered, r.LastActivated, r.LastEmpty, r.LastError)
		}
	}
	return p.end("no host publishes a queue monitor in namespace " + m.client.opt.namespace)
}

// versionText is the version that runs, and beside it one that should and cannot.
func versionText(m *broker.MonitorReport) string {
	switch {
	case m.Refused != "":
	case m.OnTrial == "":
		return broker.ShortDigest(m.Digest)
	case m.Canary.Units+m.Current.Units == 0:
		return broker.ShortDigest(m.Digest) + " (on trial: " + broker.ShortDigest(m.OnTrial) + ")"
	default:
		return fmt.Sprintf("%s failed %s (canary %s: %s)", broker.ShortDigest(m.Digest), api.Failures(m.Current.Units, m.Current.Failed), broker.ShortDigest(m.OnTrial), api.Failures(m.Canary.Units, m.Canary.Failed))
	}
	return broker.ShortDigest(m.Digest) + " (" + broker.ShortDigest(m.Refused) + " cannot run)"
}
