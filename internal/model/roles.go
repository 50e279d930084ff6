package model

import (
	"context"
	"errors"
	"strings"
	"time"

	"parley/broker"
)

// Sender accepts messages for queues. Safe for concurrent use; concurrent sends to one queue are coalesced into one
// call to the store, and a transport retry is recognised, so an accepted message exists once.
type Sender interface {
	// Send stores msgs in queue, in order, all or none, and returns one receipt each. It returns ErrUnknownEntity, ErrQueueDisabled
	// (9617), ErrMessageSize, ErrDeadLetterSend, ErrQuota or ErrUnreachable, and then nothing is stored; or ErrUnknownStored with the
	// message ids, when there was no answer or ctx ended first (then it wraps that error too): resending the same ids from this client
	// creates no duplicates. It also returns that if a failover has lost the messages, and the new master rejects them.
	Send(ctx context.Context, queue string, msgs ...broker.Outgoing) ([]Receipt, error)
}

// Reader is a host's consumer on one queue, with a number of worker slots. It settles and receives in one call.
//
// Calls must be sequential, except that Renew may run concurrently with Turn. A Reader recovers from a lost reply by
// itself, so Turn either reports what happened or fails as a whole. After an error that is not ctx's, the units that it
// delivered are lost (ErrLockLost) and it must be closed.
type Reader interface {
	// Name is the reader's name in Redis. It is never reused.
	Name() string
	// Slots is how many slots the queue granted, 1 or more.
	Slots() int
	// Turn settles what finished and receives what comes next, in one atomic step. It never waits for messages.
	Turn(ctx context.Context, req TurnRequest) (TurnReply, error)
	// Renew prolongs the reader's lease, to be called while handlers run longer than half the lease. ErrLockLost means
	// that the lease has expired, so running attempts cannot commit.
	Renew(ctx context.Context) error
	// Close releases all held messages without counting an attempt, and unregisters the reader (shutdown release, G9).
	Close(ctx context.Context) error
	// IsLastAttempt reports whether a rollback of u could dead-letter a message or turn the queue OFF. It is safe for concurrent use.
	IsLastAttempt(ctx context.Context, u *Unit) bool

	SlotSharer
	OutageReader
	MemoryShare
}

// TurnRequest is the input of Reader.Turn: what to settle and how much to fetch.
type TurnRequest struct {
	Settle []Settlement // finished units; each succeeds or fails independently
	Free   []int        // slot numbers that may get a unit, one entry a unit; slots that hold none come first
	Empty  int          // how many entries at the start of Free are slots that hold no unit
	Top    int          // greatest number of messages in a unit (TOP); at least 1
	// Run allows up to so many consecutive units of one session (Unit.Following) if Top is 1. Each uses up an entry of Free. A broker may ignore it.
	Run int
	// Batch joins first deliveries of plain messages into units of up to Top, for the empty slots. The reader holds a message for others until
	// BatchWait after it became deliverable. A turn without Batch releases those. See CheckBatch.
	Batch     bool
	BatchWait time.Duration
}

// TurnReply is the result of Reader.Turn.
type TurnReply struct {
	Results []SettleResult // one for each settlement, in order
	Units   []*Unit        // delivered units; all of them may be started
	Again   bool           // more may be deliverable: call again at once
	Off     bool           // the queue is off and delivers nothing until it is on
	Alone   bool           // a waiting unit needs a slot to itself, since it may have caused a crash: offer empty slots
	Waiting int64          // messages ready on the queue after this turn
	Now     time.Time      // Redis's clock
	NextDue time.Time      // when the earliest retry, timer or scheduled message is due; zero: none

	Gathered  int           // messages that the reader holds for a batch
	BatchWait time.Duration // after which a turn with an empty slot gets that batch
}

// ReaderOptions configures OpenReader.
type ReaderOptions struct {
	Slots    int           // slots wanted
	Limit    int           // max_queue_readers: slots of all readers of all hosts together
	Lease    time.Duration // how long the reader stays registered without a heartbeat; DefaultLease when 0
	HostName string        // for display in Redis; free text without spaces
	Process  string        // as in ReceiveOptions
	NoState  bool          // do not fetch conversation state with deliveries
	Share    bool          // leave other hosts that wait for slots their equal share of Limit; see SlotSharer
	Inbox    bool          // attempts commit in a database first, so a crash counts but triggers no limit; see PropertyLimitReached
}

// DefaultLease is how long a reader stays registered in Redis without a heartbeat.
const DefaultLease = 10 * time.Second

// Bounds of a host's lease. Below MinLease, an ordinary machine pause expires healthy readers. Above MaxLease, a dead host blocks its
// messages for longer than any lock may last (EN-4). MaxLease is advisory.
const (
	MinLease = time.Second
	MaxLease = 5 * time.Minute
)

