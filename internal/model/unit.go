package model

import (
	"maps"
	"time"

	"parley/broker"
)

// Unit is one unit of work as delivered: messages of one conversation group, one plain message, or a batch of plain messages.
type Unit struct {
	ID       uint64            // names the unit within its reader
	Slot     int               // the reader's slot that shall run it; slots run their units one after the other
	Group    string            // lock name of the group; "" for a plain message
	Messages []broker.Message  // in receive order (G6): never empty
	State    map[string][]byte // state of the conversation group; nil if it has none, and always nil from Receive
	// EndpointState is the state of the last message's conversation at delivery, so that a send that must fail is known at
	// once; "" for plain messages and sessions.
	EndpointState broker.State
	AutoEnd       bool // the queue ends a conversation if the handler of its EndDialog or Error does not
	IsUncertain   bool // a host died while it held one of the messages, which was not counted
	// Following are the next units of the same session, in order, if TurnRequest.Run allowed any. They run after this one in its slot. Each may start only
	// if the one before it ended with VerdictCommit, and gets its State from that one; the rest must be released. One Turn must settle them all, in order.
	// If the broker rejects a commit, it releases the units after it.
	Following []*Unit
}

// WaitUntil is the longest Message.WaitUntil of the unit's messages.
func (u *Unit) WaitUntil(start time.Time) (longest time.Duration, isKnown bool) {
	for i := range u.Messages {
		wait, has := u.Messages[i].WaitUntil(start)
		longest, isKnown = max(longest, wait), isKnown || has
	}
	return longest, isKnown
}

// Verdict is how a unit of work ended.
type Verdict uint8

// The verdicts.
const (
	VerdictCommit     Verdict = iota // consume the messages and do the effects, all or nothing
	VerdictRollback                  // put everything back, count the failure, decide what follows
	VerdictDeadLetter                // move the messages to the dead-letter queue; effects are dropped
	VerdictRelease                   // put everything back uncounted: it never reached a handler, or the host shuts down
	VerdictDefer                     // set the message aside uncounted, to be received by its number (lock tokens; a handler stages EffectDefer)
	VerdictPostpone                  // put everything back uncounted after a pause, because a remote service is unavailable
)

// Outcome reasons of failed attempts. They prefix last_error and appear in the span.
const (
	ReasonHandlerError      = "HandlerError"
	ReasonRetried           = "Retried"        // by an EffectRetry, so the attempt's effects have committed
	ReasonUnreadMessages    = "UnreadMessages" // the handler returned before the last message of its unit
	ReasonTrap              = "Trap"
	ReasonStackOverflow     = "StackOverflow"
	ReasonDeadlineExceeded  = "DeadlineExceeded"
	ReasonFuelExhausted     = "FuelExhausted"
	ReasonMemoryLimit       = "MemoryLimitExceeded"
	ReasonOutputLimit       = "OutputLimitExceeded"
	ReasonEffectLimit       = "EffectLimitExceeded"
	ReasonHostCallLimit     = "HostCallLimitExceeded"
	ReasonCapabilityDenied  = "CapabilityDenied"
	ReasonHostCrash         = "HostCrash"
	ReasonLeaseLost         = "LeaseLost"
	ReasonMaxDeliveryCount  = "MaxDeliveryCountExceeded"
	ReasonTTLExpired        = "TTLExpiredException"
	ReasonMalformedEnvelope = "MalformedEnvelope"
	ReasonCorruptBody       = "CorruptBody" // its compressed body cannot be decompressed
	ReasonEffectsRefused    = "EffectsRefused"
	ReasonRemoteUnavailable = "RemoteUnavailable" // of a postponement, and of the dead letter after Settlement.MaxPostponement
)

// Reasons for dead-lettering a message that its destination queue rejected, whether a handler sent it (a transfer dead letter) or it was
// forwarded.
const (
	ReasonForwardNotFound = "ForwardDestinationNotFound"      // there is no such queue any more
	ReasonForwardDisabled = "ForwardDestinationDisabled"      // it is disabled or send_disabled
	ReasonForwardQuota    = "ForwardDestinationQuotaExceeded" // it has no room for the message by its max_size
	ReasonNoSession       = "Session ID is null."             // it requires a session, and the message has none
	ReasonNoSubscription  = "NoMatchingSubscription"          // it is a topic, and no subscription matches this forwarded dead letter
	ReasonNoConversation  = "ConversationUnavailable"         // its conversation ended, expired or was lost before it could be delivered
	ReasonHops            = "MaxTransferHopCountExceeded"     // it was forwarded MaxHops times before
)

