package workflow

import (
	"strconv"
	"time"

	"parley/internal/model"
	"parley/internal/workflow/journal"
	"parley/sdk/abi"
)

// endedStep is the outcome of a call's step. The function cannot run beside a step, so it first catches up on what happened meanwhile.
type endedStep struct {
	outcome  journal.Entry
	recorded bool

	clock    int64 // how far the function has caught up
	caughtUp int   // outcomes that went first
	safe     int   // entries that commit with the step even if the function fails: those up to the first that it was fed afterwards
}

// maxCatchUp is the number of outcomes after which the clock jumps to the step's end, so that a loop of short sleeps does not fill the journal.
const maxCatchUp = 100

func (c *Call) catchingUp() bool { return c.ended != nil && !c.ended.recorded }

// now is the time of the next entry.
func (c *Call) now() int64 {
	if c.catchingUp() && c.ended.caughtUp < maxCatchUp {
		return c.ended.clock
	}
	return c.clock()
}

// advance replays the journal, then runs the step, and then gives the function all new outcomes in the order in which they happened.
func (c *Call) advance() abi.Instruction {
	j := c.journal
	for {
		if next := c.feed(); next.Kind != 0 || c.broken != nil || c.verify {
			return next
		}
		stepIsDue := c.step != 0 && c.ended == nil
		switch {
		case stepIsDue && c.given != nil:
			c.endStep(*c.given)
		case stepIsDue:
			c.inStep = true
			return abi.Instruction{Kind: abi.NextRun, Command: uint32(c.step), Text: j.Key(c.step)}
		case c.addOutcome():
			if c.ended != nil && c.ended.safe == 0 {
				c.ended.safe = len(j.Entries)
			}
		case c.ended != nil && c.readMail(): // the function may await what came during the step
		default:
			c.checkBlocked()
			return abi.Instruction{}
		}
	}
}

// checkBlocked breaks a rule if nothing can ever continue the function.
func (c *Call) checkBlocked() {
	j := c.journal
	if j.End == 0 && len(j.Steps)+len(j.Waits)+len(j.Children) == 0 {
		_ = c.breakRule(model.ReasonInvalidWorkflow, "%s the workflow awaits something that is no step, sleep, signal or child; do that inside a step. "+
			"If it is a limiter, lock or promise at module level, such as p-limit, other jobs share it; create it inside the workflow's function", c.place())
	}
}

func (c *Call) endStep(outcome journal.Entry) {
	outcome.Command, outcome.At = c.step, c.clock()
	c.inStep, c.ended = false, &endedStep{outcome: outcome, clock: c.function.clock}
	if !c.readMail() {
		c.children = c.journal.AddSignals(c.mail)
	}
}

// readMail adds the mail that came during the step, and reports whether it had to be read.
func (c *Call) readMail() bool {
	mail, seen, read := c.reread(c.ended.outcome.At)
	if read {
		c.children, c.seen = c.journal.AddSignals(mail), seen
	}
	return read
}

// addOutcome records the next outcome, and reports whether there was one.
func (c *Call) addOutcome() bool {
	j := c.journal
	var next journal.Entry
	var found bool
	if j.End == 0 {
		if c.closeLostWait() {
			return true
		}
		next, found = j.DueOutcome(c.seen, c.function.idle)
	}
	isChild := len(c.children) > 0 && (!found || c.children[0].At <= next.At)
	if isChild {
		next, found = c.children[0], true
	}
	if step := c.ended; c.catchingUp() {
		if !found || next.At >= step.outcome.At {
			step.recorded = true
			j.heedEndOfDialog(&step.outcome)
			j.Add(step.outcome)
			return true
		}
		step.clock, step.caughtUp = max(step.clock, next.At), step.caughtUp+1
	}
	switch {
	case isChild:
		j.EndChildren(c.children[:1])
		c.children = c.children[1:]
	case found:
		next.At = c.now()
		j.Add(next)
	}
	return found
}

// closeLostWait ends a wait that lost a race before it can take a signal, and reports whether there was one.
func (c *Call) closeLostWait() bool {
	f := c.function
	if len(f.lost) == 0 {
		return false
	}
	n := f.lost[0]
	f.lost = f.lost[1:]
	deadline := strconv.AppendInt(nil, c.journal.Command(n).Deadline(), 10)
	c.journal.Add(journal.Entry{Kind: journal.KindRejected, Command: n, At: c.now(), Text: abi.RejectLost, Data: deadline})
	return true
}

// Slept moves the clock of a plugin test, which otherwise stands still during a step.
func (c *Call) Slept(d time.Duration) {
	if c != nil && c.test != nil && c.test.Slept != nil {
		c.test.Slept(d)
	}
}
