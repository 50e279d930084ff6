package api

import (
	"parley/broker"
	"parley/internal/model"
)

// QueueMonitor is a sample of one queue's counts and activation.
type QueueMonitor struct {
	Time      Time     `json:"time"`
	Name      string   `json:"queue"`
	Status    string   `json:"status"`
	Readers   int      `json:"readers"`
	Counts    Counts   `json:"counts"`
	PerSecond *float64 `json:"total_change_per_second"` // null in the first sample

	Activation *Activation `json:"activation"`          // null if no host runs a plugin on it
	Incidents  *[]Incident `json:"incidents,omitempty"` // the worst first, or nil; the pointer is part of the wire form of --remote

	Info *broker.QueueInfo `json:"-"` // nil for a dead-letter queue
}

// Activation is the activation of one queue on all hosts.
type Activation struct {
	State    string        `json:"state"` // the most active state among its monitors
	Running  int           `json:"running"`
	Recess   string        `json:"recess"` // why a plugin cannot handle messages, if so
	Monitors []HostMonitor `json:"monitors"`
}

// HostMonitor is the activation of one queue on one host. Counters start when the host does.
type HostMonitor struct {
	Host            string `json:"host"`
	Name            string `json:"queue"`
	Plugin          string `json:"plugin"`
	SHA256          string `json:"sha256"`
	Refused         string `json:"refused_sha256"` // the deployed version, if this host cannot run it
	Refusal         string `json:"refusal"`
	OnTrial         string `json:"trial_sha256"` // the version of the canary or shadow, if any
	CanaryUnits     int64  `json:"canary_units"`
	CanaryFailed    int64  `json:"canary_failed"`
	KeptUnits       int64  `json:"kept_units"`
	KeptFailed      int64  `json:"kept_failed"`
	State           string `json:"state"`
	QueueOff        bool   `json:"queue_off"`
	Paused          bool   `json:"paused"`
	MaxQueueReaders int    `json:"max_queue_readers"`
	Readers         int    `json:"readers"`
	Slots           int    `json:"slots"`
	Running         int    `json:"running"`
	Waiting         int64  `json:"waiting"`
	ReadersStarted  int64  `json:"readers_started"`
	ReadersStopped  int64  `json:"readers_stopped"`
	LimitReached    int64  `json:"limit_reached"`
	Errors          int64  `json:"errors"`
	LeaseLosses     int64  `json:"lease_losses"`
	Attempts        int64  `json:"attempts"`
	Committed       int64  `json:"committed"` // messages, like the next four
	RolledBack      int64  `json:"rolled_back"`
	DeadLettered    int64  `json:"dead_lettered"`
	Lost            int64  `json:"lost"`
	Postponed       int64  `json:"postponed"`
	Recess          string `json:"recess"`
	RecessEnds      Time   `json:"recess_ends_time"`
	LastError       string `json:"last_error"`
	LastActivated   Time   `json:"last_activated_time"`
	LastEmpty       Time   `json:"last_empty_time"`
}

// StateText returns the state, with the reason if the plugin cannot handle messages.
func (a *Activation) StateText() string {
	return model.MonitorStateText(&model.MonitorReport{State: a.State, Recess: a.Recess})
}
