package api

import (
	"cmp"
	"encoding/json"

	"parley/broker"
)

// JobRef names a job. Without a UID it means the id's oldest unfinished job, or else its latest.
type JobRef struct {
	Queue string `json:"queue"`
	ID    string `json:"id"`
	UID   string `json:"uid"` // tells apart the jobs that had the same id
}

// Job is the record of one message of a job queue.
//
// Progress and Result hold JSON: the data itself if it is JSON, a string if it is other text, and nothing if it is absent or binary.
// A result that was given as a string stays one, unless it holds an object or an array. Stored has the exact bytes.
type Job struct {
	JobRef
	Status    broker.JobStatus `json:"status" enum:"scheduled,queued,running,retrying,waiting,completed,failed,cancelled"`
	Duplicate bool             `json:"duplicate,omitempty"` // of a start: it was dropped, and this is the job that has the id

	Archived bool `json:"is_archived,omitempty"` // it has left Redis, and was read from the history

	Priority    int             `json:"priority"`
	MessageType string          `json:"message_type,omitempty"`  // absent if it was not kept
	Properties  map[string]any  `json:"properties,omitempty"`    // as in Message
	Input       json.RawMessage `json:"input,omitempty"`         // as Result; only when one job is shown
	InputBase64 []byte          `json:"input_base64,omitempty"`  // only if it is not UTF-8
	InputKept   *bool           `json:"is_input_kept,omitempty"` // only when one job is shown

	RerunOf   string `json:"rerun_of_uid,omitempty"` // the job with the same id that this one runs again
	RerunFrom string `json:"rerun_from,omitempty"`   // the step at which it took over
	RerunAs   string `json:"rerun_as_uid,omitempty"` // this job's latest rerun

	Progress       json.RawMessage `json:"progress"`
	ProgressBase64 []byte          `json:"progress_base64,omitempty"` // only if it is not UTF-8
	Result         json.RawMessage `json:"result"`                    // lists leave it out
	ResultBase64   []byte          `json:"result_base64,omitempty"`   // only if it is not UTF-8
	Error          *JobError       `json:"error"`                     // why it failed, or why its last attempt did while it is unfinished; else nil

	Attempts       int       `json:"attempts"`                  // how often it was delivered
	AttemptHistory []Attempt `json:"attempt_history,omitempty"` // the last ten that failed, oldest first

	SequenceNumber int64  `json:"sequence_number"`              // of its message, or of its dead letter
	Retryable      bool   `json:"is_retryable"`                 // it is in backoff, or has failed and still has its dead letter
	Cancelling     bool   `json:"is_cancelling"`                // it was cancelled, but has not ended yet
	After          string `json:"after_uid,omitempty"`          // the unfinished job with the same id that this debounced one waits for
	AlsoCancelled  string `json:"also_cancelled_uid,omitempty"` // the debounced job that waited for this one, and was cancelled with it
	TraceID        string `json:"trace_id"`

	CreatedTime   Time `json:"created_time"`
	ScheduledTime Time `json:"scheduled_time"` // while it is scheduled or retrying, or waiting with a deadline
	StartedTime   Time `json:"started_time"`   // of its first attempt
	FinishedTime  Time `json:"finished_time"`

	Version  string    `json:"version,omitempty"`   // the digest of the module that a workflow is pinned to
	WaitsFor string    `json:"waits_for,omitempty"` // what an unfinished workflow does or awaits, in words
	Parent   *JobRef   `json:"parent,omitempty"`    // the workflow that started it; without a uid
	Steps    []JobStep `json:"steps,omitempty"`     // the timeline of a workflow, if it was asked for

	EndedBy string `json:"ended_by_version,omitempty"` // the first 12 digits of the digest of the module that completed or failed it; not of a workflow

	Children map[string]int `json:"child_counts,omitempty"` // with the timeline: a workflow's children by status, or as unfinished if that is not known

	Warnings []string `json:"warnings,omitempty"` // those of a rerun's plan or of a retry; signals that it ignored; why the history's input cannot be read

	Replayed bool        `json:"-"` // of a start: its idempotency key was known
	Stored   *broker.Job `json:"-"`
}

