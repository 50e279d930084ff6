package workflow

import (
	"math/rand/v2"
	"slices"
	"strings"

	"parley/broker"
)

// Journal is the history of one run of a workflow, with indexes of what is still open. Entry 0 is its start, so the index 0 also stands for none.
type Journal struct {
	identity uint64 // suspended functions name their journal by it
	jobID    string
	entries  []entry
	commands []command // command n is at n-1
	bytes    int

	stored, storedCommands int // how many are committed
	pages                  int
	stamp                  uint64 // of the last page
	pageEnds               []pageEnd
	head                   broker.JournalHead

	steps, waits []int          // open steps; open sleeps and waits for signals
	undos        []int          // not yet run
	children     map[string]int // open, by job id
	childOptions map[int][]byte // of open children, by command
	cancelled    map[int]bool   // children that the function has cancelled
	unread       []int          // entries of signals that no wait has taken
	signalKeys   map[string]bool
	lastChildAt  int64
	end          int // the entry that ended the function
	seed         int // the start, or the latest rerun
	round        int // how many sleeps, signals and children have ended
	retries      retries
	failures     map[int]stepFailures // by open step
	worker       workerState
	keys         keyState

	home     *Functions // where its function ran last
	mismatch string     // the digest of a version on which it does not replay
	thrown   string     // the cause of the function's error; the job's record stores it
}

// pageEnd says how much of a journal a function has seen that is at that stamp.
type pageEnd struct {
	stamp             uint64
	entries, commands int
}

type command struct {
	entry, outcome, round int
	seed                  int // the entry that has the seed of its key
	identity              callIdentity
}

func newJournal(jobID string) *Journal { return &Journal{identity: rand.Uint64(), jobID: jobID} }

// Position identifies the commit up to which j was read, for broker.Workflows.PinJob.
func (j *Journal) Position() string { return j.head.Position }

func (j *Journal) command(n int) *entry { return &j.entries[j.commands[n-1].entry] }

// ending is the kind of the entry that ended the function, or 0.
func (j *Journal) ending() kind {
	if j.end == 0 {
		return 0
	}
	return j.entries[j.end].kind
}

func (j *Journal) undoing() bool { return j.ending() == kindThrow || j.ending() == kindCancel }

// nextStep is the step or undo step that is to run now, or 0.
func (j *Journal) nextStep() int {
	switch {
	case j.end == 0 && (j.retries.current != 0 || j.retries.hasAside()):
		return j.retries.current
	case j.end == 0 && len(j.steps) > 0:
		return j.steps[0]
	case j.undoing() && len(j.children) == 0 && len(j.undos) > 0:
		return j.undos[len(j.undos)-1]
	}
	return 0
}

// childID names the job of command n after its parent, and makes it unique by the command's key.
func (j *Journal) childID(n int) string {
	key := j.key(n)
	return firstRunes(j.jobID, 64) + "." + firstRunes(j.command(n).name, 32) + "." + key[len(key)-12:]
}

func firstRunes(s string, n int) string {
	for i := range s {
		if n--; n < 0 {
			return s[:i]
		}
	}
	return s
}

// add appends an entry and updates the indexes.
func (j *Journal) add(e entry) {
	index := len(j.entries)
	j.entries, j.bytes = append(j.entries, e), j.bytes+e.size()
	if e.kind.isCommand() {
		j.commands = append(j.commands, command{entry: index, round: j.round, seed: j.seed})
		j.identify(len(j.commands))
	}
	if e.kind.endsFunction() && j.end == 0 {
		j.end = index
	}
	switch n := len(j.commands); e.kind {
	case kindStart:
		for key := range strings.FieldsSeq(e.name) {
			if key == namedKeysMark {
				j.keys.isNamed = true
			} else {
				j.noteSignal(key)
			}
		}
	case kindRerun:
		j.reseed(index)
		j.forgetUnread()
		j.failures = nil
	case kindCancelChild:
		put(&j.cancelled, e.command, true)
	case kindRetried:
		j.failures = nil
	case kindFailed, kindPostponed:
		j.countFailure(index)
	case kindStep:
		j.steps = append(j.steps, n)
	case kindUndo:
		j.undos = append(j.undos, n)
	case kindSleep, kindAwait:
		j.waits = append(j.waits, n)
	case kindChild:
		put(&j.children, j.childID(n), n)
		j.lastChildAt = e.at
	case kindSignal:
		if e.name != "" {
			j.unread = append(j.unread, index)
			j.noteSignal(e.signalKey())
		} else if j.entries[index-1].kind == kindChild {
			put(&j.childOptions, n, e.data)
		}
	case kindResolved, kindRejected:
		j.close(index)
		j.noteOutcome(index)
	}
}

