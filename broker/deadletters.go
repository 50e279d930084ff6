package broker

import (
	"context"
	"time"
)

// ManyDeadLetters performs bulk operations on a dead-letter queue of any size. No step blocks the store for long, and only one page is kept in
// memory.
type ManyDeadLetters interface {
	// WalkDead calls each for the dead letters that w selects, in sequence number order, until each returns false. One removed meanwhile may be
	// missed; none is visited twice. It returns ErrUnknownEntity for an unknown path.
	WalkDead(ctx context.Context, path string, w DeadLetterWalk, each func(*Message) bool) error
	// PlanResubmit plans a job that resubmits the current dead letters of path, excluding later arrivals. It stores nothing yet. It returns ErrQueueDisabled if
	// the queue accepts no messages, or ErrUnknownEntity. Each transfer dead letter goes to the queue that rejected it, so those queues are checked later, one
	// message at a time.
	PlanResubmit(ctx context.Context, path string) (ResubmitJob, error)
	// ResubmitMany runs job to its end: it resubmits the dead letters that o selects in sequence number order, as Resubmit does, and calls each with
	// every outcome. Progress is stored atomically with each batch, so a killed job can be found with ResubmitJobs and resumed without resubmitting
	// anything twice. On an error, job holds the progress so far. Errors: ErrQueueDisabled if the queue was turned off, ErrJobElsewhere, or ctx's error.
	ResubmitMany(ctx context.Context, job *ResubmitJob, o ResubmitOptions, each func(seq int64, r Receipt, err error)) error
	// ResubmitJobs returns the unfinished resubmit jobs of path, newest first. They are kept for a week.
	ResubmitJobs(ctx context.Context, path string) ([]ResubmitJob, error)
	// Discard permanently deletes the dead letters of path that w selects, except locked ones, and returns how many. An event records the expected count,
	// letters, and the actor. An error does not undo earlier deletions.
	Discard(ctx context.Context, path string, w DeadLetterWalk, letters int64) (int64, error)
}

// ResubmitJob is a resumable bulk resubmit of dead letters.
type ResubmitJob struct {
	Name    string
	Path    string
	Letters int64     // expected number of dead letters; the caller may set it before the job begins
	Choice  string    // the caller's selection criteria, for the client that resumes the job
	Last    int64     // last arrival included, as in DeadLetterWalk
	Reached int64     // sequence number up to which the job is done; 0: no progress yet
	Moved   int64     // number resubmitted
	Refused int64     // number selected but rejected
	Began   time.Time // zero: not started
	Latest  time.Time // when the latest batch finished
	Client  string    // who began it

	Numbering string // as in PurgePlan; checked when the job begins
}

// ResubmitOptions selects the dead letters to resubmit and limits the rate.
type ResubmitOptions struct {
	Wanted func(*Message) bool // as in DeadLetterWalk; it must select the same messages when a job is resumed
	Rate   float64             // maximum per second; 0: unlimited
}

// DeadLetterWalk selects the dead letters of a walk, and how much of each is read. The zero value selects all, without bodies.
type DeadLetterWalk struct {
	From   int64               // sequence number to begin with
	Last   int64               // last arrival included, as in PurgePlan.Last; 0: include new arrivals
	Wanted func(*Message) bool // filter; it sees no body, only its size in Message.Omitted; nil: all
	Most   int                 // maximum number to visit; 0: all
	Bodies bool                // include bodies, as List does

	Numbering string // as in PurgePlan; checked by Discard
}
