package journal

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/broker"
	"parley/sdk/abi"
)

// maxKeptBytes bounds the history that a rerun keeps, because one script call stores it as one page.
const maxKeptBytes = 4 << 20

// afterLastCall is the starting point that keeps every call. A job that failed between two steps has no other that repeats nothing.
const afterLastCall = "#end"

// maxJoined bounds the calls that a starting point names after its first, as in label+ship.
const maxJoined = 8

// rerunPoint is a valid place at which a rerun takes over.
type rerunPoint struct {
	target int   // the first call that is repeated, or 0 if none is
	cut    int   // the first entry that is not copied
	beside []int // finished calls that are repeated although they may be part of another branch
}

// pointNamed checks that a rerun can begin at the named step, sleep, signal, child or undo step. The name must list the calls beside it.
func (j *Journal) pointNamed(name string) (rerunPoint, error) {
	at, err := j.pointAt(name)
	if err == nil && len(at.beside) > 0 {
		remedy := "rerun the whole job or from a step before the branches"
		if len(at.beside) <= maxJoined {
			remedy = fmt.Sprintf("rerun from %q", joinedName(name, at, j.callNames()))
		}
		return rerunPoint{}, broker.ErrJobStatus.With("%s has finished, perhaps in a branch parallel to %q, and its result cannot be kept; to repeat it too, %s",
			j.Command(at.beside[0]), name, remedy)
	}
	if err == nil || !strings.Contains(name, "+") {
		return at, err
	}
	names := j.callNames()
	for n := 1; n <= len(j.Commands); n++ {
		if first := names[n]; first != "" && strings.HasPrefix(name, first+"+") {
			if joined, err := j.pointAt(first); err == nil && len(joined.beside) <= maxJoined && joinedName(first, joined, names) == name {
				return joined, nil
			}
		}
	}
	return at, err
}

func joinedName(first string, at rerunPoint, names map[int]string) string {
	for _, n := range at.beside {
		first += "+" + cmp.Or(names[n], "undo")
	}
	return first
}

// pointAt finds the point for a single name.
func (j *Journal) pointAt(name string) (at rerunPoint, err error) {
	from, err := j.commandNamed(name)
	keepsAll := err != nil && name == afterLastCall
	if keepsAll {
		from, err = len(j.Commands)+1, nil
	}
	if err != nil {
		return at, err
	}
	for n := 1; n < from; n++ {
		if j.isUndoThatRan(n) {
			return at, broker.ErrJobStatus.With("%s has run, so a step before %q may have been undone; rerun the whole job, "+
				"or from %q if that undoes only later steps", j.Command(n), name, j.Command(n).Name)
		}
	}
	if keepsAll {
		at.cut = cmp.Or(j.End, len(j.Entries))
		if err := j.checkNothingToRepeat(at.cut); err != nil {
			return at, err
		}
	} else {
		at.target = j.stepOf(from)
		at.cut = j.endOfKept(from, at.target)
		at.beside = j.repeatedBeside(at.target, at.cut)
	}
	size := 0
	for i := range j.Entries[:at.cut] {
		size += j.Entries[i].Size()
	}
	return at, cmp.Or(j.checkKeptDialogs(at), checkKeptSize(name, size))
}

// checkNothingToRepeat rejects afterLastCall for a function that had returned, or that a call had stopped before the entry end.
func (j *Journal) checkNothingToRepeat(end int) error {
	if j.Ending() == KindReturn {
		return broker.ErrJobStatus.With("the workflow has returned, so nothing follows its last step; rerun it from a step")
	}
	lastOutcome := 0
	for n := 1; n <= len(j.Commands); n++ {
		outcome := j.Commands[n-1].outcome
		switch {
		case !j.isCall(n):
		case outcome == 0 || outcome >= end:
			return broker.ErrJobStatus.With("%s had not finished; rerun from there", j.Command(n))
		case j.Entries[outcome].Rejection() != abi.RejectLost:
			lastOutcome = max(lastOutcome, outcome)
		}
	}
	if last := &j.Entries[lastOutcome]; last.Kind == KindRejected {
		return broker.ErrJobStatus.With("%s did not succeed; rerun from there", j.Command(last.Command))
	}
	return nil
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
		label := e.Label()
		numbers[label] = append(numbers[label], n)
		if fmt.Sprintf("%s#%d", label, len(numbers[label])) == name {
			return n, nil
		}
		if len(numbers[label]) == 1 {
			names = append(names, label)
		}
	}
	if firstUndo != 0 && len(numbers[name]) <= 1 {
		return slices.Min(append(numbers[name], firstUndo)), nil
	}
	switch count := len(numbers[name]); count {
	case 0:
		return 0, broker.ErrInvalid.With("the job did not get to a step %.200q; it has: %.500s. %q keeps them all and goes on",
			name, strings.Join(names, ", "), afterLastCall)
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

// repeatedBeside returns the finished calls after cut that may follow neither from target nor from each other. The journal records no branches,
// only which outcome led to each call: a call that another branch's outcome led to may be part of that branch, or come after both.
func (j *Journal) repeatedBeside(target, cut int) (beside []int) {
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
				beside, follows[n] = append(beside, n), true
			}
		}
	}
	return beside
}

// maxStartingPoints bounds the work for a long journal, because each point is checked against all of it.
const maxStartingPoints = 100

// StartingPoints returns the names from which the job can be rerun, among its latest calls and the undo steps that have run.
func (j *Journal) StartingPoints() []string {
	names, isListed := j.callNames(), map[string]bool{"": true}
	var candidates []string
	list := func(name string) {
		if !isListed[name] {
			candidates, isListed[name] = append(candidates, name), true
		}
	}
	for n := 1; n <= len(j.Commands); n++ {
		if list(names[n]); j.isUndoThatRan(n) {
			list(j.Command(n).Name)
		}
	}
	if len(candidates) > 0 {
		list(afterLastCall)
	}
	points := []string{}
	for _, name := range candidates[max(len(candidates)-maxStartingPoints, 0):] {
		if at, err := j.pointAt(name); err == nil && len(at.beside) <= maxJoined {
			points = append(points, joinedName(name, at, names))
		}
	}
	return points
}

// callNames returns the name of each call by its number, as commandNamed takes it.
func (j *Journal) callNames() map[int]string {
	numbers, names := map[string][]int{}, map[int]string{}
	for n := 1; n <= len(j.Commands); n++ {
		if name := j.Command(n).Label(); j.isCall(n) && name != "" {
			numbers[name] = append(numbers[name], n)
		}
	}
	for name, calls := range numbers {
		for i, n := range calls {
			if names[n] = name; len(calls) > 1 {
				names[n] = fmt.Sprintf("%s#%d", name, i+1)
			}
		}
	}
	return names
}
