package main

import (
	"slices"
	"time"

	"parley/test/swarm/internal/program"
)

// noteStarted records that a program has run, with the signals that its id names; see program.Start.After.
func (c *checker) noteStarted(id string) {
	drawn, heard := program.SplitID(id)
	c.startedAfter[drawn] = append(c.startedAfter[drawn], heard)
}

// heardAtStarts returns what a workflow had heard each time that it made a start. The evidence is the known values, and any attempt at the
// started program or at its descendants. More than one value needs a loss that took back the workflow's commit.
func (c *checker) heardAtStarts(t task, start *program.Start, known ...string) []string {
	heard := slices.Clone(known)
	if len(t.signals) > 0 { // a descendant gets none, and passes on those in its own id
		walkProgram(start.Queue, start.Program, false, func(_ string, started *program.Program, _ bool) {
			heard = append(heard, c.startedAfter[started.ID]...)
		})
	}
	if len(heard) == 0 {
		return []string{""}
	}
	slices.Sort(heard)
	heard = slices.Compact(heard)
	lacksReceipts := !t.queue.database || c.deletion(t) != nil
	mayHaveRunAgain := lacksReceipts && c.lostBetween(t.since, time.Time{})
	if len(heard) > 1 && !c.excused(otherSignals.onlyIf(mayHaveRunAgain), start.Program.ID) {
		c.fail(1, "%s started %s after each of the signals %q, although none of its commits was lost", t.ID, start.Program.ID, heard)
	}
	return heard
}

// checkStarts checks the programs that an action starts. committed is its attempt that committed, or nil.
func (c *checker) checkStarts(t task, a *program.Action, committed *program.Mark) {
	var known []string
	if committed != nil {
		known = append(known, committed.Heard)
	}
	for _, start := range a.Starts {
		for _, heard := range c.heardAtStarts(t, &start, known...) {
			if slices.Contains(known, heard) {
				c.checkStart(t, start.After(heard), committed)
			} else {
				c.checkStart(t, start.After(heard), nil)
			}
		}
	}
}

// checkStart checks one started program. sender is nil unless the commit that sent it has lasted.
func (c *checker) checkStart(t task, start program.Start, sender *program.Mark) {
	next := task{Program: start.Program, queue: c.entity(start.Queue), jobID: start.Program.ID, since: t.since, mayStartAgain: t.mayStartAgain}
	next.mayComeFromOtherBatch = t.mayComeFromOtherBatch || t.queue.joinsPlain() && !t.queue.database && c.lostBetween(t.since, time.Time{})
	mayOutlastSender := !t.queue.database && next.queue.database && c.lostBetween(t.since, time.Time{})
	if sender != nil {
		if next.started = surely; !start.Repeatable {
			next.from = sender.Attempt
		}
		if !mayOutlastSender {
			next.since = c.firstTimeAt(t, time.UnixMicro(sender.At))
		}
	}
	if c.deletion(t) != nil {
		next.started, next.doubt = maybe, deletedQueue.onlyIf(sender != nil)
	}
	if next.started == never && mayOutlastSender {
		next.started = maybe
		c.excused(lostSender.onlyIf(len(c.attemptsOf(next)) > 0), next.ID)
	}
	c.checkTask(next)
}

// firstTimeAt returns a time before which the task had not come as far as it had at its commit of that time. A lost run may have come there earlier.
func (c *checker) firstTimeAt(t task, committed time.Time) time.Time {
	if !t.queue.database && c.lostBetween(t.since, committed) {
		return t.since
	}
	return committed
}
