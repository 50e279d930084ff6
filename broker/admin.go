package broker

import "time"

// PurgePlan is what a purge would delete.
type PurgePlan struct {
	Path     string
	Messages int64
	Last     int64 // highest number to delete, in path's own numbering of its messages; model.AnyNumber: no bound

	Cancelling int64 // jobs of the queue that were cancelled or purged, and stay until a host has ended them
	Errors     int64 // Error messages of dialogs among the messages; a lower bound if there are hundreds
	Timers     int64 // the same for the messages of fired timers

	// Numbering makes the plan fail with ErrQueueInUse if the numbers up to Last may have been reused since. "": it is not checked.
	Numbering string
}

// AuditReport is what an audit found. Each queue has one of three outcomes: it is consistent, it has differences, or it could
// not be compared because it changed during every attempt.
type AuditReport struct {
	Queues        int64        // number of queues examined
	Messages      int64        // found in the queues that could be compared, their sub-queues and transmission streams included
	Conversations int64        // of these queues, open on one side at least
	Differences   []Difference // each was seen twice while the queue was unchanged
	Unsettled     []string     // paths of the entities that could not be compared
	Repaired      []Difference // differences that Repair fixed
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

// ResubmitJob is a resumable bulk resubmit of dead letters.
type ResubmitJob struct {
	Name    string
	Path    string
	Letters int64     // expected number of dead letters; the caller may set it before the job begins
	Choice  string    // the caller's selection criteria, for the client that resumes the job
	Last    int64     // last arrival included, as in model.DeadLetterWalk
	Reached int64     // sequence number up to which the job is done; 0: no progress yet
	Moved   int64     // number resubmitted
	Refused int64     // number selected but rejected
	Began   time.Time // zero: not started
	Latest  time.Time // when the latest batch finished
	Client  string    // who began it

	Numbering string // as in PurgePlan; checked when the job begins
}

// ModuleSignature is a signature over a module: either over its bytes, or over a payload that holds the sha256 of a registry manifest, which
// in turn holds the module's sha256.
type ModuleSignature struct {
	Signature []byte `json:"signature"`
	Payload   []byte `json:"payload,omitempty"`  // nil: the module is signed
	Manifest  []byte `json:"manifest,omitempty"` // nil without a payload
}

// Event is one thing that happened to a queue, a host or the namespace. docs/reference/events.md lists every type and its fields.
type Event struct {
	ID    string // position in the namespace's event order; pass it as EventQuery.After
	Type  string // queue_disabled, host_lost, purged, …
	Queue string // "" if the event concerns no queue
	Time  time.Time
	// Fields holds the event's details as string, int64, []int64 or, for message properties, map[string]string. Unknown values are absent.
	Fields map[string]any
}

// EventQuery says which events are read. The zero value is all that are kept.
type EventQuery struct {
	After  string        // only events after this ID
	Since  time.Time     // only events at or after this time
	Within time.Duration // maximum age, by the server's clock; 0: any
	Queues []string      // only those of these queues, where "" is the namespace; none: of all
	Types  []string      // only those of these types; none: all
	Last   int           // only the newest Last stored events; 0: all
	Follow bool          // keep streaming new events until the context ends
}

// Traffic is what happened on a queue during one point of its history.
type Traffic struct {
	Enqueued     int64 // messages; a scheduled one counts when it is accepted and again when it is due
	Committed    int64 // messages that hosts and external consumers committed
	Failed       int64 // messages that were rolled back, retried or dead-lettered
	DeadLettered int64 // messages that entered the DLQ or the transfer DLQ
	Backlog      int64 // the highest sampled number of ready, locked and retrying messages
}

// TrafficHistory is the traffic of some queues over time. Every slice has one element per point, oldest first.
type TrafficHistory struct {
	Start   time.Time // of the first point, by the broker's clock
	Step    time.Duration
	Sampled []time.Duration      // how much of each point the samples cover; 0 where nobody was recording
	Total   []Traffic            // of all queues of the namespace, without topics
	Queues  map[string][]Traffic // of the requested queues; one without any traffic is absent
}
