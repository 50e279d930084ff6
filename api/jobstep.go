package api

import (
	"encoding/json"

	"parley/broker"
)

// JobStep is one entry of a workflow's timeline.
type JobStep struct {
	Kind   string `json:"kind" enum:"step,undo,sleep,signal,child,cancel,rerun,send,receive,flush,end"` // the last four are calls on a dialog
	Name   string `json:"name"`
	Status string `json:"status" enum:"queued,running,retrying,waiting,unread,completed,failed,timed_out,cancelled"` // unread: a signal that is not yet awaited

	Result   json.RawMessage `json:"result,omitempty"` // or a signal's body; left out above 1 KiB
	Error    string          `json:"last_error,omitempty"`
	Attempts int             `json:"attempts,omitempty"` // of a step
	Child    *JobRef         `json:"child,omitempty"`    // without a uid

	Conversation *JobConversation `json:"in_conversation,omitempty"` // of a call on a dialog that has begun

	ChildStatus broker.JobStatus `json:"child_status,omitempty" enum:"scheduled,queued,running,retrying,waiting,completed,failed,cancelled"` // of the job of a child that the workflow waits for, if it can be read

	StartedTime  Time `json:"started_time"`
	DueTime      Time `json:"due_time"` // the end of a sleep, or a signal's timeout
	FinishedTime Time `json:"finished_time"`
}

// JobConversation is a workflow's dialog with a service, as its journal has it now.
type JobConversation struct {
	ConversationID string `json:"conversation_id"`
	Service        string `json:"service"`
	Status         string `json:"status" enum:"open,ended,failed"`
	Error          string `json:"last_error,omitempty"`
}

// The statuses of a JobConversation.
const (
	ConversationOpen   = "open"
	ConversationEnded  = "ended"
	ConversationFailed = "failed"
)

// Signal is a named value for a workflow: Name, a Body that is JSON or empty, and optionally a Key that makes it idempotent.
type Signal = broker.JobSignal

// UpgradeRequest moves unfinished workflows to the version of the plugin that runs.
type UpgradeRequest struct {
	Queue  string
	ID     string // only this job; default: all
	DryRun bool   // only replay
	Module []byte // with DryRun: replay on this module instead

	// Recover takes only the workflows of versions that were rolled back or aborted, or the one of ID. It drops their last calls if those never
	// completed and are in the way, and retries the jobs that are parked or in backoff.
	Recover bool
}

// JobUpgrade is what became of one workflow that was pinned to another version.
type JobUpgrade struct {
	JobRef
	From    string `json:"before_sha256"`
	To      string `json:"sha256"`
	Outcome string `json:"outcome"` // one of the Upgrade constants
	Error   string `json:"refusal,omitempty"`

	Dropped     string `json:"dropped_calls,omitempty"` // by Recover, as in step "screen", sleep "pause"
	UnhandledBy string `json:"unhandled_by,omitempty"`  // with Recover, a service that has yet to handle a request of the job
}

// Outcomes of an upgrade.
const (
	UpgradeMoved   = "moved"
	UpgradePending = "pending" // it replays, but is busy; its host moves it after its current step
	UpgradeReplays = "replays" // of a dry run
	UpgradeStays   = "stays"   // it cannot move; Error says why
)
