package broker

import (
	"context"
	"time"
)

// HostReport is what a host tells operators of itself.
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
	MaxReaders int    `json:"max"`              // slots all hosts together may have
	Readers    int    `json:"readers"`          // open here
	Slots      int    `json:"slots"`            // granted here
	Running    int    `json:"running"`          // attempts that run now
	Waiting    int64  `json:"waiting"`          // messages ready on the queue at the last turn

	ReadersStarted int64 `json:"started"`
	ReadersStopped int64 `json:"stopped"`
	LimitReached   int64 `json:"limited"` // starts that the limit refused (AC-11)
	Errors         int64 `json:"errors"`
	LeaseLosses    int64 `json:"lease_losses"`
	Units          int64 `json:"units"` // attempts handed out
	Committed      int64 `json:"committed"`
	RolledBack     int64 `json:"rolled_back"` // those that turned the queue OFF or were refused included
	DeadLettered   int64 `json:"dead_lettered"`
	Lost           int64 `json:"lost"`
	Postponed      int64 `json:"postponed,omitempty"`

	Recess        string    `json:"recess,omitempty"`     // why the plugin cannot handle messages, which wait uncounted; "": it can
	RecessEnds    time.Time `json:"recess_ends"`          // when it is tried again
	Refused       string    `json:"refused,omitempty"`    // digest of the version that is deployed and cannot run on this host; "": none
	Refusal       string    `json:"refusal,omitempty"`    // why it cannot
	MemoryLimit   int64     `json:"memory,omitempty"`     // bytes of memory that the plugin may have here
	OnTrial       string    `json:"on_trial,omitempty"`   // digest of the canary or shadow beside it; "": none
	Canary        Tally     `json:"canary,omitzero"`      // of a canary here
	Current       Tally     `json:"current,omitzero"`     // of the version beside it here, in the same time
	Capabilities  string    `json:"may,omitempty"`        // all that the version that runs may do, one a line, as configuration files call it
	Unlisted      string    `json:"unlisted,omitempty"`   // the same of a version that lists no capabilities; "": the host does not say
	LastError     string    `json:"last_error,omitempty"` // "" when the last call succeeded
	LastActivated time.Time `json:"last_activated"`       // zero: never
	LastEmpty     time.Time `json:"last_empty"`           // zero: never

	Instances      int           `json:"instances,omitempty"`       // idle and busy
	InstanceMemory int64         `json:"instance_memory,omitempty"` // bytes of all of them
	Limits         AttemptLimits `json:"limits,omitzero"`
	Breakers       string        `json:"breakers,omitempty"` // a JSON array of OpenBreakers, so that reports stay comparable; "": none is open

	Compiling bool `json:"compiling,omitempty"` // a large version of the plugin is being compiled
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

// Hosts is where hosts publish their queue monitors and operators read them.
type Hosts interface {
	// PublishHost stores the monitors of h that are given, beside those stored before, and keeps all of them for ttl. Without
	// monitors it only prolongs, or registers a host that has none.
	PublishHost(ctx context.Context, h HostReport, ttl time.Duration) error
	// ForgetHost removes what the host of that name published. It is no error when there is nothing.
	ForgetHost(ctx context.Context, name string) error
	// ListHosts returns every host that published within its ttl, sorted by name, their monitors sorted by queue.
	ListHosts(ctx context.Context) ([]HostReport, error)
}
