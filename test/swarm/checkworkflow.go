package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/test/swarm/internal/program"
)

// trace is what the effects say about one workflow.
type trace struct {
	*checker
	task
	commits  []*program.Mark   // by call: of steps and undo steps
	outcomes []program.Outcome // as far as any mark reports them
	reached  int               // the last call that it surely came to
	failedAt int               // the call that its error names, or -1
	undoneAt int64             // when its first undo step ran, or 0
	children map[int]*childTrace
}

type childTrace struct {
	ends    []*program.Mark
	mayFail bool
	doubt   *excuse // why its parent may have seen another result
}

// callRules say for each kind of call whether it can fail, and check an outcome that the workflow saw. Either may be nil.
var callRules = map[program.Kind]struct {
	mayFail func(w *trace, call *program.Call) bool
	check   func(w *trace, index int, outcome program.Outcome)
}{
	program.Step:    {func(_ *trace, call *program.Call) bool { return call.Fatal || call.Attempts > 0 }, (*trace).checkStep},
	program.Sleep:   {nil, (*trace).checkSleep},
	program.Signal:  {func(_ *trace, call *program.Call) bool { return call.Millis > 0 }, (*trace).checkSignal},
	program.Join:    {func(w *trace, call *program.Call) bool { return w.children[call.Of].mayFail }, (*trace).checkJoin},
	program.Changed: {nil, (*trace).checkChanged},
	program.Throw:   {func(*trace, *program.Call) bool { return true }, nil},
}

func (w *trace) mayFail(index int) bool {
	rule := callRules[w.Calls[index].Kind].mayFail
	return rule != nil && rule(w, &w.Calls[index])
}

// checkWorkflow returns the mark of the last step, if the workflow has completed.
func (c *checker) checkWorkflow(t task) *program.Mark {
	w := &trace{checker: c, task: t, failedAt: -1, children: map[int]*childTrace{}}
	w.readCommits()
	end := c.endOf(w.task)
	w.ended = c.finishOf(w.task)
	for i := range t.Calls {
		if end != nil && strings.Contains(end.Error, fmt.Sprintf("call %d of %s:", i, t.ID)) {
			w.failedAt, w.reached = i, max(w.reached, i)
			w.checkGivenUp(i, program.AttemptIn(end.Error))
		}
	}
	w.checkChildren()
	for i, outcome := range w.outcomes {
		if outcome.Failed && !w.mayFail(i) {
			c.fail(2, "call %d of %s, a %s, failed without a cause", i, t.ID, t.Calls[i].Kind)
		}
		if rule := callRules[t.Calls[i].Kind].check; rule != nil {
			rule(w, i, outcome)
		}
	}
	c.checkCancel(w.task, cancelJob, w.marksOf(program.Step)...)
	c.checkCancel(w.task, forceCancel, w.commits...)
	last := w.commits[len(t.Calls)-1]
	// If mail arrives during the last step, the function returns only in the next delivery, and a cancel can come first.
	wasCancelled := end != nil && end.Status == broker.JobCancelled && w.mayBeCancelledBy(w.ended)
	if last != nil && w.undoneAt == 0 && !wasCancelled {
		c.checkJob(w.task, []*program.Mark{last})
		return last
	}
	c.checkJob(w.task, nil)
	w.checkUndone(end)
	return nil
}

func (w *trace) marksOf(k program.Kind) (marks []*program.Mark) {
	for i, mark := range w.commits {
		if mark != nil && w.Calls[i].Kind == k {
			marks = append(marks, mark)
		}
	}
	return marks
}

// readCommits checks that all marks tell the same story, on the same version and in the same trace.
func (w *trace) readCommits() {
	var before *program.Mark
	for i, call := range w.Calls {
		var mark *program.Mark
		if call.Action != nil {
			mark = w.checkAction(w.task, i, call.Action)
		}
		if w.commits = append(w.commits, mark); mark == nil {
			continue
		}
		if before == nil && !w.lostBetween(w.task.since, time.Time{}) {
			w.arrived = time.UnixMicro(mark.At)
		}
		isSameRound := before != nil && !w.restartsBetween(before.Call, i)
		keepsVersion := isSameRound && !w.Detour
		if before != nil && (!slices.Equal(mark.Outcomes[:len(before.Outcomes)], before.Outcomes) || keepsVersion && mark.Version != before.Version) {
			w.fail(2, "calls %d and %d of %s saw different pasts: %v on version %q, and %v on %q", before.Call, i, w.ID, before.Outcomes, before.Version, mark.Outcomes, mark.Version)
		}
		if w.has["traces"] && mark.Trace == "" {
			w.fail(2, "call %d of %s ran in no trace", i, w.ID)
		}
		if isSameRound && mark.Trace != before.Trace {
			w.fail(2, "calls %d and %d of %s ran in different traces: %q and %q", before.Call, i, w.ID, before.Trace, mark.Trace)
		}
		before, w.outcomes, w.reached, w.jobID = mark, mark.Outcomes, i, w.jobOf(w.task, mark)
		if call.Kind == program.Undo && (w.undoneAt == 0 || mark.At < w.undoneAt) {
			w.undoneAt = mark.At
		}
	}
}

