package api

import "parley/broker"

// Resubmitted is the result for one dead letter of a resubmit.
type Resubmitted struct {
	SequenceNumber int64  `json:"sequence_number"` // 0 if unknown
	MessageID      string `json:"message_id"`
	DeadLetter     int64  `json:"dead_letter_sequence_number"`
	Error          *Error `json:"error"` // null if it was resubmitted

	Err error `json:"-"`
}

// DeadLetterGroup counts dead letters with the same reason, plugin version, message type and error pattern.
type DeadLetterGroup struct {
	Group          string `json:"dead_letter_group"`
	Count          int64  `json:"dead_letters"`
	Reason         string `json:"reason"`
	Pattern        string `json:"error_pattern"` // # stands for numbers and ids
	MessageType    string `json:"message_type"`
	Digest         string `json:"sha256"` // of the plugin version that last ran them; "" if unknown
	First          Time   `json:"first_dead_lettered_time"`
	Last           Time   `json:"last_dead_lettered_time"`
	SequenceNumber int64  `json:"sequence_number"` // the lowest in the group
	Queue          string `json:"queue,omitempty"` // only in a DeadLetterSearch
}

// ResubmitSummary is the result of a bulk resubmit.
type ResubmitSummary struct {
	Path    string `json:"path"`
	Letters int64  `json:"dead_letters"` // how many matched
	Moved   int64  `json:"resubmitted"`
	Refused int64  `json:"refused"`
	DryRun  bool   `json:"dry_run,omitempty"` // nothing was resubmitted

	Skipped Skipped `json:"-"`
}

// DeadLettersRequest lists dead letters in sequence order.
type DeadLettersRequest struct {
	Path   string // a queue, or one of its dead-letter queues
	From   int64  // first sequence number
	Max    int    // 0 is DefaultPageSize for a page, and no limit for a walk
	Filter DeadLetterFilter
}

// DeadLetterGroupsRequest counts dead letters by cause.
type DeadLetterGroupsRequest struct {
	Path     string
	Filter   DeadLetterFilter
	Progress Progress
}

// DeadLetterGroups are the causes of a queue's dead letters, most frequent first.
type DeadLetterGroups struct {
	Groups  []DeadLetterGroup `json:"groups"`
	Skipped Skipped           `json:"skipped,omitzero"`
}

// DeadLetterSearchRequest searches the dead-letter queues and transfer dead-letter queues.
type DeadLetterSearchRequest struct {
	Queue  string // a queue, or one of its dead-letter queues; "" is all in the scope
	Filter DeadLetterFilter
	// WholeWords leaves out partial matches, so that the search finds exactly what a BulkRequest with its filter takes.
	WholeWords bool
	// Progress, unless nil, receives the result so far, a few times per second. It may keep it.
	Progress func(DeadLetterSearch)
}

// DeadLetterSearch is what a search found. Its size is bounded, however many dead letters match.
type DeadLetterSearch struct {
	Filter     DeadLetterFilter `json:"-"`            // with Until set, so that a BulkRequest covers nothing that was not counted
	Total      int64            `json:"total"`        // dead letters in the searched queues
	Scanned    int64            `json:"-"`            // how many of them have been read
	Matched    int64            `json:"dead_letters"` // how many match
	Edited     int64            `json:"edited"`       // matches that are the originals of edits, and cannot be resubmitted
	ByPath     map[string]int64 `json:"paths"`        // matches by dead-letter queue
	Skipped    Skipped          `json:"skipped,omitzero"`
	Partial    PartialMatches   `json:"partial_matches,omitzero"` // which an action leaves; they count as matches, except with WholeWords
	Incomplete string           `json:"incomplete,omitempty"`     // which queues could not be read, and why

	Groups    []DeadLetterGroup `json:"groups"`    // up to 5,000 combinations of queue and cause, most frequent first
	Ungrouped int64             `json:"ungrouped"` // matches beyond those
	Newest    []DeadLetterMatch `json:"newest"`    // up to 1,000, newest first
}

// DeadLetterMatch is a dead letter that a search found. Its texts are truncated.
type DeadLetterMatch struct {
	Path           string `json:"path"`
	SequenceNumber int64  `json:"sequence_number"`
	MessageID      string `json:"message_id"`
	MessageType    string `json:"message_type"`
	Reason         string `json:"reason"`
	Error          string `json:"text"` // see DeadLetterError
	At             Time   `json:"dead_lettered_time"`
}

// ResubmitRequest resubmits dead letters by sequence number.
type ResubmitRequest struct {
	Path            string
	SequenceNumbers []int64
	Progress        Progress

	// To sends them to this queue instead, as new messages with their ids. That needs the role manage. It takes no dead letter of a
	// dialog, a signal, a child or a workflow that has begun.
	To string
}

// ResubmitJob is a bulk resubmit. Once it has started, Redis keeps its filter and position for a week, and any client can resume it.
type ResubmitJob struct {
	Name    string           `json:"job"`
	Path    string           `json:"path"`
	Filter  DeadLetterFilter `json:"filter,omitzero"`
	Letters int64            `json:"dead_letters"`
	Moved   int64            `json:"resubmitted"`
	Refused int64            `json:"refused"`
	Began   Time             `json:"started_time"` // null until the job has moved something
	Latest  Time             `json:"updated_time"`
	Client  string           `json:"client"` // who started it

	Partial PartialMatches `json:"partial_matches,omitzero"` // which it leaves; only a new plan has them

	Stored broker.ResubmitJob `json:"-"`
}

// ResubmitOptions controls a running ResubmitJob.
type ResubmitOptions struct {
	Rate float64           // messages per second; 0 is unlimited
	Each func(Resubmitted) // receives the result for each dead letter; may be nil
}
