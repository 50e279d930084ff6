package journal

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/sdk/abi"
)

// maxKeptBytes bounds the history that a rerun keeps, because one script call stores it as one page.
const maxKeptBytes = 4 << 20

// RerunFrom returns the first commit of a job that has the history of j before the named step, sleep, signal, child or undo step.
func (j *Journal) RerunFrom(name string) (*broker.JournalCommit, error) {
	from, err := j.commandNamed(name)
	if err != nil {
		return nil, err
	}
	for n := 1; n < from; n++ {
		if undo := j.Command(n); undo.Kind == KindUndo && j.Commands[n-1].outcome != 0 {
			return nil, broker.ErrJobStatus.With("%s has run, so a step before %q may have been undone; rerun the whole job, "+
				"or from %q if that undoes only later steps", undo, name, undo.Name)
		}
	}
	target := j.stepOf(from)
	cut := j.endOfKept(from, target)
	if call := j.repeatedBeside(target, cut); call != nil {
		return nil, broker.ErrJobStatus.With("%s has finished, perhaps in a branch parallel to %q, and its result cannot be kept; "+
			"to repeat it, rerun the whole job or from a step before the branches", call, name)
	}
	next := j.before(cut, target, j.Head.Now)
	if next.Bytes > maxKeptBytes {
		return nil, broker.ErrMessageSize.With("the history before %q has %d bytes, and a rerun keeps at most %d MiB; "+
			"rerun the whole job or from an earlier step", name, next.Bytes, maxKeptBytes>>20)
	}
	page := next.Seal(len(next.Entries))
	at := Position{Stamp: next.Stamp, Behind: true}
	return &broker.JournalCommit{Page: page, Pages: 1, Bytes: next.Bytes, Position: at.Encode(next)}, nil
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

// before copies the entries before cut. Steps and children that ran beside target keep their results too, and otherwise run again.
func (j *Journal) before(cut, target int, now time.Time) *Journal {
	next := New(j.JobID)
	for _, e := range j.Entries[:cut] {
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
	next.Add(Entry{Kind: KindRerun, At: now.UnixMilli(), Text: rand.Text()})
	return next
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

// forgetUnread makes a repeated wait need a new signal, even if the old one came before the wait began.
func (j *Journal) forgetUnread() {
	for _, signal := range j.Unread {
		delete(j.signalKeys, j.Entries[signal].SignalKey())
	}
	j.Unread = nil
}
