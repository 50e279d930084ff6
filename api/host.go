package api

import "parley/internal/model"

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

// StateText is the monitor's state, with the reason if it starts nothing.
func (m *HostMonitor) StateText() string {
	return model.MonitorStateText(&model.MonitorReport{State: m.State, Off: m.QueueOff, Paused: m.Paused, Recess: m.Recess})
}
