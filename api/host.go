package api

import (
	"slices"

	"parley/internal/model"
)

// Host is a live host with its queue monitors.
type Host struct {
	Name     string        `json:"host"`
	Monitors []HostMonitor `json:"monitors"`
}

// HostDifference is a setting in which the config files of running hosts differ.
type HostDifference struct {
	Setting string
	Values  []HostValue
}

// HostValue is one value of a HostDifference. Free text is only described, since it may hold a credential.
type HostValue struct {
	Value string
	Hosts []string
}

// NewHostMonitor converts the monitor m of a host.
func NewHostMonitor(host string, m *model.MonitorReport) HostMonitor {
	return HostMonitor{
		Host: host, Name: m.Queue, Plugin: m.Plugin, SHA256: m.Digest, Refused: m.Refused, Refusal: m.Refusal, OnTrial: m.OnTrial,
		CanaryUnits: m.Canary.Units, CanaryFailed: m.Canary.Failed, KeptUnits: m.Current.Units, KeptFailed: m.Current.Failed,
		State: m.State, QueueOff: m.Off, Paused: m.Paused, MaxQueueReaders: m.MaxReaders, Readers: m.Readers, Slots: m.Slots, Running: m.Running,
		Waiting: m.Waiting, ReadersStarted: m.ReadersStarted, ReadersStopped: m.ReadersStopped, LimitReached: m.LimitReached, Errors: m.Errors,
		LeaseLosses: m.LeaseLosses, Attempts: m.Units, Committed: m.Committed, RolledBack: m.RolledBack, DeadLettered: m.DeadLettered, Lost: m.Lost,
		Postponed: m.Postponed, Recess: m.Recess, RecessEnds: Time(m.RecessEnds), LastError: m.LastError,
		LastActivated: Time(m.LastActivated), LastEmpty: Time(m.LastEmpty),
	}
}

// StateText is the monitor's state, with the reason if it starts nothing.
func (m *HostMonitor) StateText() string {
	return MonitorStateText(&model.MonitorReport{State: m.State, Off: m.QueueOff, Paused: m.Paused, Recess: m.Recess})
}

// monitorStates are ordered from least to most active.
var monitorStates = []string{"INACTIVE", "NOTIFIED", "RECEIVES_OCCURRING"}

// NewActivation summarizes the monitors of one queue. It returns nil if there are none.
func NewActivation(monitors []HostMonitor) *Activation {
	if len(monitors) == 0 {
		return nil
	}
	a := Activation{Monitors: monitors}
	for i := range monitors {
		m := &monitors[i]
		if slices.Index(monitorStates, m.State) > slices.Index(monitorStates, a.State) {
			a.State = m.State
		}
		a.Running += m.Running
		if a.Recess == "" {
			a.Recess = m.Recess
		}
	}
	return &a
}

// MonitorsByQueue indexes the monitors of hosts by the path that they serve.
func MonitorsByQueue(hosts []Host) map[string][]HostMonitor {
	byQueue := map[string][]HostMonitor{}
	for _, h := range hosts {
		for _, m := range h.Monitors {
			byQueue[m.Name] = append(byQueue[m.Name], m)
		}
	}
	return byQueue
}
