package api

import "parley/broker"

// PurgeRequest asks to delete the waiting messages of a queue or dead-letter queue.
type PurgeRequest struct {
	Path   string
	Filter DeadLetterFilter // only for a dead-letter queue
}

// PurgePlan is what a purge would delete. Executing it spares locked messages, and those that arrived after it was made.
type PurgePlan struct {
	Path     string           `json:"path"`
	Messages int64            `json:"messages"`
	Last     int64            `json:"last"` // the last arrival that the plan covers
	Filter   DeadLetterFilter `json:"filter,omitzero"`
	Skipped  Skipped          `json:"skipped,omitzero"`
	Partial  PartialMatches   `json:"partial_matches,omitzero"`  // which it leaves
	Warning  string           `json:"service_warning,omitempty"` // what the purge costs beyond its messages

	Numbering string `json:"-"` // as in broker.PurgePlan
}

// DeleteQueueRequest asks to delete a queue with its sub-queues and messages.
type DeleteQueueRequest struct {
	Name string
	// Force deletes the queue even if a host serves it or a receiver holds its messages.
	Force bool
	// IncludeNewMessages also deletes messages that arrive after the plan is made. Without it, a new message makes the deletion fail.
	IncludeNewMessages bool
}

// DeleteQueuePlan is what deleting a queue would remove.
type DeleteQueuePlan struct {
	Name     string `json:"queue"`
	Messages int64  `json:"messages"`
	Force    bool   `json:"force"`
	Last     int64  `json:"last"`    // the last arrival that the plan covers, or model.AnyNumber
	Missing  bool   `json:"missing"` // the queue has no data, but may still have a directory entry

	Numbering string `json:"-"` // as in broker.PurgePlan
}

// ApplyPlan is a set of definitions that passed the checks for removals.
type ApplyPlan struct {
	Definitions broker.Definitions `json:"-"`
	Removals    []Removal          `json:"removals"`
}

// Removal is a definition that an apply with pruning would remove.
type Removal struct {
	Kind     string `json:"kind"`
	Name     string `json:"name"`
	Messages int64  `json:"messages"` // that are deleted with a queue

	Affects string `json:"affects,omitempty"` // the open dialogs and unfinished jobs that end with it, in words
}
