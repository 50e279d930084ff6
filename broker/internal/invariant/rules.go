// Package invariant defines the invariants that a queue's stored state must satisfy at all times. `parley audit` and the
// conformance suite check this one list: [Checker] takes messages row by row, and package brokertest/wholecheck a whole Snapshot.
package invariant

import "slices"

// Rule is one invariant. Its texts may contain placeholders: {group}, {ref} and the other fields of About, {want} and {got}.
type Rule struct {
	Words string // the invariant, as audit reports it
	Code  string // the guarantee at stake, as coded in broker/internal/brokertest/rules.md
	Fault string // the violation, as tests report it; "" if a Snapshot cannot show it
	Whole bool   // checked only on a whole Snapshot, never by audit
}

// The rules about messages.
var (
	Stored      = rule("G5", "a queue of the directory is stored", "")
	Placed      = rule("G5", "message {ref} is where it can be delivered or has been consumed", "nobody will ever deliver {name}")
	OnePlace    = rule("G5", "message {ref} is in one place", "in two places: {other} and {name}")
	MessageHeld = rule("G5", "message {ref} is held by a registered reader", `{name} is held by "{reader}", which is no reader`)

	OneNumber     = whole("G2", "message {ref} has a number of its own", "two messages have one sequence number: {other} and {name}")
	Grouped       = whole("G3", "message {ref} waits in the backlog of a group", "in a backlog of no group: {name}")
	OwnGroup      = whole("G3", "message {ref} waits in the backlog of its group", "{name} is in the backlog of {got}, its conversation belongs to {want}")
	InOrder       = whole("G2", "message {ref} stands in its backlog by its number", "{name} stands behind #{got} in its backlog")
	HolderHasLock = whole("G3", "who holds message {ref} has the lock of {group}", `{name} is held by "{want}", but the lock of {group} by "{got}"`)
	Recorded      = whole("G5", "the holder of message {ref} has a record of it", `{name} is held by "{reader}", which has no record of {want}`)
	RecordHeld    = whole("G5", "reader {reader} holds what it has records of", "reader {reader} has a record of {got}, which it does not hold")
	PauseKept     = whole("G5", "message {ref} rests while its pause runs", "{name} waits for a pause that nobody keeps")
	Awake         = whole("AC-9", "readers are woken for message {ref}", "readers sleep, but {name} can be delivered")
)

// The rules against dangling references to messages. A Snapshot contains no such references.
var (
	Listed    = rule("G5", "backlog of {group} names messages that are there", "")
	CameBack  = rule("G5", "what waits again is there", "")
	ByNumber  = rule("ST-6", "deferred message {ref} is there", "")
	Pending   = rule("G5", "a pending entry of lane {lane} is there", "")
	Scheduled = rule("G5", "scheduled message {ref} is there", "")
	Instant   = rule("G5", "scheduled message {ref} has an instant", "")
)

// The rules about groups and their locks.
var (
	BacklogCounted = rule("G5", "lock of {group} counts its backlog", "the lock of {group} does not say that {want} more wait")
	BacklogLocked  = rule("G5", "the backlog of {group} has a lock", "{number} messages wait in the backlog of {group}, which has no lock")
	ReadyLocked    = rule("G5", "ready group {group} has a backlog", "ready without a lock, or twice: {group}")
	LockHeld       = rule("G5", "lock of {group} is held by a registered reader", `the lock of {group} is held by "{reader}", which is no reader`)
	LockUsed       = rule("G5", "the holder of {group} has a message of it", "the lock of {group} is held, but no message of it is")
	LockShared     = rule("G3", "the lock of {group} is shared by the tokens that hold messages of it, and has the first",
		`the lock of {group} is held by "{reader}" and shared by {want}, but {number} messages of it are held`)
	HeldNotReady = rule("G3", "group {group} is held, so it is not ready", "{group} is free: false, but ready: true")
	FreeIsReady  = rule("G5", "group {group} has a backlog and is free, so it is ready", "{group} is free: true, but ready: false")
	Rests        = rule("G5", "group {group} rests if and only if its pause runs", "{group} is parked: {got}, but in retry: {want}")
	PauseUsed    = rule("G5", "a pause is kept for what rests", "a pause is kept for {want}, which does not wait")

	HeldUpAlone  = rule("G2", "group {group} is held up by a dead letter, so it neither rests nor is ready", "{group} is {other}")
	HeldUpLocked = rule("G2", "group {group} is held up, and its lock says so", "{group} is held up by {other}, but its lock is {got}")
	HeldUpByDead = rule("G5", "what holds up {group} is a dead letter", "{group} is held up by #{number}, which is no dead letter")
	HeldUpBySome = rule("G5", "a dead letter holds up {group}", "{group} is held up by nothing")

	OneState   = whole("G3", "group {group} is held, or rests, or is held up, or is free", "{group} is {other}")
	LockNeeded = whole("G5", "group {group} has a lock while it is held or something waits", "{group} has a lock, but nobody holds it and nothing waits")
	ReadyOnce  = whole("G3", "group {group} is ready once", "ready without a lock, or twice: {group}")
)

// The rules about counters.
var (
	Counted  = rule("G5", "counter {counter} equals the {other}", "counter {name} is {got}, but there are {want}")
	Indexed  = rule("G5", "the index of a sub-queue lists its messages", "")
	Expiring = rule("TL-4", "what has a time to live is listed, so that it ends without a receiver", "{got} messages are listed to expire, but {want} have a time to live")
	Attempts = whole("G9", "attempts are kept for messages that failed", "{got} records of failed attempts, but only {want} messages have failed")
)

// rules are filled by the declarations above.
var rules []Rule

// Rules are all invariants.
func Rules() []Rule { return slices.Clone(rules) }

func rule(code, words, fault string) Rule {
	r := Rule{Words: words, Code: code, Fault: fault}
	rules = append(rules, r)
	return r
}

func whole(code, words, fault string) Rule {
	r := Rule{Words: words, Code: code, Fault: fault, Whole: true}
	rules = append(rules, r)
	return r
}
