package api

import (
	"cmp"
	"strings"

	"parley/broker"
	"parley/internal/model/cronspec"
)

// Change is one step of an apply.
type Change struct {
	Action string `json:"action"` // create, alter or none
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Detail string `json:"detail"`
}

// Definition is a message type, contract, service, priority rule or notification, with the keys of the config file.
type Definition map[string]any

// NewDefinition converts d.
func NewDefinition(d broker.Definition) Definition {
	j := Definition{}
	if d.Ref().Kind != broker.KindNotification {
		j["name"] = d.Ref().Name
	}
	switch d := d.(type) {
	case broker.Contract:
		j["message_types"] = d.Messages
	case broker.Service:
		j["queue"], j["contracts"] = d.Queue, append([]string{}, d.Contracts...)
	case broker.PriorityRule:
		j["contract"], j["local_service"], j["remote_service"], j["priority"] = d.Contract, d.Local, d.Remote, d.Level
	case broker.MessageType:
		j["validation"], j["schemas"] = d.Validation, len(d.Schemas)
	default:
		for _, s := range d.Words() {
			j[strings.ToLower(s.Key)] = s.Value
		}
	}
	return j
}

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

// NewSchedule converts s.
func NewSchedule(s *broker.ScheduleInfo) Schedule {
	runs := []Time{}
	for _, at := range s.Runs {
		runs = append(runs, Time(at))
	}
	var m Message
	m.addProperties(&broker.Message{Properties: s.Properties, PropertyTypes: s.PropertyTypes})
	return Schedule{
		Name: s.Name, Cron: s.Cron, Zone: s.Zone, To: s.To, Type: s.Type, Queue: s.Queue, Paused: s.Paused,
		LastRun: Time(s.Last), NextRun: Time(s.Next), Runs: runs, Body: s.Body,
		Overlap: cmp.Or(s.Overlap, broker.OverlapAllow), SkippedRuns: s.Skipped, MissedRuns: s.Missed, Warning: cronspec.Warning(s.Cron),
		Runtime: s.Runtime, Properties: m.Properties, PropertyTypes: m.PropertyTypes, Info: s,
	}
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
