package workflow

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"parley/broker"
	"parley/sdk/abi"
)

// Call is the host's side of one run of a handler on a job. The job is a workflow from the handler's first Next on; an ordinary handler never
// notices the Call. A native handler can outlive its attempt, so all methods lock. Those that only ask accept a nil Call.
type Call struct {
	mu   sync.Mutex
	over bool

	job     string   // names it in caches
	journal *Journal // nil until a first delivery turns out to be a workflow
	begin   func() *Journal
	clock   func() int64
	mail    []broker.JobMail // is added once the step has ended
	seen    int64            // all signals until then are known, so earlier deadlines have passed
	verify  bool             // only replay
	strict  bool             // see Test
	alone   bool             // the instance is to drop its other functions

	step    int    // the command whose body is to run
	attempt int    // of that step
	given   *entry // its outcome, if it is to end without running

	functions *Functions
	function  *function
	shared    bool // the instance has other functions
	inStep    bool
	fatal     bool
	afterStep int             // the journal's length with the step's outcome; 0 until then
	effects   []broker.Effect // of the step
	finished  bool            // Next has said that nothing is left
	broken    *brokenRule
}

// brokenRule is a fault of the workflow's code that no retry mends.
type brokenRule struct{ reason, text string }

func (b *brokenRule) Error() string { return b.reason + ": " + b.text }

var errOver = errors.New("the attempt is over")

// breakRule makes the call fail whatever the function does with the error.
func (c *Call) breakRule(reason, format string, args ...any) error {
	if c.broken == nil {
		c.broken = &brokenRule{reason, fmt.Sprintf(format, args...)}
	}
	return c.broken
}

func (c *Call) usable() error {
	switch {
	case c.over:
		return errOver
	case c.broken != nil:
		return c.broken
	}
	return nil
}

// Home returns the functions among which the job's was suspended last, or nil.
func (c *Call) Home() *Functions {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.journal == nil {
		return nil
	}
	return c.journal.home
}

// IsWorkflow reports whether the job has turned out to be one.
func (c *Call) IsWorkflow() bool {
	if c == nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.journal != nil
}

// Replaying reports whether the function repeats what it did in an earlier delivery, so that its output is old.
func (c *Call) Replaying() bool {
	if c == nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.over || c.function == nil || c.inStep {
		return false
	}
	return c.function.issued < c.journal.storedCommands || c.function.fed < c.journal.stored && c.journal.entries[c.function.fed].kind.isOutcome()
}

// CheckEffect rejects an effect of a workflow outside its steps. what names the effect, such as "an HTTP call".
func (c *Call) CheckEffect(what string) error {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.over || c.journal == nil || c.inStep {
		return nil
	}
	return c.breakRule(broker.ReasonOutsideStep, "the workflow made %s outside a step, %s; a replay would repeat it, so move it into a step and await it there", what, c.place())
}

// place says where the function is.
func (c *Call) place() string {
	if c.function == nil || c.function.issued == 0 || len(c.journal.commands) == 0 {
		return "before its first step"
	}
	return "after " + c.journal.command(min(c.function.issued, len(c.journal.commands))).String()
}

// Next returns the next instruction for the SDK whose suspended functions are fs. Its Kind is 0 when the handler is to return.
func (c *Call) Next(fs *Functions) (abi.Instruction, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.inStep {
		_ = c.breakRule(broker.ReasonInvalidWorkflow, "the SDK reported no result of %s", c.journal.command(c.step))
	}
	if err := c.usable(); err != nil {
		return abi.Instruction{}, err
	}
	if c.journal == nil {
		c.journal = c.begin()
	}
	if c.function == nil {
		c.functions = fs
		c.function, c.shared = fs.resume(c.job, c.journal, c.alone)
	}
	if handle, found := fs.NextDropped(); found {
		return abi.Instruction{Kind: abi.NextDrop, Function: handle}, nil
	}
	next := c.advance()
	next.Function, next.Time = c.function.handle, c.function.clock
	c.finished = next.Kind == 0
	return next, c.usable()
}

// advance replays the journal, then runs the step, then lets the function go on with the mail and the deadlines that have passed.
func (c *Call) advance() abi.Instruction {
	j := c.journal
	for {
		if next := c.feed(); next.Kind != 0 || c.broken != nil || c.verify {
			return next
		}
		switch {
		case c.step != 0 && c.afterStep == 0 && c.given == nil:
			c.inStep = true
			return abi.Instruction{Kind: abi.NextRun, Command: uint32(c.step), Text: j.key(c.step)}
		case c.step != 0 && c.afterStep == 0:
			c.endStep(*c.given)
		case len(c.mail) > 0:
			j.addMail(c.mail)
			c.mail = nil
		case j.end != 0:
			return abi.Instruction{}
		default:
			if outcome, found := j.dueOutcome(c.seen); found {
				outcome.at = c.clock()
				j.add(outcome)
				continue
			}
			if len(j.steps)+len(j.waits)+len(j.children) == 0 {
				_ = c.breakRule(broker.ReasonInvalidWorkflow, "%s the workflow awaits something that is no step, sleep, signal or child; do that inside a step", c.place())
			}
			return abi.Instruction{}
		}
	}
}

func (c *Call) endStep(outcome entry) {
	outcome.command, outcome.at = c.step, c.clock()
	c.journal.add(outcome)
	c.inStep, c.afterStep = false, len(c.journal.entries)
}

const mismatchRemedy = "; run the code that it began with, or put the change behind changed(), and then retry the job. " +
	"Outside steps, a workflow may depend only on its input and on earlier results"

