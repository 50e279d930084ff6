package broker

import "context"

// EntityAdmin creates, alters, lists and removes definitions.
type EntityAdmin interface {
	// Apply creates what is missing and alters what differs; nothing is removed unless defs.Origin.Prune says so. With dryRun it only says
	// what it would do. All of the definitions, and what they refer to, are checked before anything is changed. ErrRevision: a higher
	// revision has set some of it. ErrQueueInUse: a queue to be removed got messages since the plan was made, or a receiver holds some.
	Apply(ctx context.Context, defs Definitions, dryRun bool) ([]Change, error)
	// Restore defines again what this client has applied and the store has lost, and nothing else: what was altered or removed since stays
	// so. ErrUnknownEntity names queues of this client that were removed on purpose.
	Restore(ctx context.Context) error
	// Defined returns all definitions of the namespace, each kind sorted by name.
	Defined(ctx context.Context) (Definitions, error)
	// Remove takes away one definition that is no queue (see DeleteQueue). ErrInUse names the definitions that refer to it. ErrUnknownEntity.
	// The conversations of a service are ended: its messages go, and the far sides get an Error -8470 (SV-3).
	Remove(ctx context.Context, r Ref) error
	// Schedules returns the schedules that were applied, not those set at run time, with their last and next runs, sorted by name.
	Schedules(ctx context.Context) ([]ScheduleInfo, error)
	// PauseSchedule stops a schedule until it is resumed, whatever is applied meanwhile. One that is resumed goes on with its next instant.
	PauseSchedule(ctx context.Context, name string, paused bool) error
}

// QueueAdmin looks at queues and switches them.
type QueueAdmin interface {
	// Queues returns the names of all queues, sorted.
	Queues(ctx context.Context) ([]string, error)
	// Queue returns one queue, or ErrUnknownEntity.
	Queue(ctx context.Context, name string) (QueueInfo, error)
	// SetStatus switches a queue. Turning it active restarts the poison counters from 0 (PM-4).
	SetStatus(ctx context.Context, name string, s QueueStatus) error
	// DeleteQueue removes a queue, its sub-queues and all their messages, and hosts that serve it do not bring it back. ErrInUse names the
	// definitions that refer to it. The event queue_deleted tells who did it.
	DeleteQueue(ctx context.Context, name string) error
	// DeletePlanned is DeleteQueue for a queue to which nothing came since PlanPurge looked at it, and of which no receiver holds messages
	// unless held says that it may: else ErrQueueInUse, and nothing has happened.
	DeletePlanned(ctx context.Context, plan PurgePlan, held bool) error
	// PlanPurge counts what a purge of path would delete now: what waits, not what a receiver holds.
	PlanPurge(ctx context.Context, path string) (PurgePlan, error)
	// PurgePlanned deletes what was counted and still waits, and nothing that came since, in steps that each hold Redis for well under
	// 50 ms. It returns how many it deleted. The event purged tells who did it.
	PurgePlanned(ctx context.Context, plan PurgePlan) (int64, error)
}

// PurgePlan is what a purge would delete.
type PurgePlan struct {
	Path     string
	Messages int64
	Last     int64 // the last number that may go, of those by which path itself files its messages; AnyNumber: whatever comes

	Cancelling int64 // jobs of the queue that were cancelled or purged, and stay until a host has ended them
}

// AnyNumber as the last number of a PurgePlan lets DeletePlanned delete what came since, too.
const AnyNumber = -1

// Auditor proves G5: it walks the keyspace and compares places with counters.
type Auditor interface {
	// Audit compares every queue (or only those named), sub-queues included. It is safe beside running hosts: it reads in steps
	// of bounded size and leaves bodies where they are; what it remembers is in proportion to what waits behind locks, not to
	// what is stored. A namespace without queues is ErrUnknownEntity, as is a queue that does not exist.
	Audit(ctx context.Context, queues ...string) (AuditReport, error)
	// Repair audits likewise and mends what it finds, with an event for each queue that it changed, unless the queue changes
	// meanwhile. Messages that are not there any more stay lost; what is there becomes deliverable, in its order, and counters
	// are made to agree with it. Differences of the report are those that are left.
	Repair(ctx context.Context, queues ...string) (AuditReport, error)
}

// AuditReport is what an audit found. Each queue has one of three outcomes: it is right, it has differences, or it could not be
// compared because it changed during every look.
type AuditReport struct {
	Queues        int64        // looked at
	Messages      int64        // found in the queues that could be compared, their sub-queues and transmission streams included
	Conversations int64        // of these queues, open on one side at least
	Differences   []Difference // each was seen twice while the queue stood still
	Unsettled     []string     // paths of the entities that could not be compared
	Repaired      []Difference // by Repair: what was found and mended
}

// Clean reports whether everything was compared and nothing is wrong.
func (r AuditReport) Clean() bool { return len(r.Differences) == 0 && len(r.Unsettled) == 0 }

// Difference is one thing audit found wrong.
type Difference struct {
	Queue string
	Rule  string // the invariant, in words
	Want  string
	Got   string
}