func (w *trace) restartsBetween(first, last int) bool {
	return first < last && slices.ContainsFunc(w.Calls[first:last], func(call program.Call) bool { return call.Kind == program.Restart })
}

// barrier returns the first step that the workflow cannot have passed.
func (w *trace) barrier() int {
	for i := w.reached; i < len(w.Calls); i++ {
		if call := &w.Calls[i]; call.Kind == program.Step && w.commits[i] == nil && !call.Catch {
			return i
		}
	}
	return len(w.Calls) - 1
}

func (w *trace) checkStep(index int, outcome program.Outcome) {
	mark := w.commits[index]
	switch {
	case outcome.Failed && mark == nil:
		w.checkGivenUp(index, outcome.Attempts)
	case mark == nil && !w.excused(w.deletion(w.task), w.ID):
		w.fail(1, "%s went on after its call %d, whose attempt %s has no effect", w.ID, index, outcome.Value)
	case mark != nil && mark.Attempt != outcome.Value:
		w.fail(2, "call %d of %s committed %s, but returned %+v", index, w.ID, describe(mark), outcome)
	}
}

// checkGivenUp checks that a step threw after as many attempts as it may have. The number is 0 if the last attempt did not fail on purpose.
func (w *trace) checkGivenUp(index, attempts int) {
	if call := &w.Calls[index]; call.Kind == program.Step && call.Attempts > 0 && attempts > 0 && attempts != call.Attempts {
		w.fail(2, "call %d of %s may have %d attempts, but failed after %d", index, w.ID, call.Attempts, attempts)
	}
}

func (w *trace) checkChanged(index int, outcome program.Outcome) {
	if w.Calls[index].Millis == 0 && outcome.Value != program.NewCode {
		w.fail(2, "call %d of %s took the path of old code, although its code never changed", index, w.ID)
	}
}

func (w *trace) checkSleep(index int, _ program.Outcome) {
	var before *program.Mark
	for _, mark := range w.marksOf(program.Step) {
		if mark.Call < index {
			before = mark
		} else if before != nil && mark.At-before.At+roundingMicros < millis(w.Calls[index].Millis).Microseconds() {
			w.fail(2, "call %d of %s slept less than %d ms", index, w.ID, w.Calls[index].Millis)
		}
	}
}

// checkUndone checks a workflow that has not completed: it had a reason to stop, and has undone its steps in reverse order.
func (w *trace) checkUndone(end *broker.Job) {
	steps := w.marksOf(program.Step)
	if hasBegun := w.started == surely || end != nil || len(steps) > 0 || w.undoneAt != 0; !hasBegun {
		w.excused(w.doubt, w.ID)
		return
	}
	if problem := w.undoProblem(end, steps); problem != "" && !w.excused(w.removal(w.task), w.ID) {
		w.fail(2, "%s", problem)
	}
}

func (w *trace) undoProblem(end *broker.Job, steps []*program.Mark) string {
	stoppedBy := w.ended
	if w.undoneAt != 0 {
		stoppedBy = time.UnixMicro(w.undoneAt)
	}
	hasThrown := end != nil && end.Reason == model.ReasonWorkflowFailed
	hasReason := w.mayBeCancelledBy(stoppedBy) && !hasThrown
	for i := w.reached; i <= w.barrier(); i++ {
		hasReason = hasReason || !w.Calls[i].Catch && w.commits[i] == nil && w.mayFail(i) && (w.failedAt < 0 || w.failedAt == i)
	}
	if !hasReason {
		return fmt.Sprintf("%s stopped before its call %d, although nothing failed or cancelled it", w.ID, w.barrier())
	}
	var previous int64
	for _, step := range steps {
		previous = max(previous, step.At)
	}
	mayHaveRestarted := w.undoneAt == 0 && w.failedAt < 0 && w.restartsBetween(w.reached, w.barrier())
	for i := w.reached; i >= 0; i-- {
		isForgotten := w.restartsBetween(i, w.reached)
		switch mark := w.commits[i]; {
		case w.Calls[i].Kind != program.Undo:
		case mark == nil && i < w.reached && !isForgotten && !mayHaveRestarted:
			return fmt.Sprintf("%s came to its call %d and did not complete, but its undo step %d never ran", w.ID, w.reached, i)
		case mark == nil:
		case isForgotten:
			return fmt.Sprintf("the undo step %d of %s ran after a restart, which forgets it", i, w.ID)
		case mark.At < previous:
			return fmt.Sprintf("the undo step %d of %s ran out of order", i, w.ID)
		default:
			previous = mark.At
		}
	}
	return ""
}
