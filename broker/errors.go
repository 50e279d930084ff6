package broker

import (
	"errors"
	"fmt"
	"strings"
)

// Exit codes of the command line. Every error of the catalogue carries the one it leads to.
const (
	ExitDone        = 0 // the command did what it says
	ExitFailed      = 1 // it failed, or a limit (size, quota) rejected it
	ExitUsage       = 2 // a value in a flag, a file or a module is invalid
	ExitConflict    = 3 // the state of an entity forbids it
	ExitNotFound    = 4 // an entity, a handle or a sequence number is unknown
	ExitUnreachable = 5 // the broker is unreachable, or rejects the credentials
)

// Error is one entry of the catalogue. Compare with errors.Is against the Err… values: two Errors are the same when
// both Number and Reason are equal, whatever their text.
type Error struct {
	Number int       // Service Broker's error number, 0 where it has none
	Reason string    // Service Bus's name, or ours where it has none
	Kind   ErrorKind // its class, for front ends other than the command line
	Exit   int       // exit code of the command line
	Text   string    // what happened, without the name of the entity
	Hint   string    // the part of Text that suggests a remedy on the command line; see Explain
	vague  bool      // Text adds nothing to Reason, so With replaces it instead of appending
}

// Error returns the text with its number or reason in front. It omits a Hint that names a flag, which is of no use to a Go program.
func (e *Error) Error() string {
	text := e.Text
	if strings.Contains(" "+e.Hint, " --") {
		text = e.detail()
	}
	if e.Number != 0 {
		return fmt.Sprintf("%d: %s", e.Number, text)
	}
	return e.Reason + ": " + text
}

// Is reports whether target is the same entry of the catalogue.
func (e *Error) Is(target error) bool {
	t, ok := target.(*Error)
	return ok && t.Number == e.Number && t.Reason == e.Reason
}

// With returns the same entry with more text: what, where and what to do.
func (e *Error) With(format string, args ...any) *Error {
	c := *e
	c.Text, c.vague = fmt.Sprintf(format, args...), false
	if !e.vague {
		c.Text = e.Text + ": " + c.Text
	}
	return &c
}

// ExitCode returns the exit code err leads to: that of the catalogue's entry it wraps, else ExitFailed, and ExitDone for
// nil.
func ExitCode(err error) int {
	if err == nil {
		return ExitDone
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Exit
	}
	return ExitFailed
}

