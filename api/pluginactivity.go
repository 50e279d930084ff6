package api

import (
	"time"

	"parley/internal/model"
	"parley/internal/text/english"
)

// PluginLogsRequest selects lines of a plugin's log.
type PluginLogsRequest struct {
	Plugin    string
	Level     string // the lowest: debug, info, warn or error; "" is debug
	MessageID string // "" for all; the lines of a batch belong to each of its messages
	Last      int    // start with the newest so many lines; 0 for all that are kept. It excludes After
	After     string // start after the line with this id
	Follow    bool   // go on with new lines until the context ends
}

// LogLevels returns the levels of log lines, lowest first.
func LogLevels() []string { return []string{"debug", "info", "warn", "error"} }

// OutputLine is a line that a handler logged or printed, without its plugin's secrets.
type OutputLine struct {
	Time   Time   `json:"time"`
	Level  string `json:"level"`
	Stream string `json:"stream"` // log, stdout or stderr; in a plugin's log also host
	Text   string `json:"text"`
}

// AttemptRef says where an attempt ran, and for which message. A batch is named by the message that failed most, or else by its first.
type AttemptRef struct {
	Host           string `json:"host"`
	Queue          string `json:"queue"`
	MessageID      string `json:"message_id,omitempty"`
	SequenceNumber int64  `json:"sequence_number,omitempty"`
	Attempt        int    `json:"delivery_count,omitempty"` // from 1, as in a trace
	SHA256         string `json:"sha256,omitempty"`         // of the version that ran
	TraceID        string `json:"trace_id,omitempty"`
}

// PluginLogLine is a line of a plugin's log. Hosts add a line for each failure that they keep, and for lines that they dropped.
type PluginLogLine struct {
	ID string `json:"id"`
	OutputLine
	AttemptRef
	BatchSize int   `json:"batch_size,omitempty"`    // set if the line belongs to an attempt at several messages
	Dropped   int64 `json:"dropped_lines,omitempty"` // set on the line that reports them, which passes every filter
}

// PluginFailure is a failed attempt with the end of its output.
type PluginFailure struct {
	Time   Time   `json:"time"`
	Plugin string `json:"plugin"`
	AttemptRef
	Reason    string       `json:"reason"`
	Text      string       `json:"text"`
	Stack     string       `json:"stack_trace"` // of a trap or a Go handler's panic; languages that print their own have it in Output
	Output    []OutputLine `json:"output_lines"`
	Truncated bool         `json:"is_truncated"` // earlier output is missing
	AttemptTrace

	Repeats int `json:"earlier_failures,omitempty"` // of the latest of a cause among a plugin's recent failures: at least so many came before it
}

// Cause is the same for the failures of one version with one error, apart from its numbers and ids.
func (f *PluginFailure) Cause() [3]string {
	return [3]string{f.SHA256, f.Reason, model.ErrorPattern(f.Text)}
}

// PluginRequest asks for the state and recent history of a plugin.
type PluginRequest struct {
	Plugin string
	Span   time.Duration // how far back, at most a day; 0 for 15 minutes
}

// PluginDetail is what a plugin does on all hosts. Counts cover the time from Start to End.
type PluginDetail struct {
	Plugin       string              `json:"plugin"`
	Start        Time                `json:"start_time"`
	End          Time                `json:"end_time"`
	StepSeconds  int                 `json:"step_seconds"` // the length of a point
	Total        PluginStats         `json:"stats"`
	Versions     []PluginSeries      `json:"version_stats"` // the most recently active first
	Types        []TypeStats         `json:"type_stats"`    // the busiest first
	Hosts        []PluginHost        `json:"plugin_hosts"`
	Limits       []LimitUsage        `json:"limit_usage"`
	Capabilities []string            `json:"capabilities"` // that some host grants; secrets by name only
	Destinations []PluginDestination `json:"destinations"`
	Failures     []PluginFailure     `json:"recent_failures"` // the last ten that are kept and the latest of other causes, newest first, also from before Start

	DroppedLines    int64 `json:"dropped_lines"`
	DroppedFailures int64 `json:"dropped_failures"` // failed attempts whose output was not kept

	Warnings []string `json:"warnings,omitempty"` // such as that starts take much of its time; from the first host that has one

	Values *PluginValues `json:"values,omitempty"` // of a template's plugin
}

