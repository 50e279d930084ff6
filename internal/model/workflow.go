package model

import (
	"context"
	"encoding/json"
	"time"

	"parley/broker"
)

// Limits of one workflow.
const (
	MaxJournalEntries = 10_000 // steps, undo steps, sleeps, awaited signals and children
	MaxJournalBytes   = 8 << 20
	MaxUnreadSignals  = 1000
)

// Reasons for which a workflow fails.
const (
	ReasonWorkflowFailed  = "WorkflowFailed"       // its function returned an error, and its undo steps have run
	ReasonFatalError      = "FatalError"           // of an attempt whose step asked for no retry
	ReasonJournalMismatch = "JournalMismatch"      // its code no longer does what its journal records
	ReasonJournalLimit    = "JournalLimitExceeded" // its journal is full
	ReasonOutsideStep     = "EffectOutsideStep"    // its function sent, called out or ran SQL outside a step
	ReasonReceiptLost     = "ReceiptLost"          // the database has commits of the workflow that Redis has lost
	ReasonInvalidWorkflow = "InvalidWorkflow"      // its function broke another rule
)

// PendingWork is what a workflow does next or awaits.
type PendingWork struct {
	Step broker.WorkflowStep // that its next delivery runs
	// Signals are the names that it awaits; such a signal is exempt from the limits on unread ones. In its last commit they are the names whose last
	// wait got no signal. If one of those is unread and came with a start, the next job with its id gets it.
	Signals []string
}

// JournalCommit is what one delivery of a workflow changes. The broker does not interpret Page, and of Position only the
// parts that begin with a capital letter (docs/internals/workflows.md).
type JournalCommit struct {
	Page     []byte // appended to the journal; nil: none. Page 1 replaces an earlier journal
	Pages    int    // the journal's page count, including Page
	Bytes    int    // of all pages
	Position string // letters, digits and dots
	Digest   string
	Upgrade  bool
	Read     []JobMail // mail that the commit has consumed, which the broker removes

	Signals  int                 // how many signals are in the journal and not yet awaited
	Children bool                // some children have not ended
	Heeded   broker.Cancellation // the level of cancellation that the workflow has acted on
	WaitsFor string              // Pending in words, as in signal "approved"
	Pending  *PendingWork        // nil: the broker takes it from WaitsFor
	Wake     time.Time           // when it is delivered next at the latest; zero: only for mail or a cancel

	Outcome broker.JobStatus // JobCompleted, JobFailed or JobCancelled end the job
	Result  []byte           // the result of a completed job, or the error of a failed one
	Cause   string           // of the error that the function has thrown, as in Settlement; it is kept until the job ends
}

// JobMail is a signal, or a reply concerning a child, that has reached a workflow and is not yet in its journal.
type JobMail struct {
	Kind string // MailSignal, MailRejected, MailResult, or a child's final status
	ID   string // a signal's or a step's key, or a child's id
	At   time.Time
	Name string // of a signal
	Data []byte // a signal's body, a child's result, or an error

	IsText bool   // as Job.ResultIsText
	Cause  string // of a child's error, as in Settlement

	Traceparent string // of a signal's sender
}

// Kinds of JobMail.
const (
	MailSignal   = "signal"
	MailRejected = "rejected" // the child's queue rejects the request for now
	MailResult   = "result"   // an operator has supplied the result of a step
)

// Requests of a workflow to a child, for EffectChild. Each may be repeated, and is answered by JobMail once the child has ended.
const (
	ChildStart  = "start"
	ChildWait   = "wait" // like ChildStart, but if the child is dead-lettered, the parent waits for its retry
	ChildCancel = "cancel"
)

// JournalPart is the answer to one read of a journal.
type JournalPart struct {
	broker.JournalHead
	Read      [][]byte  // pages; fewer than remain if they are large
	Mail      []JobMail // the oldest, if Read reaches the last page
	MoreMail  bool
	LastError string // of the workflow's current message
	LastCause string // of that error, as in Settlement

	// LastReason and LastText are the FailReason and FailText of the Settlement from which LastError was made.
	LastReason, LastText string
	Attempts             []broker.Attempt // of the workflow's current message, as in Message
}

// HeldVersion is a version of a plugin that is kept for the workflows of a queue.
type HeldVersion struct {
	DeployedVersion
	Plugin string `json:"plugin"`
	Queue  string `json:"-"`
	Jobs   int64  `json:"-"` // unfinished workflows that are pinned to it
}

// Workflows stores the signals of workflows, and the versions that they are pinned to. Jobs are named as in Jobs.
type Workflows interface {
	// SignalJob stores a signal until the job awaits it. It returns ErrJobStatus if the job has ended, ErrJobDataSize if the job has no room for the
	// signal, and ErrQuota if its queue has none.
	SignalJob(ctx context.Context, queue, id, uid string, signal broker.JobSignal) (broker.Job, error)
	// HoldVersion keeps a stored module for an hour, and then for as long as workflows of its queue are pinned to it. ErrUnknownModule.
	HoldVersion(ctx context.Context, version HeldVersion) error
	// HeldVersions returns the held versions of all queues.
	HeldVersions(ctx context.Context) ([]HeldVersion, error)
	// ReleaseVersions ends the holds that are no longer needed. A module is deleted once nothing else refers to it.
	ReleaseVersions(ctx context.Context) error
}

// DefaultSignalWait is how long a signal or cancel of a handler or a webhook waits for its job to be started.
const DefaultSignalWait = time.Hour

// Reasons of transfer dead letters that are signals or cancels.
const (
	ReasonJobNotFound       = "JobNotFound"       // its job was not started in time
	ReasonJobBeingCancelled = "JobBeingCancelled" // it would start a job, and the last one with its id has not yet stopped
	ReasonJobEnded          = "JobEnded"          // its job had ended
)

// CheckSignal rejects a signal that a queue with that max_message_size would never take.
func CheckSignal(s broker.JobSignal, maxSize int) error {
	switch {
	case len(s.Body) > maxSize:
		return broker.ErrJobDataSize.With("the signal has %d bytes, and its queue takes %d; send a reference to the data", len(s.Body), maxSize)
	case len(s.Body) > 0 && !json.Valid(s.Body):
		return broker.ErrInvalid.With(`the body of a signal must be JSON, such as true, "yes" or {"by": "finance"}, or be empty`)
	}
	return CheckID("signal name", s.Name, MaxIDChars)
}