// JobError is the failure of a job or of its last attempt.
type JobError struct {
	Code    string `json:"code"` // the dead letter's reason, or else the attempt's outcome
	Message string `json:"message"`
}

// String returns the code and the message, or "" for nil.
func (e *JobError) String() string {
	if e == nil {
		return ""
	}
	if e.Code == "" || e.Message == "" || e.Message == e.Code {
		return cmp.Or(e.Message, e.Code)
	}
	return e.Code + ": " + e.Message
}

// DecodeResult decodes the result with encoding/json. It returns broker.ErrJobStatus, with the job's error, unless the job has completed.
func (j *Job) DecodeResult(v any) error {
	switch {
	case j.Status == broker.JobFailed:
		return broker.ErrJobStatus.With("job %q has failed: %s", j.ID, j.Error)
	case j.Status != broker.JobCompleted:
		return broker.ErrJobStatus.With("job %q is %s, so it has no result", j.ID, j.Status)
	case j.Result == nil:
		return invalid("job %q has no result that is JSON or text; a list of jobs leaves results out", j.ID)
	}
	err := json.Unmarshal(j.Result, v)
	if err != nil && j.Stored != nil && j.Stored.ResultIsText { // text such as 42 still fits a number
		return json.Unmarshal(j.Stored.Result, v)
	}
	return err
}

// JobsRequest lists the jobs of a queue, newest first.
type JobsRequest struct {
	Queue  string
	Status broker.JobStatus // default: all
	Cursor string           // Next of the previous page
	Max    int              // default DefaultPageSize, at most model.MaxJobPage
}

// JobPage is one page of jobs, without their results.
type JobPage struct {
	Jobs   []Job                      `json:"items" nullable:"false"`
	Next   string                     `json:"next_cursor,omitempty"` // absent on the last page
	Counts map[broker.JobStatus]int64 `json:"job_counts"`            // of the whole queue, without its history

	Incomplete string `json:"incomplete,omitempty"` // why the page may lack jobs of the history
}

// ForgottenJobs lists the jobs that were erased.
type ForgottenJobs struct {
	Queue string   `json:"queue"`
	ID    string   `json:"id"`
	UIDs  []string `json:"uids" nullable:"false"`

	Related []JobRef `json:"related_jobs,omitempty"` // their parents and children, which were not erased and may hold the same data
	Left    []string `json:"left,omitempty"`         // what else of them was not erased, each with its remedy

	Conversations []string `json:"conversation_handles,omitempty"` // the archived sides of their dialogs that were erased with them
}

// JobSettings bounds how a job queue keeps and debounces its jobs.
type JobSettings struct {
	Retention   string `json:"retention"`
	MaxFinished int    `json:"max_finished"`
	MaxWait     string `json:"max_wait"`
	KeepInput   bool   `json:"keep_input"`

	HistoryDatabase string `json:"history_database,omitempty"`
	HistoryKeep     string `json:"history_keep,omitempty"`

	MaxFinishedBytes int `json:"max_finished_bytes"`
}

// FinishedJobs is the history that a job queue has now.
type FinishedJobs struct {
	Count        int64            `json:"count"`
	Bytes        int64            `json:"bytes"`
	Oldest       Time             `json:"oldest_finished_time"` // null: there is none
	EvictedEarly map[string]int64 `json:"evicted_early"`        // jobs ever deleted before their retention, by the setting that caused it
}

// JobOwner returns the SendOptions.JobOwner of the principal's sends. Only the role send has one, because it sees only the jobs that it started.
func (p Principal) JobOwner() string {
	if p.Role != RoleSend {
		return ""
	}
	return p.ID
}