// Reasons of dead letters that an edited message has replaced or is about to replace. They are reserved for EditMessage.
const (
	ReasonEdited      = "MessageEdited"
	ReasonBeingEdited = "MessageBeingEdited"
)

// Settlement ends one unit of work.
type Settlement struct {
	Unit    *Unit
	Verdict Verdict
	Effects []Effect // commit only, in the order the handler staged them

	FailReason string        // rollback: one of the outcome reasons
	FailText   string        // rollback: the error's text
	Pause      time.Duration // rollback: pause asked for by the handler; <0: the queue's own retry setting

	// MaxPostponement is how long after its first VerdictPostpone a message becomes a dead letter; 0: DefaultMaxPostponement. That verdict uses
	// FailReason, FailText and Ran as a rollback does, and Pause as PostponePause says.
	MaxPostponement time.Duration
	// MaxUnanswered is set on a VerdictPostpone whose call got no response. The message becomes a dead letter when it has had that many of these.
	MaxUnanswered int
	// IsSnooze is set on a VerdictPostpone whose handler has chosen the pause, and so may be waiting on purpose.
	IsSnooze bool
	// Refund returns the unit's rate-limit tokens, because its attempt reached no remote service. It counts with
	// VerdictPostpone and VerdictRelease.
	Refund bool
	// JobCancelled is set on the VerdictRelease of a job whose cancellation the reader has seen. With ReaderOptions.Inbox it also says that the
	// database has no commit of the message.
	JobCancelled bool

	// Properties are added to the message, or overwritten, by a rollback or VerdictDeadLetter with a lock token; PropertyTypes as in Outgoing.
	// They stay until it is consumed, even if it is dead-lettered.
	Properties    map[string]string
	PropertyTypes map[string]broker.PropertyType
	Removed       []string // names of properties to remove, unless they are also in Properties

	Reason      string // dead-letter: reason
	Description string // dead-letter: description

	// Trial marks an attempt by a canary. A failure, including a rejected commit, increments each message's delivery count but triggers no limit, so it
	// neither dead-letters nor turns the queue OFF.
	Trial bool
	// HasOwnLimit is set on the rollback of a workflow's step whose attempts the engine counts itself. As with Trial, the failure counts
	// as a delivery, but makes no dead letter and turns no queue OFF.
	HasOwnLimit bool

	// Cause is the error of a job's failed attempt as data, for the workflow that catches it. BoundCause makes it.
	Cause string
	// Stack is the stack trace of a worker's failure, for the attempt's span. The broker does not store it.
	Stack string

	Ran *Ran // the handler that ran; nil: none, or it is not known. A reader's commit uses only its Digest
}

// Ran identifies the handler that ran an attempt, for the message's attempt history.
type Ran struct {
	Digest  string // SHA-256 of the plugin's module, in hexadecimal digits
	TraceID string // of the attempt's span, 32 hex digits; "": not traced

	Step string // as Step.WorkflowStep
}

// Consequence is what a settlement led to.
type Consequence uint8

// The consequences.
const (
	Committed    Consequence = iota // consumed, effects done
	RolledBack                      // put back, at once or after a pause
	DeadLettered                    // every message of the unit went to the dead-letter queue
	QueueTurned                     // put back, and this rollback turned the queue OFF (PM-2)
	Released                        // put back uncounted
	Refused                         // a commit's effects were rejected and it was rolled back, or a defer was rejected and the lock is still held; Err says why
	Lost                            // the reader no longer held it: ErrLockLost, nothing was done
	Deferred                        // set aside
	Postponed                       // put back uncounted, after a pause
)

// ReasonFor returns why s led to c: an outcome reason, the reason of the dead letter, or "" when nothing failed.
func (s *Settlement) ReasonFor(c Consequence) string {
	switch {
	case c == Committed || c == Released || c == Deferred:
		return ""
	case c == Lost:
		return ReasonLeaseLost
	case c == Refused:
		return ReasonEffectsRefused
	case s.Verdict == VerdictDeadLetter:
		return s.Reason
	}
	return s.FailReason
}