func (j *Journal) noteSignal(key string) { put(&j.signalKeys, key, true) }

// put makes the map on first use, since most workflows need few of theirs.
func put[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}

// close gives a command its outcome.
func (j *Journal) close(outcome int) {
	e := &j.entries[outcome]
	j.commands[e.command-1].outcome = outcome
	delete(j.failures, e.command)
	switch k := j.command(e.command).kind; k {
	case kindStep:
		j.steps = without(j.steps, e.command)
	case kindUndo:
		j.undos = without(j.undos, e.command)
	case kindSleep, kindAwait:
		j.round++
		if j.waits = without(j.waits, e.command); k == kindAwait {
			j.unread = without(j.unread, e.signalIndex())
		}
	case kindChild:
		j.round++
		delete(j.children, j.childID(e.command))
		delete(j.childOptions, e.command)
		j.lastChildAt = e.at
	}
}

// without removes n from a sorted list. Mostly it is the first.
func without(list []int, n int) []int {
	switch i, found := slices.BinarySearch(list, n); {
	case !found:
		return list
	case i == 0:
		return list[1:]
	default:
		return slices.Delete(list, i, i+1)
	}
}

// addPage appends a stored page. It reports false, and changes nothing, if the page belongs to another history.
func (j *Journal) addPage(stored []byte) (continues bool, err error) {
	p, err := decodePage(stored)
	if err != nil || p.previous != j.stamp {
		return false, err
	}
	for _, e := range p.entries {
		if !j.accepts(&e) {
			return false, errDamaged
		}
		j.add(e)
	}
	j.markStored(p.stamp)
	return true, nil
}

// accepts reports whether a stored entry refers only to what j has.
func (j *Journal) accepts(e *entry) bool {
	switch {
	case len(j.entries) == 0 || e.kind == kindStart:
		return len(j.entries) == 0 && e.kind == kindStart
	case e.kind == kindFailed || e.kind == kindPostponed || e.kind == kindCancelChild:
		return e.command >= 1 && e.command <= len(j.commands)
	case !e.kind.isOutcome():
		return e.kind.isCommand() || e.kind == kindSignal || e.kind == kindCancel || e.kind == kindRerun || e.kind == kindRetried
	case e.command < 1 || e.command > len(j.commands):
		return false
	}
	return j.command(e.command).kind != kindAwait || e.signalIndex() >= 0 && e.signalIndex() < len(j.entries)
}

func (j *Journal) markStored(stamp uint64) {
	j.pages, j.stamp, j.stored, j.storedCommands = j.pages+1, stamp, len(j.entries), len(j.commands)
	j.pageEnds = append(j.pageEnds, pageEnd{stamp, j.stored, j.storedCommands})
}

// seal returns the entries up to end that are not yet stored as a page, or nil if there are none.
func (j *Journal) seal(end int) []byte {
	if end == j.stored {
		return nil
	}
	p := page{previous: j.stamp, stamp: rand.Uint64() | 1, entries: j.entries[j.stored:end]}
	j.markStored(p.stamp)
	return p.encode()
}

// result is the data with which an outcome resolves its command.
func (j *Journal) result(outcome *entry) []byte {
	if outcome.kind == kindResolved && j.command(outcome.command).kind == kindAwait {
		return j.entries[outcome.signalIndex()].data
	}
	return outcome.data
}

// keptSignalKeys is how many keys of signals survive a restart, so that a sender's retry is still recognised.
const keptSignalKeys = 100

// restarted returns the journal that follows j after its restart. Signals that were not awaited move to it.
func (j *Journal) restarted(now int64) *Journal {
	messageType, signalKeys := j.splitStart()
	keys := strings.Fields(strings.Replace(signalKeys, namedKeysMark, "", 1))
	for i := range j.entries {
		if j.entries[i].kind == kindSignal && j.entries[i].name != "" {
			keys = append(keys, j.entries[i].signalKey())
		}
	}
	keys = keys[max(len(keys)-keptSignalKeys, 0):]
	if j.keys.isNamed {
		keys = append(keys, namedKeysMark)
	}
	next := newJournal(j.jobID)
	next.add(entry{
		kind: kindStart, at: now, name: withMessageType(messageType, strings.Join(keys, " ")),
		text: broker.IdempotencyKey(j.entries[j.seed].keySeed(), "restart", signalsText(j.keys.signals)), data: j.entries[j.end].data,
	})
	for _, signal := range j.unread {
		next.add(j.entries[signal])
	}
	return next
}