// PluginStats describes some attempts. The percentiles are of the handler's duration, and are within 7 % of the exact ones.
type PluginStats struct {
	Attempts  int64   `json:"attempts"`
	Messages  int64   `json:"messages"`  // of those attempts; a message counts at each delivery
	Failed    int64   `json:"failed"`    // messages that were rolled back, or that the handler retried or dead-lettered
	Postponed int64   `json:"postponed"` // messages
	PerSecond float64 `json:"attempts_per_second"`
	P50       float64 `json:"p50_seconds"`
	P95       float64 `json:"p95_seconds"`
	P99       float64 `json:"p99_seconds"`

	MessagesPerSecond float64 `json:"messages_per_second"`
	FailedJobs        int64   `json:"failed_jobs"` // that ended as failed, or were dead-lettered
}

// FailureRate is the share of messages that failed, from 0 to 1.
func (s PluginStats) FailureRate() float64 { return float64(s.Failed) / float64(max(s.Messages, 1)) }

// TypeStats describes the attempts at one message type. Types beyond the first 20 count as "other". A batch is an attempt at each of its types.
type TypeStats struct {
	MessageType string      `json:"message_type"`
	Total       PluginStats `json:"stats"`
}

// PluginSeries is the history of one version.
type PluginSeries struct {
	SHA256 string        `json:"sha256"`
	Total  PluginStats   `json:"stats"`
	Points []PluginStats `json:"points"` // oldest first; the last is still in progress
}

// PluginHost is a plugin on one host, now.
type PluginHost struct {
	HostVersion
	Queue      string `json:"queue"`
	Workers    int    `json:"workers"`
	MaxWorkers int    `json:"max_workers"` // of all hosts together
	Running    int    `json:"running"`
	Instances  int    `json:"instances"`
	Memory     int64  `json:"memory_bytes"` // of all instances
	Error      string `json:"last_error"`   // why the plugin cannot handle messages here; "" if it can
}

// LimitUsage is how near attempts came to one limit.
type LimitUsage struct {
	Name  string  `json:"limit_name"` // as under limits in the config file
	Unit  string  `json:"unit"`       // seconds, bytes or count
	Peak  float64 `json:"peak"`       // the most that an attempt used
	Limit float64 `json:"limit"`      // the lowest that a host sets; 0 for none
}

// Share is Peak as a share of Limit, or 0 without a limit. Only output can exceed its limit by much, because that one cuts instead of failing.
func (u LimitUsage) Share() float64 {
	if u.Limit == 0 {
		return 0
	}
	return u.Peak / u.Limit
}

// PluginDestination is a server that a plugin called, or whose circuit breaker is open.
type PluginDestination struct {
	Destination  string  `json:"destination"` // scheme, host and port; "other" for those beyond the first 20
	Calls        int64   `json:"calls"`       // without those that a breaker stopped
	Failed       int64   `json:"failed"`      // no response, or a status from 400
	Mean         float64 `json:"mean_seconds"`
	OpenBreakers int     `json:"open_breakers"` // now, of all hosts and tenants
	OpenSince    Time    `json:"since"`
	Reason       string  `json:"reason"` // the failure that keeps the oldest one open
}

// Text writes an amount of the limit's unit for people.
func (u LimitUsage) Text(amount float64) string {
	switch u.Unit {
	case "seconds":
		return english.Seconds(amount)
	case "bytes":
		return english.Bytes(int64(amount))
	}
	return english.GroupDigits(int64(amount))
}
