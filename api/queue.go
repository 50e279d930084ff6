package api

import "parley/broker"

// BlockedTask is a maintenance task that cannot make progress.
type BlockedTask struct {
	Task   string `json:"task"`
	Reason string `json:"reason"`
	Since  Time   `json:"since"`
}

// Queue is a queue or subscription with its settings and counts.
type Queue struct {
	Name           string               `json:"queue"`
	Status         string               `json:"status"`
	Counts         Counts               `json:"counts"`
	Retention      bool                 `json:"retention"`
	Archive        bool                 `json:"archive"`
	KeepArchive    string               `json:"archive_retention,omitempty"`
	ArchiveIn      string               `json:"archive_database,omitempty"`
	Poison         PoisonHandling       `json:"poison_message_handling"`
	MaxDelivery    int                  `json:"max_delivery_count"`
	Retry          RetryPolicy          `json:"retry"`
	LockDuration   string               `json:"lock_duration"`
	MaxMessageSize int                  `json:"max_message_size"`
	MaxSize        int                  `json:"max_size"`
	DefaultTTL     string               `json:"default_message_time_to_live"`
	DeadLetterTTL  bool                 `json:"dead_lettering_on_message_expiration"`
	ExpireSessions bool                 `json:"expire_whole_sessions"`
	OnDeadLetter   string               `json:"on_dead_letter"`
	AutoEnd        bool                 `json:"auto_end"`
	Durable        int                  `json:"durable"`
	SkipReplicas   bool                 `json:"skip_replicas,omitempty"` // durable is 0, and not auto
	PriorityAging  string               `json:"priority_aging"`
	KeepDead       string               `json:"dead_letter_retention"`
	Validate       bool                 `json:"validate_messages"`
	Session        bool                 `json:"requires_session"`
	Duplicates     bool                 `json:"requires_duplicate_detection"`
	Window         string               `json:"duplicate_detection_history_time_window"`
	Dropped        *int64               `json:"duplicates,omitempty"` // queue show only: duplicates dropped, if detection is on
	ForwardDeadTo  string               `json:"forward_dead_letters_to"`
	ForwardTo      string               `json:"forward_to"`
	Reasons        []ReasonCount        `json:"dead_letter_reasons,omitempty"` // queue show only
	Acting         FailureLimit         `json:"acting_limit"`
	Services       []string             `json:"services"`
	Readers        int                  `json:"readers"`
	Bytes          int64                `json:"bytes"`
	QuotaBytes     *int64               `json:"quota_bytes,omitempty"`
	CreatedTime    Time                 `json:"created_time,omitzero"` // queue show only, like the next field
	UpdatedTime    Time                 `json:"updated_time,omitzero"`
	EntriesLost    int64                `json:"entries_lost"`
	Open           int64                `json:"open_conversations"`
	Ended          int64                `json:"ended_conversations"`
	Transmission   []TransmissionTarget `json:"transmission_targets"`
	MaxStateSize   int                  `json:"max_state_size,omitempty"`
	RateLimit      *RateLimit           `json:"rate_limit,omitempty"`
	Fairness       *Fairness            `json:"fairness,omitempty"`
	Jobs           *JobSettings         `json:"jobs,omitempty"`
	FinishedJobs   *FinishedJobs        `json:"finished_jobs,omitempty"`   // queue show only
	FairKeys       int64                `json:"fair_keys,omitempty"`       // fairness keys with messages
	LargestKeys    []KeyBacklog         `json:"largest_keys,omitempty"`    // queue show only
	NextToken      *Time                `json:"next_token_time,omitempty"` // queue show only, while ready messages wait for a rate limit
	Compression    string               `json:"compression,omitempty"`
	FilterErrors   *int64               `json:"filter_errors,omitempty"`
	Blocked        []BlockedTask        `json:"blocked_tasks,omitempty"`
	ParkedGroups   int64                `json:"parked_groups"`
	Parked         []ParkedGroup        `json:"parked"` // the first few
	*QueueState
	Rules []Rule `json:"rules,omitempty"` // of a subscription

	ExpectedDuration string `json:"expected_duration,omitempty"`
	OnFullTarget     string `json:"on_full_target,omitempty"` // wait, or absent

	Info *broker.QueueInfo `json:"-"`
}

// ParkedGroup is a session or conversation group that dead letters block (on_dead_letter: park).
type ParkedGroup struct {
	SessionID   string  `json:"session_id"`
	Group       string  `json:"conversation_group_id"`
	DeadLetters []int64 `json:"parked_by"`
	Waiting     int64   `json:"waiting"`
}

// Counts are the numbers of messages in each state.
type Counts struct {
	Ready              int64 `json:"ready"`
	Locked             int64 `json:"locked"`
	Deferred           int64 `json:"deferred"`
	Scheduled          int64 `json:"scheduled"`
	Retrying           int64 `json:"retrying"`
	DeadLetter         int64 `json:"dead_letter"`
	Transmission       int64 `json:"transmission"`
	TransferDeadLetter int64 `json:"transfer_dead_letter"`
	Retained           int64 `json:"retained"`
	Total              int64 `json:"total"`
	EarlySignals       int64 `json:"early_signals,omitempty"` // signals and cancels that wait for their job
}