// The catalogue. Numbers are those of SQL Server Service Broker, reasons those of Azure Service Bus where they exist.
var (
	// ErrQueueDisabled is returned by a receive from, or an external send to, a queue that is off or disabled.
	ErrQueueDisabled = &Error{Number: 9617, Reason: "QueueDisabled", Kind: ErrorConflict, Exit: ExitConflict, Text: "the queue is off"}
	// ErrActivation is returned for a queue_activation notification of a queue that has a plugin: readers are started either from inside
	// or from outside (AC-3).
	ErrActivation = &Error{Number: 9718, Reason: "ActivationInside", Kind: ErrorInvalid, Exit: ExitUsage, Text: "queue_activation is only for queues without a plugin: hosts start plugins themselves"}
	// ErrSendRetention is returned by a send from a service whose own queue is off and retains messages (RT-7).
	ErrSendRetention = &Error{Number: 9618, Reason: "QueueDisabledRetention", Kind: ErrorConflict, Exit: ExitConflict, Text: "the sender's queue is off and has retention on: run parley queue enable", Hint: "run parley queue enable"}
	// ErrConversationEnded is returned by a send on a conversation that either side has ended, or that has failed (SN-2).
	ErrConversationEnded = &Error{Number: 8429, Reason: "ConversationEnded", Kind: ErrorConflict, Exit: ExitConflict, Text: "cannot send: one side has ended the conversation"}
	// ErrUnknownConversation is returned for a handle that names no endpoint, or one that has ended here (8426).
	ErrUnknownConversation = &Error{Number: 8426, Reason: "ConversationNotFound", Kind: ErrorNotFound, Exit: ExitNotFound, Text: "no conversation has this handle, or it has ended", vague: true}
	// ErrConversationState is returned by END in a state that does not allow it (8427).
	ErrConversationState = &Error{Number: 8427, Reason: "ConversationState", Kind: ErrorConflict, Exit: ExitConflict, Text: "the conversation cannot be ended in its current state: see parley dialog show", Hint: "see parley dialog show"}
	// ErrMoveState is returned by MOVE CONVERSATION in a state that does not allow it (DG-9).
	ErrMoveState = &Error{Number: 8438, Reason: "MoveState", Kind: ErrorConflict, Exit: ExitConflict, Text: "the conversation cannot be moved in its current state: see parley dialog show", Hint: "see parley dialog show"}
	// ErrMoveTarget is returned by MOVE CONVERSATION to a group of another service (DG-9).
	ErrMoveTarget = &Error{Number: 8439, Reason: "MoveTarget", Kind: ErrorConflict, Exit: ExitConflict, Text: "the conversation group belongs to another service: use a group of the same service, or a new one"}
	// ErrUnknownGroup is returned by a receive of a conversation group that is not on the queue (RC-5).
	ErrUnknownGroup = &Error{Number: 8436, Reason: "ConversationGroupNotFound", Kind: ErrorNotFound, Exit: ExitNotFound, Text: "the conversation group was not found on this queue"}
	// ErrGroupService is returned when a dialog would join a group of another service (DG-6).
	ErrGroupService = &Error{Number: 8414, Reason: "ConversationGroupService", Kind: ErrorConflict, Exit: ExitConflict, Text: "the conversation group belongs to another service"}
	// ErrGroupLocked is returned when a reader holds the group that an external call would change (GL-4).
	ErrGroupLocked = &Error{Reason: "GroupLocked", Kind: ErrorConflict, Exit: ExitConflict, Text: "a reader has locked the conversation group: retry later", vague: true}
	// ErrTypeNotInContract is returned by a send of a message type the contract does not list (CT-7).
	ErrTypeNotInContract = &Error{Number: 8431, Reason: "MessageTypeNotInContract", Kind: ErrorInvalid, Exit: ExitUsage, Text: "the message type is not part of the contract", vague: true}
	// ErrTargetOnly is returned when an initiator sends a type that only the target may send (CT-7).
	ErrTargetOnly = &Error{Number: 8432, Reason: "TargetOnly", Kind: ErrorInvalid, Exit: ExitUsage, Text: "only the target may send this message type"}
	// ErrInitiatorOnly is returned when a target sends a type that only the initiator may send (CT-7).
	ErrInitiatorOnly = &Error{Number: 8434, Reason: "InitiatorOnly", Kind: ErrorInvalid, Exit: ExitUsage, Text: "only the initiator may send this message type"}
	// ErrContractEmpty is returned by apply for a contract without a type that the initiator may send (CT-2).
	ErrContractEmpty = &Error{Number: 8492, Reason: "ContractNotUsable", Kind: ErrorInvalid, Exit: ExitUsage, Text: "a contract needs at least one message type that the initiator may send"}
	// ErrContractDuplicate is returned for a config file whose contract lists a type twice (CT-2). The map in a Contract value cannot do that.
	ErrContractDuplicate = &Error{Number: 8403, Reason: "ContractDuplicate", Kind: ErrorInvalid, Exit: ExitUsage, Text: "the contract lists the message type more than once"}
	// ErrUnknownService is returned by BEGIN DIALOG when the FROM service does not exist (DG-1).
	ErrUnknownService = &Error{Number: 8423, Reason: "ServiceNotFound", Kind: ErrorNotFound, Exit: ExitNotFound, Text: "the service was not found", vague: true}
	// ErrUnknownContract is returned by BEGIN DIALOG when the contract does not exist (DG-1).
	ErrUnknownContract = &Error{Number: 8425, Reason: "ContractNotFound", Kind: ErrorNotFound, Exit: ExitNotFound, Text: "the contract was not found", vague: true}
	// ErrHandleMissing is returned when an operation that needs a conversation handle gets none (SN-1).
	ErrHandleMissing = &Error{Number: 8418, Reason: "HandleMissing", Kind: ErrorInvalid, Exit: ExitUsage, Text: "the conversation handle is missing"}
	// ErrLifetime is returned for a lifetime outside 1…2147483647 seconds (DG-10).
	ErrLifetime = &Error{Number: 8411, Reason: "LifetimeOutOfRange", Kind: ErrorInvalid, Exit: ExitUsage, Text: "the dialog lifetime is out of range"}
	// ErrTimerBeyondLifetime is returned for a timer that would fire after the conversation's lifetime (TM-6).
	ErrTimerBeyondLifetime = &Error{Number: 8410, Reason: "TimerBeyondLifetime", Kind: ErrorConflict, Exit: ExitConflict, Text: "the timer would fire after the conversation's lifetime ends: use a shorter timeout"}
	// ErrTimerState is returned for a timer on an endpoint whose own side has ended, that is in the state DO or CD (TM-7).
	ErrTimerState = &Error{Number: 8458, Reason: "TimerState", Kind: ErrorConflict, Exit: ExitConflict, Text: "cannot set a timer: this side of the conversation has ended"}
	// ErrTimerValue is returned for a timer that is negative, not a number, or above 2147483647 s.
	ErrTimerValue = &Error{Reason: "TimerOutOfRange", Kind: ErrorInvalid, Exit: ExitUsage, Text: "the timer is out of range", vague: true}
	// ErrErrorCode is returned by END WITH ERROR with a code that is not above 0 (EC-1).
	ErrErrorCode = &Error{Number: 8419, Reason: "ErrorCodeOutOfRange", Kind: ErrorInvalid, Exit: ExitUsage, Text: "the error code must be greater than 0"}
	// ErrErrorText is returned by END WITH ERROR without a description (EC-1).
	ErrErrorText = &Error{Number: 8424, Reason: "ErrorTextMissing", Kind: ErrorInvalid, Exit: ExitUsage, Text: "an error needs both a code and a description"}
	// ErrErrorTextLong is returned by END WITH ERROR with a description above 3,000 characters (EC-1).
	ErrErrorTextLong = &Error{Number: 8422, Reason: "ErrorTextLong", Kind: ErrorInvalid, Exit: ExitUsage, Text: "the error description may have at most 3,000 characters"}
	// ErrMessageSize is returned by a send whose body and own properties are above the queue's limit (SE-4).
	ErrMessageSize = &Error{Reason: "MessageSizeExceeded", Kind: ErrorTooLarge, Exit: ExitFailed, Text: "the message is larger than the queue allows", vague: true}
	// ErrPropertySize is returned by a send with a property whose name and value are above model.MaxPropertySize (SE-4).
	ErrPropertySize = &Error{Reason: "PropertySizeExceeded", Kind: ErrorTooLarge, Exit: ExitFailed, Text: "a property is too large"}
	// ErrHeaderSize is returned by a send whose own properties are together above model.MaxHeaderSize (SE-4).
	ErrHeaderSize = &Error{Reason: "HeaderSizeExceeded", Kind: ErrorTooLarge, Exit: ExitFailed, Text: "the total size of the properties is too large"}
	// ErrPropertyCount is returned by a send with more properties of its own than model.MaxProperties.
	ErrPropertyCount = &Error{Reason: "TooManyProperties", Kind: ErrorTooLarge, Exit: ExitFailed, Text: "the message has too many properties"}
	// ErrTraceContextSize is returned by a send whose traceparent or tracestate is above model.MaxTraceContext, or whose baggage is above model.MaxBaggage.
	ErrTraceContextSize = &Error{Reason: "TraceContextSizeExceeded", Kind: ErrorTooLarge, Exit: ExitFailed, Text: "the trace context is too large"}
	// ErrPropertyValue is returned for a property whose value does not match its type, or whose type is unsupported (SE-4).
	ErrPropertyValue = &Error{Reason: "InvalidPropertyValue", Kind: ErrorInvalid, Exit: ExitUsage, Text: "the property value is invalid", vague: true}
	// ErrReservedProperty is returned by a send with a property whose name begins with parley. or $, which are the system's.
	ErrReservedProperty = &Error{Reason: "ReservedProperty", Kind: ErrorInvalid, Exit: ExitUsage, Text: "the property name is reserved"}
	// ErrQuota is returned by a send to an entity that is over its quota, or while Redis is out of memory (SE-5).
	ErrQuota = &Error{Reason: "QuotaExceeded", Kind: ErrorQuota, Exit: ExitFailed, Text: "the entity or the Redis server is full", vague: true}
	// ErrConversations is returned by a query for conversation endpoints that finds more than the caller expected.
	ErrConversations = &Error{Reason: "TooManyConversations", Kind: ErrorConflict, Exit: ExitFailed, Text: "more conversation endpoints are open than expected"}
	// ErrUnknownEntity is returned for a queue, topic or path that does not exist (SE-6).
	ErrUnknownEntity = &Error{Reason: "MessagingEntityNotFound", Kind: ErrorNotFound, Exit: ExitNotFound, Text: "the queue, topic or subscription was not found", vague: true}
	// ErrUnknownMessage is returned for a sequence number that names no message (ST-6).
	ErrUnknownMessage = &Error{Reason: "MessageNotFound", Kind: ErrorNotFound, Exit: ExitNotFound, Text: "the message was not found", vague: true}
	// ErrMessageHeld is returned by an attempt to remove a message that a host or a receiver has locked.
	ErrMessageHeld = &Error{Reason: "MessageHeld", Kind: ErrorConflict, Exit: ExitConflict, Text: "a host or receiver has locked the message", vague: true}
	// ErrInSequence is returned by an attempt to remove a message whose removal would break its conversation's order (G2).
	ErrInSequence = &Error{Reason: "MessageInSequence", Kind: ErrorConflict, Exit: ExitConflict, Text: "removing the message would break the order of its conversation", vague: true}
	// ErrLockLost is returned by a settlement whose reader or token no longer holds the unit (RM-7, G4).
	ErrLockLost = &Error{Reason: "MessageLockLost", Kind: ErrorConflict, Exit: ExitConflict, Text: "the lock was lost: the message was redelivered or already settled", vague: true}
	// ErrName is returned for a name that is too long or holds a reserved character or segment (EN-5).
	ErrName = &Error{Reason: "InvalidName", Kind: ErrorInvalid, Exit: ExitUsage, Text: "the name is invalid", vague: true}
	// ErrInvalid is returned for a setting or a flag whose value is invalid.
	ErrInvalid = &Error{Reason: "InvalidValue", Kind: ErrorInvalid, Exit: ExitUsage, Text: "a flag or setting has an invalid value", vague: true}
	// ErrImmutable is returned by apply for a change of something that cannot be altered (CT-3, EN-6).
	ErrImmutable = &Error{Reason: "ImmutableProperty", Kind: ErrorConflict, Exit: ExitConflict, Text: "the setting cannot be changed after creation", vague: true}
	// ErrDeadLetterSend is returned by a send to a sub-queue path (SE-8).
	ErrDeadLetterSend = &Error{Reason: "SubQueueSend", Kind: ErrorInvalid, Exit: ExitUsage, Text: "cannot send to a dead-letter queue", vague: true}
	// ErrTopicReceive is returned by a receive from a topic, which has its messages in its subscriptions (EN-1).
	ErrTopicReceive = &Error{Reason: "TopicReceive", Kind: ErrorInvalid, Exit: ExitUsage, Text: "cannot receive from a topic: receive from a subscription", vague: true}
	// ErrSubscriptionSend is returned by a send to a subscription, which gets what its topic gets (EN-1).
	ErrSubscriptionSend = &Error{Reason: "SubscriptionSend", Kind: ErrorInvalid, Exit: ExitUsage, Text: "cannot send to a subscription: send to its topic", vague: true}
	// ErrRulesChanging is returned by a send to a topic whose subscriptions or rules are being changed, when that takes too long. Nothing is stored.
	ErrRulesChanging = &Error{Reason: "RulesChanging", Kind: ErrorUnavailable, Exit: ExitConflict, Text: "the topic's rules are being changed: retry the send", vague: true}
	// ErrDeadLetterAgain is returned by dead-lettering a message of a dead-letter queue (DL-2).
	ErrDeadLetterAgain = &Error{Reason: "DeadLetterOfDeadLetter", Kind: ErrorConflict, Exit: ExitConflict, Text: "a message in a dead-letter queue cannot be dead-lettered"}
	// ErrNoSession is returned by a send without a session id to a queue with requires_session (SE-7), and by a receive from one that neither names a
	// session nor accepts any session (SS-1).
	ErrNoSession = &Error{Reason: "SessionMissing", Kind: ErrorInvalid, Exit: ExitUsage, Text: "the queue requires a session id", vague: true}
	// ErrDeferDead is returned by deferring a message of a dead-letter queue, and by a receive of deferred messages from one.
	ErrDeferDead = &Error{Reason: "DeferOfDeadLetter", Kind: ErrorConflict, Exit: ExitConflict, Text: "a message in a dead-letter queue cannot be deferred"}
	// ErrDeferDialog is returned by deferring a message of a conversation, whose order forbids it (G2).
	ErrDeferDialog = &Error{Reason: "DeferOfDialog", Kind: ErrorConflict, Exit: ExitConflict, Text: "a dialog message cannot be deferred: later messages would overtake it"}
	// ErrResubmitted is returned by a repeated resubmit, together with the sequence number that the first one assigned.
	ErrResubmitted = &Error{Reason: "Resubmitted", Kind: ErrorConflict, Exit: ExitConflict, Text: "the dead letter was already resubmitted", vague: true}
	// ErrResubmitEnded is returned by a resubmit of a dialog message whose conversation has ended.
	ErrResubmitEnded = &Error{Reason: "ResubmitEnded", Kind: ErrorConflict, Exit: ExitConflict, Text: "the dead letter's conversation has ended", vague: true}
	// ErrResubmitMalformed is returned by a resubmit of an entry that was not a valid Parley message (reason MalformedEnvelope).
	ErrResubmitMalformed = &Error{Reason: "ResubmitMalformed", Kind: ErrorConflict, Exit: ExitConflict, Text: "the dead letter is a raw stream entry from another program and cannot be resubmitted"}
	// ErrResubmitNoSession is returned by a resubmit or an edit of a dead letter without a session id, when the queue that would get it requires one.
	ErrResubmitNoSession = &Error{Reason: "DeadLetterWithoutSession", Kind: ErrorConflict, Exit: ExitConflict, Text: "the dead letter has no session id and the queue requires one", vague: true}
	// ErrNoSubscription is returned by a resubmit of a transfer dead letter to a topic that would drop it because no subscription matches.
	ErrNoSubscription = &Error{Reason: "NoMatchingSubscription", Kind: ErrorConflict, Exit: ExitConflict, Text: "no subscription of the topic matches the message", vague: true}
	// ErrJobElsewhere is returned by a step of a resubmit job when another process has resumed or finished the job meanwhile.
	ErrJobElsewhere = &Error{Reason: "JobElsewhere", Kind: ErrorConflict, Exit: ExitConflict, Text: "another process has taken over the job", vague: true}
	// ErrUnknownJob is returned for a job that was never started, or is no longer kept.
	ErrUnknownJob = &Error{Reason: "JobNotFound", Kind: ErrorNotFound, Exit: ExitNotFound, Text: "the job was not found", vague: true}
	// ErrNotJobQueue is returned for a job operation on a queue that is not a job queue.
	ErrNotJobQueue = &Error{Reason: "NotAJobQueue", Kind: ErrorInvalid, Exit: ExitUsage, Text: "the queue has no jobs", vague: true}
	// ErrNotForJobs is returned for an operation that would remove or change a job's message without updating the job.
	ErrNotForJobs = &Error{Reason: "NotAllowedForJobs", Kind: ErrorInvalid, Exit: ExitUsage, Text: "a job queue does not allow it", vague: true}
	// ErrJobStatus is returned by a cancel or a retry that the job's status rules out.
	ErrJobStatus = &Error{Reason: "JobStatusConflict", Kind: ErrorConflict, Exit: ExitConflict, Text: "the job's status does not allow it", vague: true}
	// ErrJobCancelled is returned to the holder of a cancelled job when it renews its lock, reports progress or completes.
	ErrJobCancelled = &Error{Reason: "JobCancelled", Kind: ErrorConflict, Exit: ExitConflict, Text: "the job was cancelled: stop working on it, and abandon its message if you still hold it"}
	// ErrJobDataSize is returned for a job's result above the queue's max_message_size, or progress above model.MaxJobProgress.
	ErrJobDataSize = &Error{Reason: "JobDataSizeExceeded", Kind: ErrorTooLarge, Exit: ExitFailed, Text: "the job's result or progress is too large", vague: true}
	// ErrLockedHeader is returned by an edit of a message that would change a header that cannot be edited.
	ErrLockedHeader = &Error{Reason: "LockedHeader", Kind: ErrorConflict, Exit: ExitConflict, Text: "the edit changes a read-only field of the message", vague: true}
	// ErrForwardToItself is returned by apply for a queue whose forward_to or forward_dead_letters_to names the queue itself (FW-1).
	ErrForwardToItself = &Error{Reason: "ForwardToItself", Kind: ErrorInvalid, Exit: ExitUsage, Text: "a queue cannot forward to itself"}
	// ErrForwardCircle is returned by apply for a queue with forward_to whose dead letters would be forwarded back to it.
	ErrForwardCircle = &Error{Reason: "ForwardCircle", Kind: ErrorInvalid, Exit: ExitUsage, Text: "dead letters would be forwarded in an endless cycle"}
	// ErrForwardOfSessions is returned by apply for a queue with forward_to and requires_session (FW-2).
	ErrForwardOfSessions = &Error{Reason: "ForwardOfSessions", Kind: ErrorInvalid, Exit: ExitUsage, Text: "a queue that requires sessions cannot forward"}
	// ErrForwardOfService is returned by apply for a queue with forward_to that serves a service: a dialog would never be received there.
	ErrForwardOfService = &Error{Reason: "ForwardOfService", Kind: ErrorInvalid, Exit: ExitUsage, Text: "a queue that serves a service cannot forward"}
	// ErrForwardOfPlugin is returned for a config file that binds a plugin to a queue with forward_to, or to a dead-letter queue with
	// forward_dead_letters_to: it would never get a message.
	ErrForwardOfPlugin = &Error{Reason: "ForwardOfPlugin", Kind: ErrorInvalid, Exit: ExitUsage, Text: "a queue with a plugin cannot forward"}
	// ErrForwardOfParked is returned by apply for a queue with forward_dead_letters_to and on_dead_letter: park.
	ErrForwardOfParked = &Error{Reason: "ForwardOfParked", Kind: ErrorInvalid, Exit: ExitUsage, Text: "a queue with on_dead_letter: park cannot forward its dead letters"}
	// ErrForwards is returned by a receive from a queue with forward_to, which keeps no messages (FW-1).
	ErrForwards = &Error{Reason: "QueueForwards", Kind: ErrorConflict, Exit: ExitConflict, Text: "the queue forwards all its messages"}
	// ErrQueueInUse is returned by a deletion of a queue that is being read or sent to.
	ErrQueueInUse = &Error{Reason: "QueueInUse", Kind: ErrorConflict, Exit: ExitConflict, Text: "the queue is in use", vague: true}
	// ErrInUse is returned for the removal of a definition that others refer to (SV-3).
	ErrInUse = &Error{Reason: "DefinitionInUse", Kind: ErrorConflict, Exit: ExitConflict, Text: "other definitions still refer to the definition", vague: true}
	// ErrScheduleOwner is returned when a config file would replace a schedule that was set at run time, or the reverse.
	ErrScheduleOwner = &Error{Reason: "ScheduleNameTaken", Kind: ErrorConflict, Exit: ExitConflict, Text: "a config file and a run-time schedule cannot share a name", vague: true}
	// ErrRevision is returned by apply for definitions that a higher revision has set.
	ErrRevision = &Error{Reason: "OlderRevision", Kind: ErrorConflict, Exit: ExitConflict, Text: "a config file with a higher revision set the definition", vague: true}
	// ErrUnknownModule is returned for the digest of a module, or for a version of a plugin, that is not kept.
	ErrUnknownModule = &Error{Reason: "ModuleNotFound", Kind: ErrorNotFound, Exit: ExitNotFound, Text: "the module or plugin version was not found", vague: true}
	// ErrUntrusted is returned for a module that no trusted key has signed, where a signature is required.
	ErrUntrusted = &Error{Reason: "ModuleNotTrusted", Kind: ErrorForbidden, Exit: ExitUsage, Text: "no trusted key has signed the module", vague: true}
	// ErrDeployedMeanwhile is returned by a change of a deployment that somebody else has changed since it was read.
	ErrDeployedMeanwhile = &Error{Reason: "DeployedMeanwhile", Kind: ErrorConflict, Exit: ExitConflict, Text: "another deployment happened concurrently: check parley plugin history and retry", Hint: "check parley plugin history and retry"}
	// ErrNoTrial is returned for the promotion of a plugin that has no canary or shadow.
	ErrNoTrial = &Error{Reason: "NoTrial", Kind: ErrorConflict, Exit: ExitConflict, Text: "no version is on trial: start one with parley plugin deploy --canary 10%", Hint: "start one with parley plugin deploy --canary 10%"}
	// ErrParked is returned for a move of a conversation that a dead letter blocks (on_dead_letter: park).
	ErrParked = &Error{Reason: "ConversationParked", Kind: ErrorConflict, Exit: ExitConflict, Text: "a dead letter blocks the conversation: resubmit it, delete it or end the conversation"}
	// ErrNotAvailable is returned for a part of the interface that this version does not have yet.
	ErrNotAvailable = &Error{Reason: "NotAvailable", Kind: ErrorInvalid, Exit: ExitUsage, Text: "this version does not support the operation"}
	// ErrForeignConversation is returned to a handler that acts on a conversation of another queue than its own.
	ErrForeignConversation = &Error{Reason: "ForeignConversation", Kind: ErrorConflict, Exit: ExitConflict, Text: "the conversation belongs to a different queue than the message being handled"}
	// ErrStateSize is returned for a commit that would grow the state of its group beyond the queue's MaxStateSize.
	ErrStateSize = &Error{Reason: "StateSizeExceeded", Kind: ErrorTooLarge, Exit: ExitFailed, Text: "the state would exceed the queue's max_state_size; store less, or raise the limit"}
	// ErrNoState is returned for a state access of a unit of work without a conversation group.
	ErrNoState = &Error{Reason: "NoState", Kind: ErrorConflict, Exit: ExitConflict, Text: "a message without a session or conversation has no state"}
	// ErrEviction is returned at connect when Redis may evict keys.
	ErrEviction = &Error{Reason: "EvictionPolicy", Kind: ErrorInvalid, Exit: ExitUsage, Text: "Redis may evict keys: set maxmemory-policy noeviction, or pass --allow-eviction", vague: true}
	// ErrRights is returned at connect, and while a host runs, when the user of Redis may not run a command, use a key or use a channel
	// that Parley needs.
	ErrRights = &Error{Reason: "MissingRights", Kind: ErrorUnavailable, Exit: ExitUnreachable, Text: "the Redis user lacks ACL permissions that Parley needs", vague: true}
	// ErrFormat is returned at connect, and by calls that read definitions, when the namespace belongs to a Parley version with a different storage
	// format.
	ErrFormat = &Error{Reason: "OtherFormat", Kind: ErrorConflict, Exit: ExitConflict, Text: "the namespace uses a storage format that this version does not support", vague: true}
	// ErrUnreachable is returned when Redis does not answer, or rejects the credentials.
	ErrUnreachable = &Error{Reason: "BrokerUnreachable", Kind: ErrorUnavailable, Exit: ExitUnreachable, Text: "Redis is unreachable or rejected the credentials", vague: true}
	// ErrUnknownStored is returned by a send whose outcome is unknown: no reply came, or the replicas that the queue requires (durable)
	// did not confirm in time. It lists the message ids. A retry with these ids is deduplicated; one with other ids may create duplicates.
	ErrUnknownStored = &Error{Reason: "UnknownWhetherStored", Kind: ErrorOutcomeUnknown, Exit: ExitFailed, Text: "it is unknown whether the message was stored"}
	// ErrIdempotencyKeyReused is returned by a send whose idempotency key was used for different messages within its window.
	ErrIdempotencyKeyReused = &Error{Reason: "IdempotencyKeyReused", Kind: ErrorConflict, Exit: ExitConflict, Text: "the idempotency key was already used for different content"}
	// ErrCallFailed is returned by a request-reply call whose dialog ended with an error.
	ErrCallFailed = &Error{Reason: "CallFailed", Kind: ErrorConflict, Exit: ExitFailed, Text: "the called service ended the dialog with an error", vague: true}
	// ErrCallTimeout is returned by a request-reply call that got no answer in time.
	ErrCallTimeout = &Error{Reason: "CallTimeout", Kind: ErrorOutcomeUnknown, Exit: ExitFailed, Text: "the called service did not answer in time", vague: true}
	// ErrTokenExists is returned when the name of a new access token is taken.
	ErrTokenExists = &Error{Reason: "TokenExists", Kind: ErrorConflict, Exit: ExitConflict, Text: "a token with this name exists", vague: true}
	// ErrUnknownToken is returned for the name of an access token that does not exist.
	ErrUnknownToken = &Error{Reason: "TokenNotFound", Kind: ErrorNotFound, Exit: ExitNotFound, Text: "the token was not found", vague: true}
	// ErrUnauthenticated is returned for an access token or a webhook signature that is missing, wrong, expired or revoked.
	ErrUnauthenticated = &Error{Reason: "Unauthenticated", Kind: ErrorUnauthenticated, Exit: ExitUnreachable, Text: "the token or signature is missing, wrong, expired or revoked", vague: true}
	// ErrForbidden is returned when the role or the scope of an access token does not allow a request.
	ErrForbidden = &Error{Reason: "Forbidden", Kind: ErrorForbidden, Exit: ExitUnreachable, Text: "the token's role or scope does not allow the request", vague: true}
	// ErrDatabaseSchema is returned for a PostgreSQL database whose Parley schema is missing, too old or that of another namespace.
	ErrDatabaseSchema = &Error{Reason: "DatabaseSchema", Kind: ErrorConflict, Exit: ExitConflict, Text: "the database has no usable Parley schema"}
	// ErrDatabaseUnreachable is returned when PostgreSQL does not answer, or rejects the credentials.
	ErrDatabaseUnreachable = &Error{Reason: "DatabaseUnreachable", Kind: ErrorUnavailable, Exit: ExitUnreachable, Text: "PostgreSQL is unreachable or rejected the credentials"}
	// ErrReaderClosed is returned by a call on a reader that was closed.
	ErrReaderClosed = &Error{Reason: "ReaderClosed", Kind: ErrorInternal, Exit: ExitFailed, Text: "the reader is closed"}
	// ErrCorrupt is returned when a stored record cannot be decoded.
	ErrCorrupt = &Error{Reason: "MalformedEnvelope", Kind: ErrorInternal, Exit: ExitFailed, Text: "the stored record is corrupt"}
)
