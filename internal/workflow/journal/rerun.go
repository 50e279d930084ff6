package journal

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"parley/broker"
	"parley/sdk/abi"
)

// maxKeptBytes bounds the history that a rerun keeps, because one script call stores it as one page.
const maxKeptBytes = 4 << 20

// rerunPoint is a valid place at which a rerun takes over.
type rerunPoint struct {
	target int // the first call that is repeated
	cut    int // the first entry that is not copied
}

// pointNamed checks that a rerun can begin at the named step, sleep, signal, child or undo step.
func (j *Journal) pointNamed(name string) (rerunPoint, error) {
	from, err := j.commandNamed(name)
	if err != nil {
		return rerunPoint{}, err
	}
	for n := 1; n < from; n++ {
		if j.isUndoThatRan(n) {
			return rerunPoint{}, broker.ErrJobStatus.With("%s has run, so a step before %q may have been undone; rerun the whole job, "+
				"or from %q if that undoes only later steps", j.Command(n), name, j.Command(n).Name)
		}
	}
	target := j.stepOf(from)
	cut := j.endOfKept(from, target)
	if call := j.repeatedBeside(target, cut); call != nil {
		return rerunPoint{}, broker.ErrJobStatus.With("%s has finished, perhaps in a branch parallel to %q, and its result cannot be kept; "+
			"to repeat it, rerun the whole job or from a step before the branches", call, name)
	}
	size := 0
	for i := range j.Entries[:cut] {
		size += j.Entries[i].Size()
	}
	return rerunPoint{target, cut}, checkKeptSize(name, size)
}

func checkKeptSize(name string, size int) error {
	if size > maxKeptBytes {
		return broker.ErrMessageSize.With("the history before %q has %d bytes, and a rerun keeps at most %d MiB; "+
			"rerun the whole job or from an earlier step", name, size, maxKeptBytes>>20)
	}
	return nil
}

// commandNamed finds a command by its name, or by NAME#2 for the second of that name. Undo steps are not numbered: a name means the first.
func (j *Journal) commandNamed(name string) (int, error) {
	var names []string
	var firstUndo int
	numbers := map[string][]int{}
	for n := 1; n <= len(j.Commands); n++ {
		e := j.Command(n)
		if e.Kind.EndsFunction() || e.Kind == KindChanged {
			continue
		}
		if e.Kind == KindUndo {
			if e.Name == name {
				firstUndo = cmp.Or(firstUndo, n)
			}
			continue
		}
		numbers[e.Name] = append(numbers[e.Name], n)
		if fmt.Sprintf("%s#%d", e.Name, len(numbers[e.Name])) == name {
			return n, nil
		}
		if len(numbers[e.Name]) == 1 {
			names = append(names, e.Name)
		}
	}
	if firstUndo != 0 && len(numbers[name]) <= 1 {
		return slices.Min(append(numbers[name], firstUndo)), nil
	}
	switch count := len(numbers[name]); count {
	case 0:
		return 0, broker.ErrInvalid.With("the job did not get to a step %.200q; it has: %.500s", name, strings.Join(names, ", "))
	case 1:
		return numbers[name][0], nil
	default:
		return 0, broker.ErrInvalid.With("the job has %[2]d steps named %[1]q; choose one, from %[1]s#1 to %[1]s#%[2]d", name, count)
	}
}

// stepOf returns the call that an undo step was registered for, and any other command itself.
func (j *Journal) stepOf(n int) int {
	for n < len(j.Commands) && (j.Command(n).Kind == KindUndo || j.Command(n).Kind == KindChanged) {
		n++
	}
	return n
}

// hasResult reports whether command n is a step, undo step or child that has succeeded.
func (j *Journal) hasResult(n int) bool {
	return j.Entries[j.Commands[n-1].outcome].Kind == KindResolved && !j.Command(n).Kind.IsWait()
}

func (j *Journal) isUndoThatRan(n int) bool {
	return j.Command(n).Kind == KindUndo && j.Commands[n-1].outcome != 0
}

// endOfKept returns the first entry that a rerun does not copy. That is command from, unless later calls have succeeded that were
// made before target ended, and so cannot depend on its result.
func (j *Journal) endOfKept(from, target int) int {
	cut, n := j.Commands[from-1].Entry, target
	for i := j.Commands[target-1].Entry + 1; i < len(j.Entries); i++ {
		e := &j.Entries[i]
		if e.Kind.IsCommand() {
			n++
		}
		isRepeated := e.Kind.IsOutcome() && (e.Command == target || !j.hasResult(e.Command))
		if isRepeated || e.Kind.EndsFunction() || j.isUndoThatRan(n) {
			break
		}
		if e.Kind.IsCommand() && j.hasResult(n) {
			cut = i + 1
		}
	}
	return cut
}

