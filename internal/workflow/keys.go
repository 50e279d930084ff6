package workflow

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"math/bits"
	"strconv"

	"parley/broker"
)

// After Redis loses writes, a function makes its calls again, and parallel branches may reach them in another order. So a key hashes a call's
// name and how often that name has occurred, not the call's number. Where that may not tell one branch from another, it also hashes the order
// of all outcomes so far: the key then changes with that order, instead of passing to the other branch's work. A lost signal may be followed by
// another, so a key also hashes the signals that the function has read.

// namedKeysMark is among the signal keys of the start entry of a job that has such keys. Release 9b772af9 ignores it and hashes the number.
const namedKeysMark = "\x00named-keys"

// startMarks returns the signal keys with which a new job starts. All hosts that may continue it must compute the same keys.
func (e *Engine) startMarks(ctx context.Context) string {
	store, ok := e.Store.(interface{ SupportsNamedKeys(context.Context) bool })
	if ok && store.SupportsNamedKeys(ctx) {
		return namedKeysMark
	}
	return ""
}

// keyState is what the keys of a journal's later calls depend on.
type keyState struct {
	isNamed bool
	names   map[callName]namedCalls

	cause        int    // the latest outcome's entry
	order        uint64 // a hash of the order of all outcomes
	signals      uint64 // the sum of the hashes of the signals that were read, so their order does not count
	isParallel   bool   // the latest outcome left other calls open
	wasParallel  bool   // any outcome did
	currentTwins *twins // of the latest outcome's call, if some of them are still open
	sharedBy     int    // the latest call that showed its name to be shared by branches; see sharesFirstKey
}

type callName struct {
	kind kind
	name string
}

type namedCalls struct {
	count, last   int
	parallelSince int // the cause of the first that was made beside older open calls, or 0
}

// twins are calls of one name that were open together, and the calls that they lead to. Their branches probably run the same code, so
// even the first call of a name among them may be another branch's next time.
type twins struct{ open int }

// callIdentity is what a key hashes of its call, beside the seed and the name.
type callIdentity struct {
	occurrence int    // of its name, from 1. 0: the key hashes the call's number
	order      uint64 // 0 if the occurrence is enough
	signals    uint64
	twins      *twins
	after      int  // the call whose outcome led to this one, or 0
	isRacing   bool // another branch could have made this call, and got its key
}

// identify gives the new command n its identity.
func (j *Journal) identify(n int) {
	k, e, id := &j.keys, j.command(n), &j.commands[n-1].identity
	if !k.isNamed {
		return
	}
	name := callName{e.kind, e.name}
	earlier := k.names[name]
	calls := namedCalls{count: earlier.count + 1, last: n, parallelSince: earlier.parallelSince}
	if k.isParallel && calls.parallelSince == 0 {
		calls.parallelSince = k.cause
	}
	put(&k.names, name, calls)

	// After a downgrade, a child with another id would run twice. So children go by their numbers until branches or signals can change those.
	if e.kind != kindChild || k.wasParallel || k.signals != 0 {
		id.occurrence, id.signals = calls.count, k.signals
	}
	isUsedInParallel := calls.parallelSince != 0 && calls.parallelSince != k.cause
	if isUsedInParallel || k.currentTwins != nil {
		id.order = k.order
	}
	id.after, id.isRacing = j.entries[k.cause].command, k.isParallel && id.order == 0
	if calls.count == 2 && j.sharesFirstKey(earlier.last, n) {
		k.sharedBy = n
	}
	if e.kind == kindStep || e.kind == kindChild || e.kind.isWait() {
		j.joinTwins(id, earlier.last)
	}
}

// joinTwins is for a call that is open. previous is the last call of its name, or 0.
func (j *Journal) joinTwins(id *callIdentity, previous int) {
	id.twins = j.keys.currentTwins
	if hasOpenTwin := previous != 0 && j.commands[previous-1].outcome == 0; id.twins == nil && hasOpenTwin {
		twin := &j.commands[previous-1].identity
		if twin.twins == nil {
			twin.twins = &twins{open: 1}
		}
		id.twins = twin.twins
	}
	if id.twins != nil {
		id.twins.open++
	}
}

// noteOutcome follows the closing of a command by that entry.
func (j *Journal) noteOutcome(outcome int) {
	const goldenRatio = 0x9e3779b97f4a7c15 // odd, with well mixed bits
	k, n := &j.keys, j.entries[outcome].command
	k.cause, k.order = outcome, bits.RotateLeft64((k.order^uint64(n))*goldenRatio, 31)
	k.isParallel = len(j.steps)+len(j.waits)+len(j.children) > 0
	k.wasParallel = k.wasParallel || k.isParallel
	if e := &j.entries[outcome]; k.isNamed && e.kind == kindResolved && j.command(n).kind == kindAwait {
		k.signals += hashSignal(&j.entries[e.signalIndex()])
	}
	k.currentTwins = nil
	if twins := j.commands[n-1].identity.twins; twins != nil {
		if twins.open--; twins.open > 0 {
			k.currentTwins = twins
		}
	}
}

// hashSignal leaves out the signal's own key, which differs when a sender repeats it.
func hashSignal(signal *entry) uint64 {
	h := sha256.New()
	h.Write([]byte(signal.name + "\x00"))
	h.Write(signal.data)
	return binary.BigEndian.Uint64(h.Sum(nil))
}

// signalsText is "" until a signal was read.
func signalsText(sum uint64) string {
	if sum == 0 {
		return ""
	}
	return " " + strconv.FormatUint(sum, 36)
}

// key is the idempotency key of command n. The seed differs for each job, restart and rerun.
func (j *Journal) key(n int) string {
	c, e := &j.commands[n-1], j.command(n)
	place := strconv.Itoa(n)
	if id := &c.identity; id.occurrence != 0 {
		place = kindNames[e.kind] + " " + strconv.Itoa(id.occurrence) + " " + strconv.FormatUint(id.order, 36) + signalsText(id.signals)
	}
	return broker.IdempotencyKey(j.entries[c.seed].keySeed(), place, e.name)
}