// feed returns the next entry that the function has not seen as an instruction. The function must by then have made every command before it.
func (c *Call) feed() abi.Instruction {
	j, f := c.journal, c.function
	for f.fed < len(j.entries) && (j.end == 0 || f.fed <= j.end) {
		e := &j.entries[f.fed]
		if f.issued < len(j.commands) && j.commands[f.issued].entry == f.fed {
			_ = c.breakRule(broker.ReasonJournalMismatch, "entry %d of the journal is %s, but the code does not get there%s", f.issued+1, e, mismatchRemedy)
			break
		}
		f.fed++
		next := abi.Instruction{Command: uint32(e.command), Text: e.text, Data: j.result(e)}
		switch e.kind {
		case kindStart:
			next.Kind = abi.NextStart
		case kindResolved:
			next.Kind = abi.NextResolve
		case kindRejected:
			next.Kind = abi.NextReject
		default:
			continue
		}
		f.addType(&next, e)
		f.clock = max(f.clock, e.at)
		return next
	}
	return abi.Instruction{}
}

// Do takes a command of the function, and returns its number. staged has the effects of the attempt so far.
func (c *Call) Do(command abi.Command, staged []broker.Effect) (uint32, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.usable(); err != nil {
		return 0, err
	}
	if c.describesValue(command) {
		return 0, c.usable()
	}
	reportsStep := command.Kind == abi.DoStepResult || command.Kind == abi.DoStepFatal
	e := entry{kind: kind(command.Kind), name: command.Name, text: command.Queue, number: command.Number, data: command.Data}
	switch {
	case c.function == nil || command.Kind < abi.DoStep || command.Kind > abi.DoStepFatal || reportsStep && !c.inStep:
		return 0, broker.ErrInvalid.With("the workflow command %d is unknown or out of place", command.Kind)
	case command.Kind == abi.DoStepFatal:
		c.fatal = true
		return 0, nil
	case reportsStep:
		c.effects = slices.Clone(staged)
		c.endStep(entry{kind: kindResolved, number: int64(c.attempt), data: bytes.Clone(command.Data)})
		return 0, nil
	case c.inStep:
		return 0, c.breakRule(broker.ReasonInvalidWorkflow, "%s was begun inside %s; steps cannot be nested, so move it out, or make it a plain function", &e, c.journal.command(c.step))
	case c.function.issued < len(c.journal.commands):
		return c.match(&e)
	}
	if c.journal.end == 0 && !c.verify { // else the function only has to come as far as its journal
		e.data = bytes.Clone(command.Data)
		if err := c.record(e); err != nil {
			return 0, err
		}
	}
	c.function.issued++
	return uint32(c.function.issued), nil
}

// match compares a command with the journal's by position and name. Inputs, durations and options may change.
func (c *Call) match(e *entry) (uint32, error) {
	n := c.function.issued + 1
	switch recorded := c.journal.command(n); {
	case recorded.kind == e.kind && recorded.name == e.name && recorded.text == e.text:
		if c.strict && !bytes.Equal(recorded.data, e.data) {
			return 0, c.breakRule(broker.ReasonJournalMismatch, "%s had the data %.100s, and in a replay has %.100s; outside steps, a workflow may depend only on its input "+
				"and on what its steps return", e, recorded.data, e.data)
		}
		c.function.issued = n
		return uint32(n), nil
	case e.kind == kindChanged:
		return 0, nil
	default:
		return 0, c.breakRule(broker.ReasonJournalMismatch, "entry %d of the journal is %s, but the code now has %s there%s", n, recorded, e, mismatchRemedy)
	}
}

// maxWaitYears is low enough to catch a Unix time that was given as a duration.
const maxWaitYears = 30

// record adds a new command to the journal.
func (c *Call) record(e entry) error {
	j := c.journal
	e.at = c.clock()
	if e.kind.endsFunction() {
		if step := j.unawaitedStep(); step != nil && e.kind != kindThrow {
			return c.breakRule(broker.ReasonInvalidWorkflow, "the workflow ended without awaiting %s, which would never run; await it", step)
		}
		j.add(e)
		return nil
	}
	if err := broker.CheckID("name of a "+kindNames[e.kind], e.name, broker.MaxIDChars); err != nil {
		return c.breakRule(broker.ReasonInvalidWorkflow, "%s: %v", c.place(), err)
	}
	if len(j.commands) >= broker.MaxJournalEntries || j.bytes+e.size() > broker.MaxJournalBytes {
		return c.breakRule(broker.ReasonJournalLimit, "%s does not fit in the journal, which has %d of %d entries and %d of %d bytes; deploy a version that calls restart "+
			"here, or moves work to children, or returns less data, and then retry the job", &e, len(j.commands), broker.MaxJournalEntries, j.bytes, broker.MaxJournalBytes)
	}
	switch {
	case e.kind == kindAwait && e.number < 0:
		e.number = 0
	case e.kind != kindAwait && e.kind != kindSleep:
	case e.number > maxWaitYears*(365*24*time.Hour).Milliseconds():
		return c.breakRule(broker.ReasonInvalidWorkflow, "%s would last %d ms, and the limit is %d years; give a duration, not a date", &e, e.number, maxWaitYears)
	default:
		e.number = e.at + max(e.number, 0)
	}
	j.add(e)
	return nil
}

// end makes every later use of c fail, so that its fields may be read without the lock.
func (c *Call) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.over = true
}
