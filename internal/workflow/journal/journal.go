package journal

import (
	"slices"
	"strings"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/text/english"
)

// Journal is the history of one run of a workflow, with indexes of what is still open. Entry 0 is its start, so the index 0 also stands for none.
type Journal struct {
	JobID    string    // the id of the workflow's job
	Entries  []Entry   // all entries, oldest first
	Commands []Command // the function's calls; command n is at index n-1
	Bytes    int       // the total Size of the entries

	Stored, StoredCommands int    // how many entries and commands are committed
	Pages                  int    // how many pages are committed
	Stamp                  uint64 // the random id of the last page
	pageEnds               []PageEnd
	Head                   broker.JournalHead // the broker's state of the job at the last CatchUp

	Steps, Waits []int          // command numbers of the open steps, and of the open sleeps and waits for signals
	undos        []int          // not yet run
	Children     map[string]int // command numbers of the open children, by job id
	ChildOptions map[int][]byte // JSON options of the open children, by command number
	Cancelled    map[int]bool   // command numbers of the children that the function has cancelled
	Unread       []int          // entry indexes of the signals that no wait has consumed
	signalKeys   map[string]bool
	LastChildAt  int64                // when a child last started or ended, in Unix milliseconds
	End          int                  // index of the entry that ended the function, or 0
	Seed         int                  // index of the entry that seeds new idempotency keys: the start, or the latest rerun
	round        int                  // how many sleeps, signals and children have ended
	Retries      Retries              // the steps in backoff that were set aside, and the step to run next
	Failures     map[int]StepFailures // failed attempts of a worker's open steps, by command number
	Worker       WorkerState          // the state of the worker that runs the workflow, if any
	keys         keyState

	dialogs     map[string]*Dialog
	OpenDialogs []*Dialog // those without a last reply, oldest first
}

// Command indexes one call of the function.
type Command struct {
	// Entry and outcome are the indexes of the call's entry and of its outcome, which is 0 while the call is open. round is Journal.round at the time
	// of the call.
	Entry, outcome, round int
	seed                  int // the entry that has the seed of its key
	identity              callIdentity
}

// New returns an empty journal for a job.
func New(jobID string) *Journal { return &Journal{JobID: jobID} }

// Position identifies the commit up to which j was read, for the store's PinJob.
func (j *Journal) Position() string { return j.Head.Position }

// Command returns the entry of command n, counted from 1.
func (j *Journal) Command(n int) *Entry { return &j.Entries[j.Commands[n-1].Entry] }

// Ending is the kind of the entry that ended the function, or 0.
func (j *Journal) Ending() Kind {
	if j.End == 0 {
		return 0
	}
	return j.Entries[j.End].Kind
}

func (j *Journal) undoing() bool { return j.Ending() == KindThrow || j.Ending() == KindCancel }

// NextStep is the step or undo step that is to run now, or 0.
func (j *Journal) NextStep() int {
	switch {
	case j.End == 0 && (j.Retries.current != 0 || j.Retries.HasAside()):
		return j.Retries.current
	case j.End == 0 && len(j.Steps) > 0:
		return j.Steps[0]
	case j.undoing() && len(j.Children) == 0 && len(j.undos) > 0:
		return j.undos[len(j.undos)-1]
	}
	return 0
}

// ChildID names the job of command n after its parent, and makes it unique by the command's key.
func (j *Journal) ChildID(n int) string {
	key := j.Key(n)
	return english.FirstRunes(j.JobID, 64) + "." + english.FirstRunes(j.Command(n).Name, 32) + "." + key[len(key)-12:]
}

