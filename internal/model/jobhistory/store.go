// Package jobhistory has what the Redis broker and PostgreSQL share about the history of finished jobs: its rows, its queries, and the
// text that a search for words reads.
package jobhistory

import (
	"context"
	"fmt"
	"time"

	"parley/broker"
)

// Row is one finished job. Only the Redis broker can decode Summary and Detail.
type Row struct {
	ID, UID           string
	Number            int64 // the first part of UID
	Status            broker.JobStatus
	Created, Finished time.Time
	RerunOf, RerunAs  string
	Replaces          string // the uid of a job that Redis lost, and whose commits this one has adopted
	Text              string // see TextOf
	Summary           []byte // what a list shows
	Detail            []byte // the input, result, output and journal; a scan leaves it out
}

// RejectedRows is the error of a Save that has stored all other rows.
type RejectedRows struct {
	IDs   []string
	Cause string // why the database rejected the first
}

// Error names the first job.
func (r *RejectedRows) Error() string {
	return fmt.Sprintf("the database rejects job %q: %s", r.IDs[0], r.Cause)
}

// Position is a place in a queue's history, which is ordered by creation and then by number. The zero value precedes the newest job.
type Position struct {
	Created time.Time
	Number  int64
}

// Query selects rows of one queue. A zero condition selects all.
type Query struct {
	Queue        string
	After        Position
	Status       broker.JobStatus
	IDPrefix     string
	IsWholeID    bool // IDPrefix must be all of the id
	Since, Until time.Time
	Words        Words
	HidesInput   bool // Words must not match the input, type or properties
	Limit        int
}

// Copier is a host that copies jobs to Store.
type Copier struct {
	Name      string // unique to the host
	Store     Store
	ServerRun string        // as Store has just returned it
	Horizon   time.Duration // how long Redis keeps a job after its copy
}

// Store is the history in one database. It identifies a job by its id and the random part of its uid, because a job that is restored
// after a failover may get another number.
type Store interface {
	// Check returns broker.ErrDatabaseSchema if the database lacks the history tables.
	Check(ctx context.Context) error
	// ServerRun returns a string that changes with each restart or failover of the database, which may lose its last commits.
	ServerRun(ctx context.Context) (string, error)
	// Save adds or replaces rows. It keeps those that were read from Redis after readAt, and never brings back a forgotten job.
	// If the database rejects only some rows, it returns *RejectedRows.
	Save(ctx context.Context, queue string, readAt time.Time, rows []Row) error
	// Find returns the job with that uid, or the id's latest for "", or nil.
	Find(ctx context.Context, queue, id, uid string) (*Row, error)
	// Scan returns the rows that follow q.After, newest first.
	Scan(ctx context.Context, q Query) ([]Row, error)
	// Oldest returns when the queue's oldest job was created, or zero.
	Oldest(ctx context.Context, queue string) (time.Time, error)
	// Forget erases the jobs with these uids, whether they were saved or not, and with wholeID all others that had the id.
	// It returns the uids of those that were saved.
	Forget(ctx context.Context, queue, id string, uids []string, wholeID bool) ([]string, error)
	// Forgotten returns the uids of the jobs that were forgotten lately.
	Forgotten(ctx context.Context, queue string) ([]string, error)
	// SetKeep records a queue's keep, which must outlive the queue and its setting.
	SetKeep(ctx context.Context, queue string, keep time.Duration) error
	// Keeps returns the recorded keep of each queue that has rows. A database without the history tables has none.
	Keeps(ctx context.Context) (map[string]time.Duration, error)
	// Prune deletes some of the jobs that finished more than keep ago, and reports whether more may be left.
	Prune(ctx context.Context, queue string, keep time.Duration) (bool, error)
}
