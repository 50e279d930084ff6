package model

import (
	"time"

	"parley/broker"
)

// Snapshot is a storage-independent view of everything that a broker keeps about one queue at one moment. The
// conformance suite checks it against the rules of package invariant. Taking one walks the whole queue: it is for tests
// and operators, never for a running host.
//
// Locks are named as in Unit.Group: "s:" and a session id, or "g:" and a conversation group id.
type Snapshot struct {
	Queue  string
	Status broker.QueueStatus
	Now    time.Time // the broker's clock when it was taken
	Asleep bool      // a receive found nothing: whatever becomes deliverable must wake the readers
	// Throttled says that a rate or a max_concurrency may be holding ready messages back. Readers are woken when it no longer does.
	Throttled bool

	// Messages has one row for each place a message was found in, so a message that is in two places has two rows, and
	// each row says in which. Dead letters and what waits in this queue's transmission streams are rows too. Rows of one
	// place are in delivery order.
	Messages []StoredMessage

	Conversations map[string]string            // handle → lock name of its group; a handle is in it until its side has ended
	Locks         map[string]Lock              // lock name → lock; a group that is free and has nothing in its backlog has none
	Ready         []string                     // lock names of groups that are free and have a backlog, best first
	Parked        map[string][]int64           // lock name of a group that dead letters block → their sequence numbers
	Retry         map[string]time.Time         // lock name of a group in backoff, or Ref of a plain message → end of the backoff
	Readers       map[string]ReaderSnapshot    // reader name → reader; peek-lock tokens are readers of their own
	Timers        map[string]time.Time         // handle → when its conversation timer is due; armed ones only
	States        map[string]broker.GroupState // lock name → state of the group; none for a group without any

	Attempts int           // attempt records kept (counts of messages that failed before and wait for the next attempt)
	Counts   broker.Counts // the queue's own counters, as QueueInfo has them
	Expiring *int64        // messages that maintenance tracks for expiry; nil while it is still scanning
}

// Place is where a row of a Snapshot was found.
type Place string

// The places. The first five are those of messages that wait.
const (
	PlaceUnread    Place = "unread"    // arrived, not yet read by any reader
	PlaceBacklog   Place = "backlog"   // in the backlog of its group
	PlaceBack      Place = "back"      // a plain message that was returned and awaits redelivery
	PlaceRetry     Place = "retry"     // in backoff; a group's message also stays in its group's backlog
	PlaceScheduled Place = "scheduled" // waits for its enqueue time
	PlaceHeld      Place = "held"      // in a unit of Holder
	PlaceDeferred  Place = "deferred"  // received by sequence number only
	PlaceDead      Place = "dead"      // in the dead-letter queue
	PlaceTransit   Place = "transit"   // in a transmission stream that leaves this queue
	PlaceTransDead Place = "transdead" // in the transfer dead-letter queue
	PlaceRetained  Place = "retained"  // kept for audit only
	PlaceAstray    Place = "astray"    // stored, but in none of the above: nobody will ever deliver it
)

// StoredMessage is one row of a Snapshot.
type StoredMessage struct {
	broker.Message        // without a body; SequenceNumber is 0 in transit, counts are the stored ones
	Place          Place  // where it was found
	Holder         string // name of the reader, for PlaceHeld
	Target         string // where it goes, for PlaceTransit and PlaceTransDead
	OldNumber      int64  // for a message restored to its old position: its original sequence number, which orders it; else 0
	Uncertain      int    // uncounted attempts at it that may have crashed their host
	LockName       string // lock of the backlog or unit that it is in, else of its current group; "" if plain, or ended and unread
	Ended          bool   // its conversation has ended here: it is not counted, and is dropped when next read
}

// Lock is the lock of one group.
type Lock struct {
	Holder     string // the reader that holds it, or ""
	BackingOff bool   // it waits for a backoff to end; never together with Holder
	Parked     bool   // dead letters block it; never together with Holder or BackingOff
	More       bool   // held, and flagged as having more messages in its backlog
	// Shared are the lock tokens that hold messages of the group when one receive gave several, in the order of the messages; Holder is the first.
	Shared []string
}

// ReaderSnapshot is one registered reader.
type ReaderSnapshot struct {
	LeaseEnd time.Time
	Units    []UnitSnapshot // what it holds, as the store recorded it
}

// UnitSnapshot is the store's record of one unit locked by a reader.
type UnitSnapshot struct {
	Name      string // lock name of its group, or Ref of the plain message
	Slot      int
	Announced bool // it may have been started: the reader's death counts as a failed attempt
}
