package main

import (
	"cmp"
	"slices"
	"time"

	"parley/test/swarm/internal/program"
)

func (w *trace) checkChildren() {
	for i, call := range w.Calls {
		if call.Kind == program.Child {
			w.children[i] = w.checkChildCall(i)
			w.checkChildVersion(i, w.children[i])
			w.checkPrice(i, w.children[i])
			w.checkNotOutlived(w.entity(call.Child.Queue))
		}
	}
}

// checkNotOutlived checks that a workflow that has ended has no unfinished child in a queue.
func (w *trace) checkNotOutlived(q *entity) {
	for _, j := range w.jobs[q.name] {
		isChild := j.ParentQueue == w.queue.name && j.ParentID == w.jobID
		if isChild && !w.ended.IsZero() && !isFinal(&j) {
			w.fail(2, "the child %q of %s is %s, although its parent ended at %s", j.ID, w.ID, j.Status, clock(w.ended))
		}
	}
}

// checkChildCall checks the child of a call, and those that lost runs of the workflow had started there after other signals.
func (w *trace) checkChildCall(index int) *childTrace {
	var known []string
	reported := min(index, len(w.outcomes))
	if !slices.ContainsFunc(w.Calls[reported:index], func(c program.Call) bool { return c.Kind == program.Signal }) {
		outcomes := make([]program.Outcome, index) // a restart counts even if no mark reports it
		copy(outcomes, w.outcomes)
		known = append(known, w.Heard(outcomes))
	}
	all := w.heardAtStarts(w.task, w.Calls[index].Child, known...)
	awaited := &childTrace{mayFail: true} // it stays so if no mark tells which child is that of the last run
	for _, heard := range all {
		child := w.childAfter(index, heard)
		switch {
		case len(all) == 1, slices.Contains(known, heard):
			awaited = w.checkChild(index, child)
			continue
		case child.queue.database:
			w.excused(lostRelative.onlyIf(len(w.attemptsOf(child)) > 0), child.ID)
		case len(known) > 0:
			child.started = never // Redis has lost it with its start
		}
		w.checkTask(child)
	}
	return awaited
}

// childAfter returns the child that a call starts after those signals, as far as the parent's marks play no part.
func (w *trace) childAfter(index int, heard string) task {
	start := w.Calls[index].Child.After(heard)
	return task{
		Program: start.Program, queue: w.entity(start.Queue), started: maybe, stoppable: true,
		since: w.task.since, mayStartAgain: w.mayStartAgain, mayComeFromOtherBatch: w.mayComeFromOtherBatch, priority: w.priority,
	}
}

func (w *trace) checkChild(index int, child task) *childTrace {
	call := &w.Calls[index]
	// After a loss, the one without a database runs again while the other keeps what it has committed.
	mayDisagree := child.queue.database != w.queue.database && w.lostBetween(w.task.since, w.ended)
	if mayDisagree {
		w.excused(lostRelative.onlyIf(len(w.attemptsOf(child)) > 0), child.ID)
		return &childTrace{w.checkTask(child), true, lostRelative}
	}
	child.since = w.firstTimeAt(w.task, w.lastStepBefore(index))
	isRemoved := w.removal(w.task) != nil
	if !isRemoved {
		child.givenUpAt = w.givesUpAt(index)
	}
	// Its parent hears of a dead letter as a failure, and may then cancel it.
	failsByChance := child.queue.deadLetters && !call.AwaitRetry || w.removal(child) != nil
	if !failsByChance && !isRemoved {
		child.stoppableFrom = w.lastStepBefore(w.endOfRound(index))
	}
	join := slices.IndexFunc(w.Calls, func(c program.Call) bool { return c.Kind == program.Join && c.Of == index })
	switch {
	case join >= 0 && join < len(w.outcomes):
		child.started, child.stoppable = surely, w.outcomes[join].Failed && failsByChance
	case join >= 0 && join == w.failedAt:
		child.started, child.stoppable = surely, failsByChance
	case (index > w.barrier() || w.started == never) && w.deletion(w.task) == nil:
		child.started = never
	}
	hasFailed := join >= 0 && (join == w.failedAt || join < len(w.outcomes) && w.outcomes[join].Failed)
	if hasFailed && w.mayBeAbsentBetween(child.queue.name, child.since, w.firstStepAfter(join)) {
		child.started, child.doubt = maybe, absentQueue
	}
	ends := w.checkTask(child)
	return &childTrace{ends, len(ends) == 0 || failsByChance, w.deletion(child)}
}

// endOfRound returns the first restart after a call, or the number of calls.
func (w *trace) endOfRound(index int) int {
	for index < len(w.Calls) && w.Calls[index].Kind != program.Restart {
		index++
	}
	return index
}

// lastStepBefore returns a time at which the workflow had not yet come to a call.
func (w *trace) lastStepBefore(index int) time.Time {
	at := w.task.since
	for _, mark := range w.marksOf(program.Step) {
		if mark.Call < index && time.UnixMicro(mark.At).After(at) {
			at = time.UnixMicro(mark.At)
		}
	}
	return at
}

// firstStepAfter returns a time at which the workflow had passed a call, or zero.
func (w *trace) firstStepAfter(index int) time.Time {
	for _, mark := range w.marksOf(program.Step) {
		if mark.Call > index {
			return time.UnixMicro(mark.At)
		}
	}
	return w.ended
}

// givesUpAt returns a time by which the child of a call must have ended, in Unix microseconds, or 0.
func (w *trace) givesUpAt(index int) int64 {
	var restartedBy, endedBy int64
	if i := slices.IndexFunc(w.commits[w.endOfRound(index):], func(m *program.Mark) bool { return m != nil }); i >= 0 {
		restartedBy = w.commits[w.endOfRound(index)+i].At
	}
	if !w.ended.IsZero() {
		endedBy = w.ended.UnixMicro()
	}
	return cmp.Or(restartedBy, w.undoneAt, endedBy, w.givenUpAt)
}

func (w *trace) checkJoin(index int, outcome program.Outcome) {
	of := w.Calls[index].Of
	child, id := w.children[of], w.Calls[of].Child.Program.ID
	isResult := func(m *program.Mark) bool { return m.Attempt == outcome.Value }
	if !outcome.Failed && !slices.ContainsFunc(child.ends, isResult) && !w.excused(child.doubt, id) {
		w.fail(2, "%s went on with the result %q of its child %s, which is not that of the child's last step", w.ID, outcome.Value, id)
	}
}
