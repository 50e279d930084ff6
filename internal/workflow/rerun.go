package workflow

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
		if undo := j.command(n); undo.kind == kindUndo && j.commands[n-1].outcome != 0 {
			return nil, broker.ErrJobStatus.With("%s has run, so a step before %q may have been undone; rerun the whole job, "+
				"or from %q if that undoes only later steps", undo, name, undo.name)
		}
	}
	target := j.stepOf(from)
	cut := j.endOfKept(from, target)
	if call := j.repeatedBeside(target, cut); call != nil {
		return nil, broker.ErrJobStatus.With("%s has finished, perhaps in a branch parallel to %q, and its result cannot be kept; "+
			"to repeat it, rerun the whole job or from a step before the branches", call, name)
	}
	next := j.before(cut, target, j.head.Now)
	if next.bytes > maxKeptBytes {
		return nil, broker.ErrMessageSize.With("the history before %q has %d bytes, and a rerun keeps at most %d MiB; "+
			"rerun the whole job or from an earlier step", name, next.bytes, maxKeptBytes>>20)
	}
	page := next.seal(len(next.entries))
	at := position{stamp: next.stamp, behind: true}
	return &broker.JournalCommit{Page: page, Pages: 1, Bytes: next.bytes, Position: at.encode(next)}, nil
}

// commandNamed finds a command by its name, or by NAME#2 for the second of that name. Undo steps are not numbered: a name means the first.
func (j *Journal) commandNamed(name string) (int, error) {
	var names []string
	var firstUndo int
	numbers := map[string][]int{}
	for n := 1; n <= len(j.commands); n++ {
		e := j.command(n)
		if e.kind.endsFunction() || e.kind == kindChanged {
			continue
		}
		if e.kind == kindUndo {
			if e.name == name {
				firstUndo = cmp.Or(firstUndo, n)
			}
			continue
		}
		numbers[e.name] = append(numbers[e.name], n)
		if fmt.Sprintf("%s#%d", e.name, len(numbers[e.name])) == name {
			return n, nil
		}
		if len(numbers[e.name]) == 1 {
			names = append(names, e.name)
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
	for n < len(j.commands) && (j.command(n).kind == kindUndo || j.command(n).kind == kindChanged) {
		n++
	}
	return n
}

// hasResult reports whether command n is a step, undo step or child that has succeeded.
func (j *Journal) hasResult(n int) bool {
	return j.entries[j.commands[n-1].outcome].kind == kindResolved && !j.command(n).kind.isWait()
}

func (j *Journal) isUndoThatRan(n int) bool {
	return j.command(n).kind == kindUndo && j.commands[n-1].outcome != 0
}

// endOfKept returns the first entry that a rerun does not copy. That is command from, unless later calls have succeeded that were
// made before target ended, and so cannot depend on its result.
func (j *Journal) endOfKept(from, target int) int {
	cut, n := j.commands[from-1].entry, target
	for i := j.commands[target-1].entry + 1; i < len(j.entries); i++ {
		e := &j.entries[i]
		if e.kind.isCommand() {
			n++
		}
		isRepeated := e.kind.isOutcome() && (e.command == target || !j.hasResult(e.command))
		if isRepeated || e.kind.endsFunction() || j.isUndoThatRan(n) {
			break
		}
		if e.kind.isCommand() && j.hasResult(n) {
			cut = i + 1
		}
	}
	return cut
}

// repeatedBeside returns a finished call after cut that may not follow from target, or nil. The journal records no branches, only which
// outcome led to each call: a call that another branch's outcome led to may be part of that branch, or come after both.
func (j *Journal) repeatedBeside(target, cut int) *entry {
	outcome := j.commands[target-1].outcome
	wasAbandoned := outcome == 0 || j.entries[outcome].rejection() == abi.RejectLost
	follows, causeFollows, isFirstBatch, n := map[int]bool{target: true}, false, true, target
	for i := j.commands[target-1].entry + 1; i < len(j.entries); i++ {
		switch e := &j.entries[i]; {
		case e.kind.isOutcome() && e.rejection() != abi.RejectLost:
			isTimeout := wasAbandoned && j.command(e.command).kind.isWait()
			causeFollows, isFirstBatch = follows[e.command] || isTimeout, false
		case e.kind.isCommand():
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
	next := newJournal(j.jobID)
	for _, e := range j.entries[:cut] {
		next.add(e)
	}
	for _, e := range j.entries[cut:] {
		isKept := e.kind == kindResolved && e.command <= len(next.commands) && e.command != target
		if isKept && j.hasResult(e.command) && !j.isUndoThatRan(e.command) {
			next.add(e)
		}
	}
	// A timeout that ran beside the step gets the time again that it had left then.
	for _, n := range next.waits {
		if wait := next.command(n); wait.deadline() != 0 {
			wait.number += now.UnixMilli() - max(wait.at, j.command(target).at)
		}
	}
	next.add(entry{kind: kindRerun, at: now.UnixMilli(), text: rand.Text()})
	return next
}

// receiptNeedsHistory reports whether this is the first commit of a rerun from a step, and has a database's receipt. Only Redis has
// the history that the rerun kept, so the commit writes it again. The receipt can then restore the job like any other.
func (d *delivery) receiptNeedsHistory() bool {
	m := &d.Unit.Messages[0]
	return m.Journal != nil && m.Journal.Digest == "" && m.JobOrigin != ""
}

// forgetPages makes the next page the first, with all entries.
func (j *Journal) forgetPages() {
	j.pages, j.stamp, j.stored, j.pageEnds = 0, 0, 0, nil
}

// reseed gives the open and later commands new idempotency keys, and so their children new ids. The function's random numbers
// keep the first seed, because the results that are kept may depend on them.
func (j *Journal) reseed(rerun int) {
	j.seed, j.children = rerun, nil
	for i := range j.commands {
		if j.commands[i].outcome != 0 {
			continue
		}
		if j.commands[i].seed = rerun; j.command(i+1).kind == kindChild {
			put(&j.children, j.childID(i+1), i+1)
			j.lastChildAt = j.entries[rerun].at
		}
	}
}

// forgetUnread makes a repeated wait need a new signal, even if the old one came before the wait began.
func (j *Journal) forgetUnread() {
	for _, signal := range j.unread {
		delete(j.signalKeys, j.entries[signal].signalKey())
	}
	j.unread = nil
}