// SettleResult says what one settlement led to.
type SettleResult struct {
	Unit        *Unit
	Consequence Consequence
	Err         error // nil, or why a commit was rejected or lost, or released with ErrJobCancelled

	JobCancelled bool // a lock token's message was released because its job is cancelled
	WasLast      bool // the commit was Refused, and that dead-lettered its message or turned the queue OFF

	// Retried is what the effects EffectRetry of a commit led to: QueueTurned if one did that, DeadLettered if all did that, and else RolledBack.
	Retried Consequence
}

// EffectKind says what an Effect does.
type EffectKind uint8

// The effects a handler may stage. All of a unit's effects become visible together, in its commit (G1).
const (
	EffectSend          EffectKind = iota + 1 // SEND on Conversation: Type, Properties, Body
	EffectBegin                               // BEGIN DIALOG: Conversation (made by NewHandle), From, To, Contract, Group, Lifetime
	EffectEnd                                 // END CONVERSATION: Conversation, and Code with Text for WITH ERROR; of Message the trace context
	EffectSendTo                              // send Message to Queue
	EffectTimer                               // BEGIN CONVERSATION TIMER: Conversation, After, or Cron with Zone; of Message the trace context
	EffectCancelTimer                         // cancel Conversation's timer
	EffectMove                                // MOVE CONVERSATION to Group
	EffectPutState                            // set Key of the unit's group state to Body
	EffectDeleteState                         // delete Key of the unit's group state
	EffectCommandEnd                          // after the commit, at least once: END Conversation of Queue WITH ERROR Code, Text
	EffectCommandEnable                       // after the commit: turn Queue ON if its epoch is still Epoch, so that ON happens once
	EffectDeadLetter                          // message Index of the unit becomes a dead letter with Reason and Text; the others are consumed
	EffectDefer                               // defer message Index of the unit, to be received by its number; not for dialog messages
	EffectReceipt                             // last of a unit, added by the host: Receipt replaces all effects but those that settle a message
	EffectJobResult                           // Value is the result of the unit's job, on Queue
	EffectJournal                             // Journal is a commit of the unit's workflow, which the host adds. Key is that of the step whose effects it follows
	EffectChild                               // the unit's workflow, on queue From, makes the request Text (such as ChildStart) of its child Message on Queue
	EffectSignal                              // the job Message.MessageID of Queue gets the signal named Text, with Message.Body. Message.TTL is as for SendOptions.AsSignal
	EffectCancelJob                           // cancel the job Message.MessageID of Queue; it waits for that job as a signal does
	EffectRetry                               // plain message Index of the unit fails alone with the error Text, and returns after After; <0: the queue's backoff
)

// Effect is one staged effect. Each EffectKind lists the fields that it uses.
//
// An EffectBegin, EffectSend or EffectEnd with a Key is on a dialog of the unit's workflow, and only the host adds it. Conversation is then the
// conversation id, To the service, and Key the name of the signals as which the workflow gets the replies.
type Effect struct {
	Kind         EffectKind
	Conversation string
	Queue        string
	Message      broker.Outgoing
	From, To     string
	Contract     string
	Group        string        // "": a fresh group
	Lifetime     time.Duration // 0 or Forever: none
	Code         int           // 0: plain END
	Text         string
	Index        int    // of a message of the unit
	Reason       string // of a dead letter; an END with ReasonNoConversation dead-letters the messages that it would discard
	Cleanup      bool   // END WITH CLEANUP; for administrators only, not handlers
	After        time.Duration
	Cron, Zone   string
	Epoch        int64 // the queue's epoch, from its queue_disabled event
	Key          string
	Value        []byte
	IsText       bool   // of an EffectJobResult: Value is a string; see IsAmbiguousText
	UID          string // of the message of an EffectSendTo; "": derived from the unit and the message
	Receipt      *DatabaseReceipt
	Journal      *JournalCommit
}

// Forever is the lifetime of a dialog that never expires.
const Forever = time.Duration(1<<63 - 1)

// StateAfter returns a group's state after effects are committed. It shares their values, and leaves state as it is.
func StateAfter(state map[string][]byte, effects []Effect) map[string][]byte {
	after := map[string][]byte{}
	maps.Copy(after, state)
	for i := range effects {
		switch e := &effects[i]; e.Kind {
		case EffectPutState:
			after[e.Key] = e.Value
		case EffectDeleteState:
			delete(after, e.Key)
		}
	}
	return after
}
