package api

import "parley/broker"

// Change is one step of an apply.
type Change struct {
	Action string `json:"action"` // create, alter or none
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Detail string `json:"detail"`
}

// Definition is a message type, contract, service, priority rule or notification, with the keys of the config file.
type Definition map[string]any

// Schedule is a cron schedule with its last and next runs.
type Schedule struct {
	Name    string `json:"name"`
	Cron    string `json:"cron"`
	Zone    string `json:"time_zone"`
	To      string `json:"to"`
	Type    string `json:"type"`
	Queue   string `json:"queue"`
	Paused  bool   `json:"paused"`
	LastRun Time   `json:"last_run"`
	NextRun Time   `json:"next_run"`
	Runs    []Time `json:"next_runs"` // the next few runs
	Body    string `json:"body"`

	Overlap     string `json:"overlap"`                // allow or skip
	SkippedRuns int64  `json:"skipped_runs"`           // because the last run was unfinished
	MissedRuns  int64  `json:"missed_runs"`            // because no host ran, or the queue took no sends
	Warning     string `json:"cron_warning,omitempty"` // cron has other times in another scheduler

	Runtime       bool              `json:"runtime"`                  // it was set at run time, not by a config file
	Properties    map[string]any    `json:"properties,omitempty"`     // as in Message
	PropertyTypes map[string]string `json:"property_types,omitempty"` // as in Message

	Info *broker.ScheduleInfo `json:"-"`
}

// SchedulesRequest selects one page of schedules, in the order of their names.
type SchedulesRequest struct {
	Queue string // only those that send to this queue or topic; "" for all
	After string // where the previous page ended
	Limit int    // default 100, at most 1000
}

// ScheduleRun is a run of a schedule that was started by hand.
type ScheduleRun struct {
	Name      string `json:"schedule"`
	Queue     string `json:"queue"`
	MessageID string `json:"message_id"` // on a job queue, also the job's id
}

// DefinitionRemoved is the result of removing a definition, or of pausing or resuming a schedule.
type DefinitionRemoved struct {
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Status string `json:"status"`
}
