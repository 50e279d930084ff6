package main

import (
	"cmp"
	"slices"
	"time"

	"parley/internal/testkit/chaos/swarm/program"
)

func (w *trace) checkChildren() {
	for i, call := range w.Calls {
		if call.Kind == program.Child {
			w.children[i] = w.checkChild(i)
		}
	}
}

func (w *trace) checkChild(index int) *childTrace {
	call := &w.Calls[index]
	child := task{
		Program: call.Child.Program, queue: w.entity(call.Child.Queue), started: maybe, stoppable: true,
		since: w.task.since, mayStartAgain: w.mayStartAgain, priority: w.priority,
	}
	// After a loss, the one without a database runs again while the other keeps what it has committed.
	mayDisagree := child.queue.database != w.queue.database && w.lostBetween(w.task.since, w.ended)
	if mayDisagree {
		w.excused(lostRelative.onlyIf(len(w.attemptsOf(child)) > 0), child.ID)
		return &childTrace{w.checkTask(child), true, lostRelative}
	}
	child.since = w.lastStepBefore(index)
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