// Add appends an entry and updates the indexes.
func (j *Journal) Add(e Entry) {
	index := len(j.Entries)
	j.Entries, j.Bytes = append(j.Entries, e), j.Bytes+e.Size()
	if e.Kind.IsCommand() {
		j.Commands = append(j.Commands, Command{Entry: index, round: j.round, seed: j.Seed})
		j.identify(len(j.Commands))
	}
	if e.Kind.EndsFunction() && j.End == 0 {
		j.End = index
	}
	switch n := len(j.Commands); e.Kind {
	case KindStart:
		for key := range strings.FieldsSeq(e.Name) {
			switch key {
			case NamedKeysMark:
				j.keys.isNamed = true
			case DialogKeysMark:
				j.keys.hasDialogKeys = true
			default:
				j.noteSignal(key)
			}
		}
	case KindRerun:
		j.reseed(index)
		j.forgetUnread()
		for len(j.OpenDialogs) > 0 {
			j.endDialog(j.OpenDialogs[0], index)
		}
		j.Failures = nil
	case KindCancelChild:
		PutLazily(&j.Cancelled, e.Command, true)
	case KindRetried:
		j.Failures = nil
	case KindFailed, KindPostponed:
		j.countFailure(index)
	case KindStep:
		if j.Steps = append(j.Steps, n); e.IsDialog() {
			j.addDialogStep(n)
		}
	case KindUndo:
		j.undos = append(j.undos, n)
	case KindSleep, KindAwait:
		j.Waits = append(j.Waits, n)
		j.addDialogWait(&e)
	case KindChild:
		PutLazily(&j.Children, j.ChildID(n), n)
		j.LastChildAt = e.At
	case KindSignal:
		if e.IsDialog() {
			j.addReply(index)
		} else if e.Name != "" {
			j.Unread = append(j.Unread, index)
			j.noteSignal(e.SignalKey())
		} else if j.Entries[index-1].Kind == KindChild {
			PutLazily(&j.ChildOptions, n, e.Data)
		}
	case KindResolved, KindRejected:
		j.close(index)
		j.noteOutcome(index)
	}
}

func (j *Journal) noteSignal(key string) { PutLazily(&j.signalKeys, key, true) }

// PutLazily makes the map on first use, since most workflows need few of theirs.
func PutLazily[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}

// close gives a command its outcome.
func (j *Journal) close(outcome int) {
	e := &j.Entries[outcome]
	j.Commands[e.Command-1].outcome = outcome
	delete(j.Failures, e.Command)
	switch k := j.Command(e.Command).Kind; k {
	case KindStep:
		if j.Steps = without(j.Steps, e.Command); j.Command(e.Command).IsDialog() {
			j.closeDialogStep(outcome)
		}
	case KindUndo:
		j.undos = without(j.undos, e.Command)
	case KindSleep, KindAwait:
		j.round++
		if j.Waits = without(j.Waits, e.Command); k == KindAwait {
			j.Unread = without(j.Unread, e.SignalIndex())
			j.closeDialogWait(e)
		}
	case KindChild:
		j.round++
		delete(j.Children, j.ChildID(e.Command))
		delete(j.ChildOptions, e.Command)
		j.LastChildAt = e.At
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

// Result is the data with which an outcome resolves its command.
func (j *Journal) Result(outcome *Entry) []byte {
	if outcome.Kind == KindResolved && j.Command(outcome.Command).Kind == KindAwait {
		return j.Entries[outcome.SignalIndex()].Data
	}
	return outcome.Data
}

// keptSignalKeys is how many keys of signals survive a restart, so that a sender's retry is still recognised.
const keptSignalKeys = 100

// Restarted returns the journal that follows j after its restart. Signals that were not awaited move to it.
func (j *Journal) Restarted(now int64) *Journal {
	messageType, signalKeys := j.splitStart()
	keys := slices.DeleteFunc(strings.Fields(signalKeys), func(key string) bool { return isKeysMark(key) || isDrainedMark(key) || key == heldDialogsMark })
	for i := range j.Entries {
		if j.Entries[i].Kind == KindSignal && j.Entries[i].Name != "" && !j.Entries[i].IsDialog() {
			keys = append(keys, j.Entries[i].SignalKey())
		}
	}
	keys = append(keys[max(len(keys)-keptSignalKeys, 0):], j.drainedMarks()...)
	if j.keys.isNamed {
		keys = append(keys, NamedKeysMark)
	}
	if j.keys.hasDialogKeys {
		keys = append(keys, DialogKeysMark)
	}
	if j.heldDialogsBefore() || slices.ContainsFunc(j.Entries, func(e Entry) bool { return e.IsDialog() }) {
		keys = append(keys, heldDialogsMark)
	}
	next := New(j.JobID)
	next.Add(Entry{
		Kind: KindStart, At: now, Name: WithMessageType(messageType, strings.Join(keys, " ")),
		Text: model.IdempotencyKey(j.Entries[j.Seed].KeySeed(), "restart", signalsText(j.keys.signals)), Data: j.Entries[j.End].Data,
	})
	for _, signal := range j.Unread {
		if !j.Entries[signal].IsDialog() {
			next.Add(j.Entries[signal])
		}
	}
	return next
}

// IsOpen reports whether command n has no outcome yet.
func (j *Journal) IsOpen(n int) bool { return j.Commands[n-1].outcome == 0 }
