package workflow

import (
	"cmp"
	"errors"
	"fmt"
	"sync"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow/journal"
	"parley/sdk/abi"
)

// Call is the host's side of one run of a handler on a job. The job is a workflow from the handler's first Next on; an ordinary handler never
// notices the Call. A native handler can outlive its attempt, so all methods lock. Those that only ask accept a nil Call.
type Call struct {
	mu   sync.Mutex
	over bool

	job     string       // names it in caches
	journal *liveJournal // nil until a first delivery turns out to be a workflow
	begin   func() *liveJournal
	clock   func() int64
	verify  bool // only replay
	test    *Test
	alone   bool // the instance is to drop its other functions

	inheritsVersion bool // the job is a child without a journal, whose parent decides the version

	sameStarts map[int]bool // unless nil, a replay notes here whether it starts each open child as the journal records

	mail     []model.JobMail // is added once the step has ended
	reread   func(stepEnd int64) (mail []model.JobMail, seen int64, read bool)
	children []journal.Entry // outcomes that are not yet in the journal, oldest first
	seen     int64           // all signals until then are known, so earlier deadlines have passed

	step    int            // the command whose body is to run
	attempt int            // of that step
	given   *journal.Entry // its outcome, if it is to end without running

	functions *Functions
	function  *function
	shared    bool // the instance has other functions
	inStep    bool
	blockedAt int            // the length of the journal when a worker's function last blocked
	hasSQL    bool           // the step has used its transaction
	failure   failureClass   // of the step, if its SDK or its result has shown more than an ordinary error
	options   options        // of the next command
	ended     *endedStep     // nil until the step has its outcome
	effects   []model.Effect // of the step
	finished  bool           // Next has said that nothing is left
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

// ask calls question with c locked. For a nil Call, the answer is the zero value.
func ask[T any](c *Call, question func() T) (answer T) {
	if c == nil {
		return answer
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return question()
}

// Home returns the functions among which the job's was suspended last, or nil.
func (c *Call) Home() *Functions {
	return ask(c, func() *Functions {
		if c.journal == nil {
			return nil
		}
		return c.journal.home
	})
}

// IsWorkflow reports whether the job has turned out to be one.
func (c *Call) IsWorkflow() bool { return ask(c, func() bool { return c.journal != nil }) }

// IsPinned reports whether the job must run the version that it is given, so that no other can take over.
func (c *Call) IsPinned() bool { return c.IsWorkflow() || c != nil && c.inheritsVersion }

// Replaying reports whether the function repeats what it did in an earlier delivery, so that its output is old.
func (c *Call) Replaying() bool {
	return ask(c, func() bool {
		if c.over || c.function == nil || c.inStep {
			return false
		}
		return c.function.issued < c.journal.StoredCommands || c.function.fed < c.journal.Stored && c.journal.Entries[c.function.fed].Kind.IsOutcome()
	})
}

// StepName returns the name of the step that the call runs, or "".
func (c *Call) StepName() string {
	return ask(c, func() string {
		if c.over || c.step == 0 {
			return ""
		}
		return c.journal.Command(c.step).Label()
	})
}

// IsLastAttempt reports whether a failure could use up the step's own attempts. One without a limit gets the default if it has lost a race.
// A replay that checks a version is not retried either.
func (c *Call) IsLastAttempt() bool {
	return ask(c, func() bool {
		runsStep := c.step != 0 && c.given == nil
		return c.verify || runsStep && c.attempt >= cmp.Or(c.journal.Command(c.step).AttemptLimit(), broker.DefaultMaxDelivery)
	})
}

// HasFailedFatally reports whether the step has asked for no retry.
func (c *Call) HasFailedFatally() bool {
	return ask(c, func() bool { return c.inStep && c.failure == fatalError })
}

// Names for CheckEffect of some effects.
const (
	SQL       = "an SQL statement"
	HTTPCall  = "an HTTP call"
	Peek      = "a peek"
	StateRead = "a read of state"
	Output    = "output"
)

// CheckEffect rejects an effect of a workflow outside its steps. what names the effect, such as "a send".
func (c *Call) CheckEffect(what string) error {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.over || c.journal == nil {
		return nil
	}
	if c.inStep {
		c.hasSQL = c.hasSQL || what == SQL
		return nil
	}
	return c.breakRule(model.ReasonOutsideStep, "the workflow made %s outside a step, %s; a replay would repeat it, so move it into a step and await it there", what, c.place())
}

// place says where the function is.
func (c *Call) place() string {
	if c.function == nil || c.function.issued == 0 || len(c.journal.Commands) == 0 {
		return "before its first step"
	}
	return "after " + c.journal.Command(min(c.function.issued, len(c.journal.Commands))).String()
}

// Next returns the next instruction for the SDK whose suspended functions are fs. Its Kind is 0 when the handler is to return.
func (c *Call) Next(fs *Functions) (abi.Instruction, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.inStep {
		_ = c.breakRule(model.ReasonInvalidWorkflow, "the SDK reported no result of %s", c.journal.Command(c.step))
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

func mismatchRemedy(j *liveJournal) string {
	if j.HasOnlyKeptCalls() {
		return "; this rerun kept that entry, and its input or the current code leads elsewhere. Cancel the job with force, and rerun it from that step"
	}
	return "; run the code that it began with, or put the change behind changed(), and then retry the job. " +
		"Outside steps, a workflow may depend only on its input and on earlier results"
}

// feed returns the next entry that the function has not seen as an instruction. The function must by then have made every command before it.
func (c *Call) feed() abi.Instruction {
	j, f := c.journal, c.function
	for f.fed < len(j.Entries) && (j.End == 0 || f.fed <= j.End) {
		e := &j.Entries[f.fed]
		if f.issued < len(j.Commands) && j.Commands[f.issued].Entry == f.fed {
			_ = c.breakRule(model.ReasonJournalMismatch, "entry %d of the journal is %s, but the code does not get there%s", f.issued+1, e, mismatchRemedy(j))
			break
		}
		f.fed++
		next := abi.Instruction{Command: uint32(e.Command), Text: e.Text, Data: j.Result(e)}
		switch e.Kind {
		case journal.KindStart:
			next.Kind = abi.NextStart
		case journal.KindResolved:
			next.Kind = abi.NextResolve
		case journal.KindRejected:
			next.Kind = abi.NextReject
		default:
			continue
		}
		f.addType(&next, e)
		f.clock = max(f.clock, e.At)
		delete(f.stepOptions, e.Command)
		return next
	}
	return abi.Instruction{}
}

// end makes every later use of c fail, so that its fields may be read without the lock.
func (c *Call) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.over = true
}
