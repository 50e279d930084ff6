package workflow

import (
	"bytes"
	"encoding/json"
	"slices"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow/journal"
	"parley/sdk/abi"
)

// Do takes a command of the function, and returns its number. staged has the effects of the attempt so far.
func (c *Call) Do(command abi.Command, staged []model.Effect) (uint32, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.usable(); err != nil {
		return 0, err
	}
	switch k := command.Kind; {
	case c.function == nil:
	case k == abi.DoTypedOutcomes:
		c.function.typed = true
		return 0, nil
	case k == abi.DoCause:
		if c.journal.End == 0 && !c.verify {
			c.journal.thrown = model.BoundCause(string(command.Data))
		}
		return 0, nil
	case k == abi.DoInvalidValue:
		return 0, c.rejectValue(command.Data, staged)
	case k >= abi.DoStep && k <= abi.DoRestart:
		return c.issue(journal.Entry{Kind: journal.Kind(k), Name: command.Name, Text: command.Queue, Number: command.Number, Data: command.Data})
	case k == abi.DoStepResult && c.inStep:
		c.effects = slices.Clone(staged)
		c.endStep(journal.Entry{Kind: journal.KindResolved, Number: int64(c.attempt), Data: bytes.Clone(command.Data)})
		return 0, nil
	case k == abi.DoStepFatal && c.inStep:
		c.failure = fatalError
		return 0, nil
	case k == abi.DoDialog:
		return 0, nil
	case k == abi.DoOptions:
		var err error
		if c.options, err = parseOptions(command.Data); err != nil {
			return 0, c.breakRule(model.ReasonInvalidWorkflow, "%s a call has invalid options: %v", c.place(), err)
		}
		return 0, nil
	case k == abi.DoLose && command.Name == "idle":
		if sleep := max(command.Number, -command.Number); sleep > 0 && sleep <= model.MaxJournalEntries {
			journal.PutLazily(&c.function.idle, int(sleep), command.Number > 0)
		}
		return 0, nil
	case k == abi.DoLose:
		c.markLost(int(max(command.Number, -command.Number)), command.Number > 0)
		return 0, nil
	case k == abi.DoInvalid:
		if isHistory := command.Number != 0 && command.Number != int64(c.step); isHistory {
			return 0, nil
		}
		return 0, c.breakRule(model.ReasonInvalidWorkflow, "%s: %s", c.place(), command.Data)
	}
	return 0, broker.ErrInvalid.With("the workflow command %d is unknown or out of place", command.Kind)
}

// markLost only notes the wait, because in a replay the function may await it again before the journal ends.
func (c *Call) markLost(wait int, lost bool) {
	f := c.function
	if _, isStep := slices.BinarySearch(c.journal.Steps, wait); isStep {
		journal.PutLazily(&f.lostSteps, wait, lost)
	}
	f.lost = slices.DeleteFunc(f.lost, func(n int) bool { return n == wait })
	if _, isOpen := slices.BinarySearch(c.journal.Waits, wait); isOpen && lost && !c.journal.Command(wait).IsFlush() {
		i, _ := slices.BinarySearch(f.lost, wait)
		f.lost = slices.Insert(f.lost, i, wait)
	}
}

// issue matches or records a command that has an entry.
func (c *Call) issue(e journal.Entry) (uint32, error) {
	f, o := c.function, c.options
	if c.options = (options{}); c.inStep {
		return 0, c.breakRule(model.ReasonInvalidWorkflow, "%s was begun inside %s; steps cannot be nested, so move it out, or make it a plain function", &e, c.journal.Command(c.step))
	}
	if err := o.check(e.Kind); err != nil {
		return 0, c.breakRule(model.ReasonInvalidWorkflow, "%s: %v", &e, err)
	}
	if o.stepOptions != (stepOptions{}) && f.issued < model.MaxJournalEntries {
		journal.PutLazily(&f.stepOptions, f.issued+1, o.stepOptions)
	}
	if f.issued < len(c.journal.Commands) {
		return c.match(&e, &o)
	}
	if c.journal.End == 0 && !c.verify { // else the function only has to come as far as its journal
		e.Data = bytes.Clone(e.Data)
		if err := c.record(e, &o); err != nil {
			return 0, err
		}
	}
	f.issued++
	return uint32(f.issued), nil
}