// Readers opens readers.
type Readers interface {
	// OpenReader registers a reader on path, a queue or its dead-letter queue, with as many of the wanted slots as the limit leaves. It returns a nil Reader and
	// no error when the limit leaves none, ErrQueueDisabled while the queue is off, ErrUnknownEntity when there is no such queue, ErrInvalid for a transfer
	// dead-letter queue.
	//
	// On a dead-letter queue, failed messages are retried forever. Unless the settlement sets a delay, the delay equals the message's time in the dead-letter
	// queue, from a second to five minutes. VerdictDeadLetter is Refused with ErrDeadLetterAgain. Effects apply to the message's source queue, without locking
	// its groups.
	OpenReader(ctx context.Context, path string, opt ReaderOptions) (Reader, error)
	// NewHandle makes the handle of a dialog that begins at the queue of path, for EffectBegin. It makes no call.
	NewHandle(path string) (string, error)
	// CheckEffect returns an error at staging time if eff is certain to fail: unknown queue, service, contract, or a type
	// the contract does not allow. It uses the client's cached definitions and calls the store only if they are stale.
	CheckEffect(ctx context.Context, unit *Unit, eff *Effect) error
}

// Waker notifies readers when queues have work.
type Waker interface {
	// Wakes calls wake with the path of a queue or sub-queue whenever something became deliverable on it while readers slept, and
	// "" after a reconnect, when notifications may have been missed. It returns when ctx ends or the connection is closed for good.
	// One connection serves all queues.
	Wakes(ctx context.Context, wake func(path string)) error
}

// Maintainer runs the maintenance of a namespace. Any number of hosts may run it at once; each step is atomic.
type Maintainer interface {
	// Maintain makes one pass: reaps readers whose lease ended, promotes what is due (retries, timers, scheduled messages,
	// lifetimes), moves transmissions on, and repairs queues whose stream was lost. It returns what it did and when the
	// next thing is due.
	Maintain(ctx context.Context) (MaintenanceReport, error)
}

// MaintenanceReport is the result of one maintenance pass.
type MaintenanceReport struct {
	Next        time.Time     // earliest known next due instant; zero: none
	DeadReaders []DeadAttempt // attempts lost in a host crash, one entry per message of each announced unit
	Transmitted int           // messages moved between queues
	Promoted    int           // messages and groups that became deliverable
	Ready       []string      // queues and sub-queues with promoted messages; a notification was published, but may be lost
	Repaired    []string      // queues whose stream or group was lost and recreated
}

// DeadAttempt is a delivery attempt lost in a host crash; the reaper emits its span (G9).
type DeadAttempt struct {
	Queue       string // its path, which may be a dead-letter queue
	Reader      string
	Message     broker.Message // without a body
	Uncertain   bool           // it may not have started: several units were in the slot
	Consequence Consequence    // RolledBack, DeadLettered or QueueTurned

	// Token is set if a receiver's lock expired. Consequence is then Lost if the attempt does not count as a failure.
	Token      string
	ReceivedAt time.Time // as in Delivery
}

// ReceiveOptions configures one receive.
type ReceiveOptions struct {
	Max          int           // greatest number of groups and plain messages; at least 1
	Top          int           // maximum messages per group, at least 1; the total is at most max(Max, Top)
	Wait         time.Duration // how long to wait for the first; 0: not at all
	Lock         time.Duration // lock duration; 0: the queue's
	Conversation string        // only this conversation (RC-5)
	Group        string        // only this conversation group, a UUID (RC-5)
	// Session receives from the session with this id, and NextSession from the next session with deliverable messages. Max is then ignored. A queue with
	// requires_session needs one of the two, or Numbers (SS-1). Sub-queues have no sessions.
	Session     string
	NextSession bool
	MaxSessions int // with NextSession: maximum sessions to receive from; 0: one. Always one on a queue with fairness
	// Numbers are sequence numbers of deferred messages, at most 256. Either all are received, or none with ErrUnknownMessage (ST-6). Max, Top and
	// Wait are then ignored. A message that is released or fails is deferred again.
	Numbers []int64
	// IsPrefetch says that some of the messages will wait for a handler. If such a lock expires, the attempt is only uncertain, unless one was before.
	IsPrefetch bool
	// Process names the worker process that receives, which then gets only a few suspects of a crash at a time. "": it is no worker.
	Process string
}

// Delivery is one message under a peek-lock. Messages of one group that were received together share the lock of the group until the last of
// them is settled or its lock has expired; until then, no other message of the group is delivered.
type Delivery struct {
	Token       string // a UUID that names the lock (RM-2); any client that knows it may settle (RM-8)
	LockedUntil time.Time
	Unit        *Unit // of one message

	ReceivedAt time.Time // by the receiver's clock; zero if an earlier release made the token
}

// TokenSettlement is one input of SettleMany: a lock token and its settlement.
type TokenSettlement struct {
	Token string
	Settlement
}

// Peeker reads messages without locking them or counting a delivery (PM-3).
type Peeker interface {
	// Peek returns up to max messages of path with sequence numbers ≥ from, ascending, whatever their status.
	Peek(ctx context.Context, path string, from int64, max int) ([]broker.Message, error)
}

