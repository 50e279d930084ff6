package model

import (
	"context"
	"time"
)

// DatabaseReceipt holds the broker effects of a database transaction. It is stored in that transaction, so the commit there decides,
// and the broker applies the effects afterwards: once, and after those of the receipts in After.
type DatabaseReceipt struct {
	Source   string    // identifies the database
	Number   int64     // unique within Source, even if the database loses commits; never 0
	After    []int64   // the previous receipts of its session or conversation group that the database still has
	Group    string    // Unit.Group of the transaction
	Deadline time.Time // by the broker's clock; after it, the broker may have forgotten Number and so does not apply the effects
	Effects  []byte    // from Receipts.EncodeEffects
}

// Receipts applies database receipts. queue is never the path of a sub-queue.
type Receipts interface {
	// EncodeEffects fixes the ids in effects and returns their stored form; nil if there is nothing to store. It leaves out those
	// that settle a message. unit may be nil. It returns ErrStateSize if the state would outgrow its limit.
	EncodeEffects(ctx context.Context, queue string, unit *Unit, effects []Effect) ([]byte, error)
	// ApplyReceipt applies r and reports whether it is applied, by this call or an earlier one. It does not apply r after its deadline,
	// while an earlier receipt is unapplied, or while a reader has locked a group that r changes.
	ApplyReceipt(ctx context.Context, queue string, r *DatabaseReceipt) (applied bool, err error)
	// AppliedAt returns when each receipt was applied, or zero if it was not. For the number 0 it returns a time after that of
	// every forgotten receipt.
	AppliedAt(ctx context.Context, queue, source string, numbers []int64) ([]time.Time, error)
	// GroupIsCurrent reports whether reader has locked group, and the given receipts are applied. With an empty reader, holds reports
	// whether the group is unlocked.
	GroupIsCurrent(ctx context.Context, queue, reader, group, source string, numbers []int64) (holds, applied bool, err error)
	// ForgetReceipts drops the numbers of the receipts that were applied before a time.
	ForgetReceipts(ctx context.Context, queue, source string, before time.Time) error
	// QueueClock estimates the clock of the server that has queue. The estimate is never ahead.
	QueueClock(ctx context.Context, queue string) (time.Time, error)
}

// Recovery is the sweep of one database's receipts after the broker has restarted or failed over. Until it ends, the queues that
// they can change are behind the recovery fence: they deliver nothing, and calls that depend on their state return ErrUnreachable.
// All methods return ErrUnreachable if the broker has changed again.
type Recovery interface {
	// ApplyReceipts passes the fence, applies one or more of the first receipts in order, and returns how many. If it returns 0, the first
	// cannot be applied now, as for Receipts.ApplyReceipt, and locked says whether only a reader's lock is in its way.
	ApplyReceipts(ctx context.Context, receipts []QueueReceipt) (applied int, locked bool, err error)
	// AdmitCommits lets running attempts apply their own receipts again. Deliveries and timers still wait for End.
	AdmitCommits(ctx context.Context) error
	// End lifts the fence, unless another database has yet to sweep.
	End(ctx context.Context) error
}

// QueueReceipt is a receipt with the queue of its transaction.
type QueueReceipt struct {
	Queue string
	DatabaseReceipt
}

// DatabaseReport is the state of a database's receipts and outbox, as a host last saw it.
type DatabaseReport struct {
	Name  string        `json:"name"`
	Time  time.Time     `json:"time"` // of the report, set by the broker
	Age   time.Duration `json:"-"`    // when it was read
	Error string        `json:"error,omitempty"`

	FenceIsLate bool `json:"fence_is_late,omitempty"` // the recovery fence rises only when a host reconnects; set by the broker

	PendingReceipts int64         `json:"pending_receipts"`      // committed, and not yet applied
	PendingFor      time.Duration `json:"pending_for,omitempty"` // for how long every sweep of the reporting host has left some
	OutboxLag       time.Duration `json:"outbox_lag"`            // age of the oldest unsent row
	StuckRows       int64         `json:"stuck_rows"`
	RewoundQueues   int64         `json:"rewound_queues,omitempty"` // queues for which the broker was found, in the last day, to have lost data older than the horizon
	Stuck           []StuckRow    `json:"stuck,omitempty"`          // the first MaxStuckRows
}

// StuckRow is an outbox row that the broker rejected.
type StuckRow struct {
	ID        string    `json:"id"`
	Queue     string    `json:"queue"`
	SessionID string    `json:"session_id"`
	Created   time.Time `json:"created"`
	Error     string    `json:"error"`
}

// PropertyLimitReached marks a message whose last allowed attempt ended with the crash of a reader with ReaderOptions.Inbox. Its value is
// the message's sequence number. A rollback with ReasonHostCrash then applies the limit, and counts nothing.
const PropertyLimitReached = "parley.limit_reached"

// MaxStuckRows is how many stuck outbox rows a DatabaseReport lists.
const MaxStuckRows = 20

// PoolInfo describes the connections that a host's attempts have to one database.
type PoolInfo struct {
	Database        string
	Used, Idle, Max int
	Waiting         int // attempts that wait for a connection
}