// PoisonHandling says after how many rollbacks a queue turns OFF.
type PoisonHandling struct {
	Status    string `json:"status"`
	Rollbacks int    `json:"rollbacks"`
	Scope     string `json:"scope"`
}

// RetryPolicy is the backoff between failed attempts.
type RetryPolicy struct {
	Initial    string  `json:"initial"`
	Max        string  `json:"max"`
	Multiplier float64 `json:"multiplier"`
	Jitter     float64 `json:"jitter"`
}

// FailureLimit says which limit a failing message reaches first.
type FailureLimit struct {
	Rule string `json:"rule"` // poison_message_handling or max_delivery_count
	At   int    `json:"failures"`
}

// TransmissionTarget is a destination for which messages wait in the transmission queue.
type TransmissionTarget struct {
	Target  string `json:"target"`
	Waiting int64  `json:"waiting"`
	Status  string `json:"status"` // "": not tried yet
	NextTry Time   `json:"next_try"`
}

// Purged is the result of a purge.
type Purged struct {
	Queue  string `json:"queue"`
	Path   string `json:"path"` // the queue or its dead-letter queue
	Purged int64  `json:"purged"`

	Cancelling int64 `json:"cancelling,omitempty"` // jobs that are left until a host has ended them, such as workflows with children

	Deferred          int64 `json:"deferred,omitempty"`            // deferred messages, which a purge leaves
	SessionsWithState int64 `json:"sessions_with_state,omitempty"` // sessions whose state is left

	Warning string `json:"service_warning,omitempty"` // that of its plan
}

// QueueStatus is the result of enabling, disabling or deleting a queue.
type QueueStatus struct {
	Name   string `json:"queue"`
	Status string `json:"status"`
}

// ReasonCount is how many dead letters with one reason a queue has, and has had.
type ReasonCount struct {
	Reason string `json:"reason"`
	Now    int64  `json:"dead_letter"`
	Ever   int64  `json:"ever"`
}

// QueueState says which hosts serve a queue, who holds its messages and why it is not active.
type QueueState struct {
	Disabled *Disabled `json:"disabled"`             // null while active
	Oldest   Time      `json:"oldest_enqueued_time"` // enqueue time of the oldest waiting or locked message; null if empty
	Hosts    []string  `json:"hosts"`                // hosts with a plugin on it, even idle ones
	DeadBy   []string  `json:"dead_letter_hosts"`    // hosts with a plugin on its dead-letter queue
	Workers  []string  `json:"polled_by,omitempty"`  // up to five of the Node and Python workers that poll it
	HeldBy   []Holder  `json:"holders"`              // always empty in queue list

	Health       string `json:"health"`              // its worst trouble, or HealthOK
	HealthDetail string `json:"health_detail"`       // what causes it
	RecentDead   int64  `json:"recent_dead_letters"` // dead-lettered in the last five minutes

	Expired int64 `json:"expired,omitempty"` // total messages that were dropped at their time to live

	Template string `json:"template,omitempty"` // that of its plugin, if it is the queue of a template's plugin

	Incidents []Incident `json:"incidents,omitempty"`            // the worst first
	Inbound   int64      `json:"inbound_transmission,omitempty"` // messages that wait for it in the transmission queues of others

	HeldBack     *HeldBack `json:"held_back"`     // null unless messages wait for a limit
	WaitingSince Time      `json:"waiting_since"` // start of the longest current wait for a worker, without backoffs; null if no message waits for one
}

// HeldBack is the limit that keeps a queue's messages waiting.
type HeldBack struct {
	Limit   string `json:"reason"`           // readers, memory, connections, rate, circuit, suspects, pinned_version, no_consumer, or a reason of broker.Hold
	Setting string `json:"setting"`          // that lifts it; empty if none does
	Detail  string `json:"detail"`           // the cause and the remedy, for people
	Target  string `json:"target,omitempty"` // the queue in which its sends have no room
}

// The values of QueueState.Health, worst first.
const (
	HealthOff       = "off"        // a poison message stopped it
	HealthBlocked   = "blocked"    // maintenance or transmission cannot proceed, it or Redis is full, its plugin cannot run, or dead letters park a group
	HealthDisabled  = "disabled"   // an operator stopped it, or its sends or receives
	HealthNoHost    = "no_host"    // messages are ready, and nobody receives them
	HealthLagging   = "lagging"    // a message has waited for a worker for a minute or more
	HealthFailing   = "failing"    // work has recently failed, or is stranded
	HealthLowMemory = "low_memory" // its Redis server is nearly full
	HealthUnknown   = "unknown"    // its counts show no trouble, but the diagnosis ran out of time
	HealthOK        = "healthy"
)

// Disabled says since when and why a queue is not active. The message fields are null unless a poison message caused it.
type Disabled struct {
	Since          Time    `json:"since"`  // null: not recorded
	Reason         string  `json:"reason"` // poison or operator
	Client         string  `json:"client"` // who changed the status
	Failures       int     `json:"failures"`
	SequenceNumber *int64  `json:"sequence_number"`
	MessageID      *string `json:"message_id"`
	LastError      *string `json:"last_error"`
	IfEnabled      string  `json:"if_enabled,omitempty"` // what further failures of that message would do; not in lists
}
