package model

import (
	"context"
	"time"
)

// HostReport is the status that a host publishes for operators.
type HostReport struct {
	Name     string // of the host and its process
	Monitors []MonitorReport
	Removed  []string // for PublishHost: queues that the host no longer serves
}

// MonitorReport is the queue monitor of one host on one queue (AC-18). Counters count from the start of the host.
type MonitorReport struct {
	Queue      string `json:"queue"`
	Plugin     string `json:"plugin"`
	Digest     string `json:"digest,omitempty"` // of the module that runs
	State      string `json:"state"`            // INACTIVE, NOTIFIED or RECEIVES_OCCURRING (AC-6)
	Off        bool   `json:"off,omitempty"`
	Paused     bool   `json:"paused,omitempty"` // activation is off
	MaxReaders int    `json:"max"`              // limit on workers across all hosts
	Readers    int    `json:"readers"`          // readers open on this host
	Slots      int    `json:"slots"`            // worker slots granted to this host
	Running    int    `json:"running"`          // attempts that run now
	Waiting    int64  `json:"waiting"`          // ready messages at the last settle-and-fetch call

	ReadersStarted int64 `json:"started"`
	ReadersStopped int64 `json:"stopped"`
	LimitReached   int64 `json:"limited"` // reader starts denied by the limit (AC-11)
	Errors         int64 `json:"errors"`
	LeaseLosses    int64 `json:"lease_losses"`
	Units          int64 `json:"units"` // attempts delivered; the following count messages
	Committed      int64 `json:"committed"`
	RolledBack     int64 `json:"rolled_back"` // includes those that were retried singly, turned the queue OFF or were rejected
	DeadLettered   int64 `json:"dead_lettered"`
	Lost           int64 `json:"lost"`
	Postponed      int64 `json:"postponed,omitempty"`

	Recess        string    `json:"recess,omitempty"`     // why the plugin is suspended; its messages wait and no attempt is counted. "": not suspended
	RecessEnds    time.Time `json:"recess_ends"`          // when the suspended plugin is retried
	Refused       string    `json:"refused,omitempty"`    // digest of the version that is deployed and cannot run on this host; "": none
	Refusal       string    `json:"refusal,omitempty"`    // why the Refused version cannot run
	MemoryLimit   int64     `json:"memory,omitempty"`     // bytes of memory that the plugin may have here
	OnTrial       string    `json:"on_trial,omitempty"`   // digest of the canary or shadow; "": none
	Canary        Tally     `json:"canary,omitzero"`      // the canary's counts on this host
	Current       Tally     `json:"current,omitzero"`     // the current version's counts on this host, over the same period
	Capabilities  string    `json:"may,omitempty"`        // capabilities of the running version, one per line, in config file syntax
	Unlisted      string    `json:"unlisted,omitempty"`   // capabilities of a version that declares none, in the same format
	LastError     string    `json:"last_error,omitempty"` // "" when the last call succeeded
	LastActivated time.Time `json:"last_activated"`       // zero: never
	LastEmpty     time.Time `json:"last_empty"`           // zero: never

	Instances      int           `json:"instances,omitempty"`       // idle and busy
	InstanceMemory int64         `json:"instance_memory,omitempty"` // total bytes of all instances
	Limits         AttemptLimits `json:"limits,omitzero"`
	Breakers       string        `json:"breakers,omitempty"` // a JSON array of OpenBreakers, because a host compares thousands of reports a second with !=; "": none is open

	Compiling bool `json:"compiling,omitempty"` // a version of the plugin is being compiled that is large, or slow to load

	WaitsFor string `json:"waits_for,omitempty"` // what the host lacks for more attempts, such as memory or connections
	Warning  string `json:"warning,omitempty"`   // what costs the plugin much time, and the remedy
	Waste    string `json:"waste,omitempty"`     // what it takes from its host to no purpose, and after a semicolon the remedy

	FetchError string `json:"fetch_error,omitempty"` // why several fetches in a row have failed

	MemoryHolders string `json:"memory_holders,omitempty"` // who has the memory that the plugin waits for, in words
	DefaultBudget bool   `json:"default_budget,omitempty"` // the host has neither a stated memory budget nor a container limit

	Stamp string `json:"stamp,omitempty"` // of the OwnValues with which a template's plugin is loaded; "": it is no such plugin
}

// AttemptLimits are the limits of one attempt of a plugin. Zero is no limit.
type AttemptLimits struct {
	Time         time.Duration `json:"time,omitempty"`
	Memory       int64         `json:"memory,omitempty"`
	Fuel         int64         `json:"fuel,omitempty"`
	HostCalls    int           `json:"host_calls,omitempty"`
	Effects      int           `json:"effects,omitempty"`
	EffectBytes  int           `json:"effect_bytes,omitempty"`
	Output       int           `json:"output,omitempty"`
	Reply        int           `json:"reply,omitempty"`
	HTTPCalls    int           `json:"http_calls,omitempty"`
	HTTPOpen     int           `json:"http_open,omitempty"`
	HTTPRequest  int           `json:"http_request,omitempty"`
	HTTPResponse int           `json:"http_response,omitempty"`
	HTTPTime     time.Duration `json:"http_time,omitempty"`
	TmpBytes     int64         `json:"tmp_bytes,omitempty"`
	TmpFiles     int           `json:"tmp_files,omitempty"`
}

// OpenBreakers are the open circuit breakers of one HTTP destination on one host. A destination with tenants has several.
type OpenBreakers struct {
	Destination string    `json:"destination"`
	Count       int       `json:"count"`
	Since       time.Time `json:"since"`  // of the one that opened first
	Reason      string    `json:"reason"` // its last failure
}

// Hosts is where hosts publish their queue monitors.
type Hosts interface {
	// PublishHost merges h's monitors into those stored for the host, and keeps all of them for ttl. With no monitors it only
	// renews the ttl, or registers the host.
	PublishHost(ctx context.Context, h HostReport, ttl time.Duration) error
	// ForgetHost removes what the host of that name published. It is no error when there is nothing.
	ForgetHost(ctx context.Context, name string) error
}

// CircuitChange says that a plugin's circuit breaker for one destination opened or closed on a host.
type CircuitChange struct {
	Plugin      string
	Destination string // scheme, host and port
	Open        bool
	Reason      string // the last failure; "" when it closed
	Queue       string // the queue that the plugin reads
}

// MonitorStateText returns the state, with the reason if no attempt can start.
func MonitorStateText(m *MonitorReport) string {
	switch {
	case m.Off:
		return m.State + " (queue off)"
	case m.Paused:
		return m.State + " (activation off)"
	case m.Recess != "":
		return m.State + " (plugin cannot run)"
	}
	return m.State
}
