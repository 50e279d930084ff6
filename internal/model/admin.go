package model

import (
	"context"
	"time"

	"parley/broker"
)

// EntityAdmin creates, alters, lists and removes definitions.
type EntityAdmin interface {
	// Apply creates what is missing and alters what differs; nothing is removed unless defs.Origin.Prune says so. With dryRun it only reports
	// the changes. All of the definitions, and what they refer to, are checked before anything is changed. ErrRevision: a higher revision has
	// already set some of them. ErrQueueInUse: a queue to be removed received messages since the plan was made, or a receiver holds some.
	Apply(ctx context.Context, defs broker.Definitions, dryRun bool) ([]Change, error)
	// Restore recreates the definitions that this client applied and the store has lost. Definitions altered or removed since are left as
	// they are. ErrUnknownEntity names this client's queues that were deleted on purpose.
	Restore(ctx context.Context) error
	// Defined returns all definitions of the namespace, each kind sorted by name.
	Defined(ctx context.Context) (broker.Definitions, error)
	// Remove deletes one definition other than a queue (see DeleteQueue). It returns ErrInUse, naming the definitions that refer to it, or
	// ErrUnknownEntity. Removing a service ends its conversations: its messages are deleted, and the far sides get an Error -8470 (SV-3).
	Remove(ctx context.Context, r broker.Ref) error
	// Schedules returns the schedules that were applied, not those set at run time, with their last and next runs, sorted by name.
	Schedules(ctx context.Context) ([]broker.ScheduleInfo, error)
	// PauseSchedule pauses or resumes a schedule. A pause survives later applies. A resumed schedule continues with its next run time.
	PauseSchedule(ctx context.Context, name string, paused bool) error
}

// QueueAdmin inspects, enables, disables, purges and deletes queues.
type QueueAdmin interface {
	// Queues returns the names of all queues, sorted.
	Queues(ctx context.Context) ([]string, error)
	// Queue returns one queue, or ErrUnknownEntity.
	Queue(ctx context.Context, name string) (broker.QueueInfo, error)
	// SetStatus sets a queue's status. Turning it active restarts the poison counters from 0 (PM-4).
	SetStatus(ctx context.Context, name string, s broker.QueueStatus) error
	// DeleteQueue removes a queue, its sub-queues and all their messages, and hosts that serve it do not recreate it. ErrInUse names the
	// definitions that refer to it. The event queue_deleted records who did it.
	DeleteQueue(ctx context.Context, name string) error
	// DeletePlanned is a conditional DeleteQueue. It returns ErrQueueInUse and changes nothing if messages arrived since PlanPurge, or if
	// a receiver holds messages and held is false.
	DeletePlanned(ctx context.Context, plan broker.PurgePlan, held bool) error
	// PlanPurge counts what a purge of path would delete now: waiting messages, but not locked ones.
	PlanPurge(ctx context.Context, path string) (broker.PurgePlan, error)
	// PurgePlanned deletes the planned messages that are still waiting, but no later arrivals, in steps that each block Redis for well
	// under 50 ms. It returns how many it deleted. The event purged records who did it.
	PurgePlanned(ctx context.Context, plan broker.PurgePlan) (int64, error)
}

// AnyNumber as PurgePlan.Last lets DeletePlanned also delete messages that arrived after the plan.
const AnyNumber = -1

// Auditor verifies that each message is in exactly one place (G5): it scans the keyspace and compares it with the counters.
type Auditor interface {
	// Audit compares every queue (or only those named), sub-queues included. It is safe while hosts run: it reads in bounded
	// steps and fetches no bodies. Its memory use grows with the messages waiting behind locks, not with all stored messages. A
	// namespace without queues is ErrUnknownEntity, as is a queue that does not exist.
	Audit(ctx context.Context, queues ...string) (broker.AuditReport, error)
	// Repair audits like Audit and fixes the differences, unless the queue changes meanwhile. It emits an event for each queue
	// that it changed. Missing messages stay lost; the others become deliverable in order, and the counters are corrected. The
	// report's Differences are those that remain.
	Repair(ctx context.Context, queues ...string) (broker.AuditReport, error)
}

// QueueLister reads the state of all queues at once.
type QueueLister interface {
	// EachQueue calls yield for every queue in name order until it returns false. It reads all of them in a few round trips. An error
	// reading one queue is passed with its name and does not affect the others. Queues deleted meanwhile are omitted.
	EachQueue(ctx context.Context, yield func(name string, q broker.QueueInfo, err error) bool) error
}

// Reasons why a queue is not active.
const (
	DisabledByPoison   = "poison"   // a message failed as often as the queue allows (PM-3)
	DisabledByOperator = "operator" // an operator changed its status
)

// EventReader reads the events of all queues in one order.
type EventReader interface {
	// Events calls yield with each event that matches q, oldest first, until it returns false. About 10,000 are kept per queue. Resuming with After
	// set to the last ID neither skips nor repeats events. Deleting a queue emits an event and deletes the queue's earlier events.
	Events(ctx context.Context, q broker.EventQuery, yield func(broker.Event) bool) error
}

// Sessions gives access to the sessions of a queue and to the state that handlers keep for them (SS-8).
type Sessions interface {
	// Sessions returns all sessions of queue that have messages or state, sorted by id (SS-9). It scans the whole queue, in short steps that do not
	// block other clients.
	Sessions(ctx context.Context, queue string) ([]SessionInfo, error)
	// SessionState returns the state of a session, key → value; it is empty when there is none.
	SessionState(ctx context.Context, queue, session string) (broker.GroupState, error)
	// SetSessionState atomically updates keys of a session's state; a nil value deletes the key. It returns ErrGroupLocked if a reader holds the session,
	// and ErrMessageSize if the keys and values together exceed the queue's message size limit.
	SetSessionState(ctx context.Context, queue, session string, change broker.GroupState) error
}

// SessionInfo is one session of a queue.
type SessionInfo struct {
	ID        string
	Ready     int64     // messages that wait
	Locked    int64     // in units of work
	Retrying  int64     // in backoff
	Deferred  int64     // deferred
	Oldest    time.Time // when the oldest of these was enqueued; zero: there are none
	StateKeys int       // number of keys in its state
}