// Dialogs provides the conversation operations for callers outside a handler. Each call is one unit of work of its own.
type Dialogs interface {
	// Begin creates the initiator's endpoint (DG-2). Errors: ErrUnknownService, ErrUnknownContract, ErrLifetime, ErrGroupService, ErrName.
	Begin(ctx context.Context, d broker.Dialog) (broker.Endpoint, error)
	// SendOn sends on handle. Errors: those of CheckDirection, ErrHandleMissing, ErrUnknownConversation, ErrConversationEnded, ErrSendRetention, ErrMessageSize.
	SendOn(ctx context.Context, handle string, m broker.Outgoing) (Receipt, error)
	// End ends this side (the EC rules). Errors: those of CheckEnding, ErrUnknownConversation, ErrConversationState, ErrGroupLocked after waiting for wait.
	End(ctx context.Context, handle string, e Ending, wait time.Duration) error
	// Endpoint returns one endpoint, closed ones included while they linger. ErrUnknownConversation.
	Endpoint(ctx context.Context, handle string) (broker.Endpoint, error)
	// Endpoints calls yield for each endpoint of queue ("" : all queues) until it returns false; state "" : any state.
	Endpoints(ctx context.Context, queue, state string, yield func(broker.Endpoint) bool) error
}

// DialogInspector shows a conversation whole, for operators.
type DialogInspector interface {
	// InspectDialog returns the side of handle and then the far side, if it is known and exists, each with up to max messages
	// per list. It locks nothing and is not atomic, so a busy conversation may change meanwhile. It returns
	// ErrUnknownConversation for an unknown handle.
	InspectDialog(ctx context.Context, handle string, max int) ([]broker.DialogSide, error)
	// DialogState returns the state that handlers keep for the conversation group of handle, key → value; it is empty when there is none.
	// ErrUnknownConversation.
	DialogState(ctx context.Context, handle string) (broker.GroupState, error)
}

// Retainer reads what retention keeps.
type Retainer interface {
	// Retained returns the messages that retention (the RT rules) keeps of the conversation, oldest first: received ones, waiting ones, sent ones. On a
	// queue without retention these are the waiting ones. ErrUnknownConversation.
	Retained(ctx context.Context, handle string) ([]RetainedMessage, error)
}

// RetainedMessage is one row of a conversation on a queue with retention.
type RetainedMessage struct {
	broker.Message
	RetainedStatus int // retention status, as in Service Broker (the RT rules): 0 received, 1 ready to receive, 3 sent
}

// Ending holds the arguments of END CONVERSATION.
type Ending struct {
	Code    int    // 0: plain END; > 0: WITH ERROR
	Text    string // description, with Code
	Cleanup bool   // WITH CLEANUP: the far side is never notified

	// KeepMessages makes dead letters of this side's unread messages, and lets those in transmission arrive before an Error.
	KeepMessages bool
}

// SlotSharer is the part of a Reader that changes its slots while it is open, so that the hosts of a queue share max_queue_readers evenly.
type SlotSharer interface {
	// ShareSlots gives up the slots that other hosts wait for, or takes free ones, for a reader opened with ReaderOptions.Share. The reader keeps
	// at least occupied slots. It must not be called concurrently with Turn.
	ShareSlots(ctx context.Context, wanted, occupied int) (SlotShare, error)
}

// SlotShare is the answer of ShareSlots.
type SlotShare struct {
	Target  int // slots that the reader should use from now on; 0: it should close
	Granted int // slots that count against the limit: more than Target until the surplus is idle
}

// MemoryShare is the part of a Reader that keeps a template's plugin from filling Redis.
type MemoryShare interface {
	// HasMemoryShare reports whether the queue has a share. The other methods are only for one that has.
	HasMemoryShare() bool
	// MayStart reports whether an attempt may begin.
	MayStart() bool
	// MaySettle reports whether s fits in the share. If not, the unit is to be released.
	MaySettle(ctx context.Context, s *Settlement) bool
}

// OutageReader is the part of a Reader that helps a host through the outages of remote services. Its methods may be called concurrently with
// the others, and after Close.
type OutageReader interface {
	// FairKey returns the fairness key of u as PROPERTY=VALUE, or "" if the queue is not fair.
	FairKey(ctx context.Context, u *Unit) string
	// EndBackoffs makes postponed units deliverable now. It skips one whose backoff is over, or ends after Until, which means that a later
	// failure set it.
	EndBackoffs(ctx context.Context, units []Backoff) error
}

// Backoff names a unit that waits for its next attempt.
type Backoff struct {
	Unit  string    // opaque
	Until time.Time // by the broker's clock
}

// BackoffOf returns the Backoff of u, without a time. It shares no memory with u.
func BackoffOf(u *Unit) Backoff {
	if u.Group != "" {
		return Backoff{Unit: strings.Clone(u.Group)}
	}
	return Backoff{Unit: strings.Clone(u.Messages[0].Ref)}
}

// Unanswered reports whether err is an infrastructure failure rather than an answer: ErrUnreachable, ErrCorrupt, or any error that is
// not an *Error, such as a cancelled context. Such an error never counts against the caller or a handler (G9).
func Unanswered(err error) bool {
	e, ok := errors.AsType[*broker.Error](err)
	if !ok {
		return err != nil
	}
	return e.Is(broker.ErrUnreachable) || e.Is(broker.ErrCorrupt)
}