// match compares a command with the journal's by position and name, and by its queue, service and contract. Inputs, durations and other options may change.
func (c *Call) match(e *journal.Entry, o *options) (uint32, error) {
	n := c.function.issued + 1
	switch recorded := c.journal.Command(n); {
	case recorded.IssuedKind() == e.Kind && recorded.Name == e.Name && recorded.Queue() == e.Queue():
		if c.test != nil && recorded.Kind == e.Kind && !bytes.Equal(recorded.Data, e.Data) {
			return 0, c.breakRule(model.ReasonJournalMismatch, "%s had the data %.100s, and in a replay has %.100s; outside steps, a workflow may depend only on its input "+
				"and on what its steps return", e, recorded.Data, e.Data)
		}
		if e.IsDialog() && !bytes.Equal(recorded.Data, e.Data) {
			if err := c.checkSameDialog(e); err != nil {
				return 0, err
			}
		}
		if c.sameStarts != nil && e.Kind == journal.KindChild && c.journal.IsOpen(n) {
			c.sameStarts[n] = isSameStart(c.journal.Journal, n, o.Type, e.Data)
		}
		c.function.issued = n
		return uint32(n), nil
	case e.Kind == journal.KindChanged:
		return 0, nil
	default:
		return 0, c.breakRule(model.ReasonJournalMismatch, "entry %d of the journal is %s, but the code now has %s there%s", n, recorded, e, mismatchRemedy(c.journal))
	}
}

// maxWaitYears is low enough to catch a Unix time that was given as a duration.
const (
	maxWaitYears = 30
	maxWait      = maxWaitYears * 365 * 24 * 3600_000 // in milliseconds
)

// record adds a new command to the journal.
func (c *Call) record(e journal.Entry, o *options) error {
	j := c.journal
	e.At = c.now()
	if e.Kind.EndsFunction() {
		if step := j.UnawaitedStep(c.blockedAt); step != nil && e.Kind != journal.KindThrow {
			return c.breakRule(model.ReasonInvalidWorkflow, "the workflow ended without awaiting %s, which would never run; await it", step)
		}
		j.Add(j.checkedEnding(e))
		return nil
	}
	if err := model.CheckID("name of a "+e.ShownKind(), e.Label(), model.MaxIDChars); err != nil {
		return c.breakRule(model.ReasonInvalidWorkflow, "%s: %v", c.place(), err)
	}
	if e.IsDialog() {
		if err := c.checkDialogOrder(&e); err != nil {
			return err
		}
	}
	if len(j.Commands) >= model.MaxJournalEntries || j.Bytes+e.Size() > model.MaxJournalBytes {
		return c.breakRule(model.ReasonJournalLimit, "%s does not fit in the journal, which has %d of %d entries and %d of %d bytes; deploy a version that calls restart "+
			"here, or moves work to children, or returns less data, and then retry the job", &e, len(j.Commands), model.MaxJournalEntries, j.Bytes, model.MaxJournalBytes)
	}
	switch {
	case !e.Kind.IsWait():
	case o.Until != nil && *o.Until > e.At+maxWait:
		return c.breakRule(model.ReasonInvalidWorkflow, "%s would end in more than %d years, at Unix millisecond %d", &e, maxWaitYears, *o.Until)
	case o.Until != nil:
		e.Number = *o.Until
	case e.Kind == journal.KindAwait && e.Number < 0:
		e.Number = 0
	case e.Number > maxWait:
		return c.breakRule(model.ReasonInvalidWorkflow, "%s would last %d ms, and the limit is %d years; give a duration, not a date, or use sleepUntil", &e, e.Number, maxWaitYears)
	default:
		e.Number = e.At + max(e.Number, 0)
	}
	if j.Add(e); o.isSet() { // stored journals have the options as a signal
		data, _ := json.Marshal(o.childOptions) // strings and numbers
		j.Add(journal.Entry{Kind: journal.KindSignal, At: e.At, Data: data})
	}
	return nil
}
