package api

import "strings"

// BulkRequest resubmits or purges dead letters, across queues. It never covers messages that fail after it has started.
type BulkRequest struct {
	// ID, of 8 to 64 letters and digits, makes the request idempotent: if an action has it, nothing starts. "" generates one.
	ID    string  `json:"-"`
	Purge bool    `json:"purge,omitempty"` // delete them, instead of resubmitting them
	Rate  float64 `json:"rate,omitempty"`  // of a resubmit, in messages per second; 0 is unlimited

	Queue  string           `json:"queue,omitempty"` // a queue, or one of its dead-letter queues; "" is all in the scope
	Filter DeadLetterFilter `json:"filter,omitzero"`
	// Job, instead of Filter, continues the ResubmitJob of Queue with this name.
	Job string `json:"job,omitempty"`
	// SequenceNumbers, instead of all of these, names the dead letters of each dead-letter queue. An empty map, like nil, leaves the choice to Queue and Filter.
	SequenceNumbers map[string][]int64 `json:"sequence_numbers,omitempty"`
	// MessageIDs has, by dead-letter queue, the ids that those numbers must still have.
	MessageIDs map[string]map[int64]string `json:"message_ids,omitempty"`
	// Jobs, with at most a Queue and a Rate, cancels, retries, reruns or forgets the jobs that a search finds.
	Jobs *BulkJobsRequest `json:"jobs,omitempty"`

	// All says that a request without a queue, a filter or words is meant to cover everything in the scope. Otherwise that is rejected.
	All bool `json:"-"`

	Expected int64 `json:"-"` // how many the user confirmed; it is the least BulkAction.Total
}

// SelectsAll reports whether r has no queue, filter, words or sequence numbers, and so needs All.
func (r *BulkRequest) SelectsAll() bool {
	selectsJobs := r.Jobs != nil && (r.Jobs.Words != "" || !r.Jobs.Filter.IsZero())
	return strings.Trim(r.Queue, "*") == "" && r.Filter.IsZero() && len(r.SequenceNumbers) == 0 && !selectsJobs
}

// The statuses of a BulkAction. A cancelled or interrupted one can be resumed.
const (
	BulkRunning     = "running"
	BulkFinished    = "finished"
	BulkCancelled   = "cancelled"
	BulkInterrupted = "interrupted" // its process stopped or lost Redis, or its token was revoked
)

// BulkAction is the progress of a BulkRequest. If its process was killed, the counts may lack the last quarter of a second.
type BulkAction struct {
	ID      string `json:"id"`
	Action  string `json:"action"` // resubmit or purge; of jobs cancel, retry, rerun or forget
	Status  string `json:"status"`
	Queue   string `json:"queue"`          // as requested
	Rate    string `json:"rate,omitempty"` // such as 50/s
	Client  string `json:"client"`         // who started it
	Began   Time   `json:"started_time"`
	Updated Time   `json:"updated_time"`

	Total    int64    `json:"dead_letters"` // may grow as it reaches each queue
	Done     int64    `json:"handled"`      // resubmitted or deleted
	Gone     int64    `json:"gone"`         // somebody else had resubmitted or deleted them
	Rejected int64    `json:"refused"`
	Errors   []string `json:"failure_texts"` // the first 20

	Partial PartialMatches `json:"partial_matches,omitzero"` // which it has left

	Conversations int64    `json:"conversations,omitempty"` // archived sides of dialogs that a forget has erased
	Left          []string `json:"left,omitempty"`          // where the data of the forgotten jobs may remain

	Job    string            `json:"job,omitempty"`     // the ResubmitJob that it works on
	Sample []BulkResubmitted `json:"first_resubmitted"` // the first 25
}

// BulkResubmitted is a message that a BulkAction has put back into its queue.
type BulkResubmitted struct {
	Queue          string `json:"queue"`
	MessageID      string `json:"message_id"`
	SequenceNumber int64  `json:"sequence_number"`
	DeadLetter     int64  `json:"dead_letter_sequence_number"`
}
