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

// maxStartingPoints bounds the work for a long journal, because each point is checked against all of it.
const maxStartingPoints = 100

// StartingPoints returns the names from which the job can be rerun, among its latest calls and the undo steps that have run.
func (j *Journal) StartingPoints() []string {
	total, seen, isListed := map[string]int{}, map[string]int{}, map[string]bool{}
	for n := 1; n <= len(j.Commands); n++ {
		if j.isCall(n) {
			total[j.Command(n).Name]++
		}
	}
	names := []string{}
	for n := 1; n <= len(j.Commands); n++ {
		switch name := j.Command(n).Name; {
		case name == "" || !j.isCall(n) && !j.isUndoThatRan(n):
		case total[name] <= 1 || !j.isCall(n):
			if !isListed[name] {
				names, isListed[name] = append(names, name), true
			}
		default:
			seen[name]++
			names = append(names, fmt.Sprintf("%s#%d", name, seen[name]))
		}
	}
	return slices.DeleteFunc(names[max(len(names)-maxStartingPoints, 0):], func(name string) bool {
		_, err := j.pointNamed(name)
		return err != nil
	})
}