// repeatedBeside returns a finished call after cut that may not follow from target, or nil. The journal records no branches, only which
// outcome led to each call: a call that another branch's outcome led to may be part of that branch, or come after both.
func (j *Journal) repeatedBeside(target, cut int) *Entry {
	outcome := j.Commands[target-1].outcome
	wasAbandoned := outcome == 0 || j.Entries[outcome].Rejection() == abi.RejectLost
	follows, causeFollows, isFirstBatch, n := map[int]bool{target: true}, false, true, target
	for i := j.Commands[target-1].Entry + 1; i < len(j.Entries); i++ {
		switch e := &j.Entries[i]; {
		case e.Kind.IsOutcome() && e.Rejection() != abi.RejectLost:
			isTimeout := wasAbandoned && j.Command(e.Command).Kind.IsWait()
			causeFollows, isFirstBatch = follows[e.Command] || isTimeout, false
		case e.Kind.IsCommand():
			n++
			// A step that was undone must run again. An undo step that a kept result led to may have undone that result.
			wasUndone := isFirstBatch && (j.isUndoThatRan(n) || j.isUndoThatRan(n-1))
			follows[n] = causeFollows || wasUndone
			if i >= cut && !follows[n] && j.hasResult(n) {
				return e
			}
		}
	}
	return nil
}

// before begins a journal with kept, the entries before the cut. Steps and children that ran beside target keep their results too, and otherwise run again.
func (j *Journal) before(at rerunPoint, kept []Entry) *Journal {
	next, cut, target, now := New(j.JobID), at.cut, at.target, j.Head.Now
	for _, e := range kept {
		next.Add(e)
	}
	for _, e := range j.Entries[cut:] {
		isKept := e.Kind == KindResolved && e.Command <= len(next.Commands) && e.Command != target
		if isKept && j.hasResult(e.Command) && !j.isUndoThatRan(e.Command) {
			next.Add(e)
		}
	}
	// A timeout that ran beside the step gets the time again that it had left then.
	for _, n := range next.Waits {
		if wait := next.Command(n); wait.Deadline() != 0 {
			wait.Number += now.UnixMilli() - max(wait.At, j.Command(target).At)
		}
	}
	signals := j.earlySignals(at, next.Unread)
	next.Add(Entry{Kind: KindRerun, At: now.UnixMilli(), Text: rand.Text()})
	for _, signal := range signals { // the entry of the rerun has dropped them, as it does on older hosts
		if !next.signalKeys[signal.SignalKey()] {
			next.Add(signal)
		}
	}
	return next
}

// earlySignals returns the signals that no kept wait has read, and that a kept step may have caused. Nothing would send those again.
// unread are the ones before the cut. A rerun from a wait asks for a new signal of that name.
func (j *Journal) earlySignals(at rerunPoint, unread []int) (signals []Entry) {
	target, targetEnd := j.Command(at.target), cmp.Or(j.Commands[at.target-1].outcome, len(j.Entries))
	for _, index := range unread {
		signals = append(signals, j.Entries[index])
	}
	for i := at.cut; i < len(j.Entries); i++ {
		e := &j.Entries[i]
		if e.Kind != KindSignal || e.Name == "" {
			continue
		}
		// A step's signal arrives with the commit that records the next call, so it is journaled after that call and before its outcome.
		// A child can send signals before its own outcome, and would send them again.
		isFromKeptStep := i < targetEnd && strings.HasPrefix(e.SignalKey(), mustBeRead) && target.Kind != KindChild
		if e.At < target.At || isFromKeptStep {
			signals = append(signals, *e)
		}
	}
	return slices.DeleteFunc(signals, func(e Entry) bool { return target.Kind == KindAwait && e.Name == target.Name })
}

// reseed gives the open and later commands new idempotency keys, and so their children new ids. The function's random numbers
// keep the first seed, because the results that are kept may depend on them.
func (j *Journal) reseed(rerun int) {
	j.Seed, j.Children = rerun, nil
	for i := range j.Commands {
		if j.Commands[i].outcome != 0 {
			continue
		}
		if j.Commands[i].seed = rerun; j.Command(i+1).Kind == KindChild {
			put(&j.Children, j.ChildID(i+1), i+1)
			j.LastChildAt = j.Entries[rerun].At
		}
	}
}

// forgetUnread drops the signals of the copied history. Those that a rerun keeps follow its entry.
func (j *Journal) forgetUnread() {
	for _, signal := range j.Unread {
		delete(j.signalKeys, j.Entries[signal].SignalKey())
	}
	j.Unread = nil
}
