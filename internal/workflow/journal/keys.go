package journal

import (
	"crypto/sha256"
	"encoding/binary"
	"math/bits"
	"strconv"

	"parley/internal/model"
)

// After Redis loses writes, a function makes its calls again, and parallel branches may reach them in another order. So a key hashes a call's
// name and how often that name has occurred, not the call's number. Where that may not tell one branch from another, it also hashes the order
// of all outcomes so far: the key then changes with that order, instead of passing to the other branch's work. A lost signal may be followed by
// another, so a key also hashes the signals that the function has read.

// NamedKeysMark is among the signal keys of the start entry of a job that has such keys. A job without it hashes the number.
const NamedKeysMark = "\x00named-keys"

// DialogKeysMark accompanies NamedKeysMark if the job's keys treat a dialog like a child: its replies are results and not signals, and its
// sends are numbered within it.
const DialogKeysMark = "\x00dialog-keys"

func isKeysMark(key string) bool { return key == NamedKeysMark || key == DialogKeysMark }

// keyState is what the keys of a journal's later calls depend on.
type keyState struct {
	isNamed       bool
	hasDialogKeys bool
	names         map[callName]namedCalls

	cause        int    // the latest outcome's entry
	order        uint64 // a hash of the order of all outcomes
	signals      uint64 // the sum of the hashes of the signals that were read, so their order does not count
	isParallel   bool   // the latest outcome left other calls open
	wasParallel  bool   // any outcome did
	currentTwins *twins // of the latest outcome's call, if some of them are still open
	sharedBy     int    // the latest call that showed its name to be shared by branches; see sharesFirstKey
}

type callName struct {
	kind Kind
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
	k, e, id := &j.keys, j.Command(n), &j.Commands[n-1].identity
	if !k.isNamed {
		return
	}
	name := callName{e.Kind, e.Name}
	earlier := k.names[name]
	calls := namedCalls{count: earlier.count + 1, last: n, parallelSince: earlier.parallelSince}
	if k.isParallel && calls.parallelSince == 0 {
		calls.parallelSince = k.cause
	}
	PutLazily(&k.names, name, calls)

	// Stored jobs depend on this, since a child with another id would run twice: children go by their numbers until branches, signals or replies can change those.
	if e.Kind != KindChild || k.wasParallel || k.signals != 0 || k.hasDialogKeys && len(j.dialogs) > 0 {
		id.occurrence, id.signals = calls.count, k.signals
	}
	isUsedInParallel := calls.parallelSince != 0 && calls.parallelSince != k.cause
	if isUsedInParallel || k.currentTwins != nil {
		id.order = k.order
	}
	// The calls of a dialog must share its name, so they cannot pass to another branch unless its first step can.
	if dialog := j.dialogs[e.Name]; k.hasDialogKeys && dialog != nil && e.IsDialog() {
		id.order = j.Commands[dialog.First-1].identity.order
	}
	id.after, id.isRacing = j.Entries[k.cause].Command, k.isParallel && id.order == 0
	if calls.count == 2 && j.sharesFirstKey(earlier.last, n) {
		k.sharedBy = n
	}
	if e.Kind == KindStep || e.Kind == KindChild || e.Kind.IsWait() {
		j.joinTwins(id, earlier.last)
	}
}

// joinTwins is for a call that is open. previous is the last call of its name, or 0.
func (j *Journal) joinTwins(id *callIdentity, previous int) {
	id.twins = j.keys.currentTwins
	if hasOpenTwin := previous != 0 && j.IsOpen(previous); id.twins == nil && hasOpenTwin {
		twin := &j.Commands[previous-1].identity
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
	k, n := &j.keys, j.Entries[outcome].Command
	k.cause, k.order = outcome, bits.RotateLeft64((k.order^uint64(n))*goldenRatio, 31)
	k.isParallel = len(j.Steps)+len(j.Waits)+len(j.Children) > 0
	k.wasParallel = k.wasParallel || k.isParallel
	isSignalWait := j.Command(n).Kind == KindAwait && (!k.hasDialogKeys || !j.Command(n).IsDialog())
	if e := &j.Entries[outcome]; k.isNamed && e.Kind == KindResolved && isSignalWait {
		k.signals += hashSignal(&j.Entries[e.SignalIndex()])
	}
	k.currentTwins = nil
	if twins := j.Commands[n-1].identity.twins; twins != nil {
		if twins.open--; twins.open > 0 {
			k.currentTwins = twins
		}
	}
}

// hashSignal leaves out the signal's own key, which differs when a sender repeats it.
func hashSignal(signal *Entry) uint64 {
	h := sha256.New()
	h.Write([]byte(signal.Name + "\x00"))
	h.Write(signal.Data)
	return binary.BigEndian.Uint64(h.Sum(nil))
}

// signalsText is "" until a signal was read.
func signalsText(sum uint64) string {
	if sum == 0 {
		return ""
	}
	return " " + strconv.FormatUint(sum, 36)
}

// Key is the idempotency key of command n. The seed differs for each job, restart and rerun.
func (j *Journal) Key(n int) string {
	c, e := &j.Commands[n-1], j.Command(n)
	place := strconv.Itoa(n)
	if id := &c.identity; id.occurrence != 0 {
		place = KindNames[e.Kind] + " " + strconv.Itoa(id.occurrence) + " " + strconv.FormatUint(id.order, 36) + signalsText(id.signals)
	}
	return model.IdempotencyKey(j.Entries[c.seed].KeySeed(), place, e.Name)
}

// sharesFirstKey reports whether the first two calls of a name are in different branches, either of which could have got the first one's key.
// That cannot be prevented: when "check a" ends and "charge" begins, the journal is the same as that of a pool which takes its next item,
// and there the key must not depend on which call ended. Only the second call shows the difference.
func (j *Journal) sharesFirstKey(first, second int) bool {
	a, b := &j.Commands[first-1].identity, &j.Commands[second-1].identity
	if k := j.Command(first).Kind; !a.isRacing || a.after == b.after || k.IsWait() || k == KindChanged {
		return false
	}
	ancestor := b.after
	for ancestor > first {
		ancestor = j.Commands[ancestor-1].identity.after
	}
	return ancestor != first
}

// NewSharedName returns a call that is not yet stored and shares its name with another branch, so that their keys could be swapped. It may be nil.
func (j *Journal) NewSharedName() *Entry {
	if j.keys.sharedBy <= j.StoredCommands {
		return nil
	}
	return j.Command(j.keys.sharedBy)
}
