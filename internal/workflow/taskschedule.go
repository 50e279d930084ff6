package workflow

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow/journal"
)

const (
	defaultParallel = 10
	maxParallel     = 100

	// A worker gives up the lock between steps after this long, so that an urgent job can pass, and at the page that sends a job to its queue's tail.
	longestTurn = time.Second
	stepsInARow = 64 // as in job/workflow.lua

	mailInterval = 250    // ms between two looks at the mail while steps run
	stopGrace    = 10_000 // ms; a step that hangs must not keep its job from failing

	defaultMismatchGrace = 15 * time.Minute
)

// pausedProperty is added by locked.lua while the queue delivers nothing.
const pausedProperty = "parley.paused"

// isPaced reports whether each step needs a delivery, for the queue's rate limit.
func (t *taskRound) isPaced() bool {
	return t.Settings.RateLimit.Rate.Count > 0 || t.Settings.Fairness.Rate.Count > 0
}

func (t *taskRound) isPaused() bool { return t.message().Properties[pausedProperty] != "" }

// hasOldCounts reports whether the message has failures or retries that the next step must not inherit.
func (t *taskRound) hasOldCounts() bool {
	m := t.message()
	return m.DeliveryCount > 0 || model.Postponements(m) > 0 || m.ResubmitCount > 0
}

func (j *liveJournal) nextPageEndsTurn() bool { return (j.Pages+1)%stepsInARow == 0 }

// yields reports whether no further step is to begin under this lock.
func (t *taskRound) yields() bool {
	j := t.journal
	switch {
	case t.reply.Yield || t.isPaused():
		return true
	case len(j.Worker.Running) > 0 || j.Stored == len(j.Entries):
		return false
	}
	turnIsOver := t.isPaced() || t.hasOldCounts() || t.age > longestTurn
	return (t.stepEnded && turnIsOver) || j.nextPageEndsTurn()
}

// finish decides whether the worker goes on, and seals the journal.
func (t *taskRound) finish(yields bool) Round {
	t.report.Began = time.UnixMilli(t.journal.Entries[t.journal.Seed].At)
	round := Round{Task: Task{Time: t.now(), Done: true}, Report: t.report}
	if r := t.reply.Result; t.stepEnded && r.Output > 0 {
		round.Output = "discard"
		if r.Failure == nil {
			round.Output, round.Seal = "commit", &broker.JobAppend{Sequence: r.Output + 1, Step: t.journal.Command(r.Call).Name, Commits: true}
		}
	}
	var wake int64
	var goesOn bool
	c, requests := t.prepareCommit(t.behind && t.journal.End == 0, func(behind bool, otherWork int64) int64 {
		wake, goesOn = t.schedule(behind, yields, otherWork)
		return wake
	})
	commit := t.commitOf(t.effects, c, requests)
	defer t.keep()
	if c.Outcome != "" || t.report.Restarts {
		round.Settlement = &commit
		return round
	}
	round.Task = t.task(wake)
	if round.Task.Done = !goesOn; !goesOn && t.ending == nil {
		round.Settlement = &commit
		return round
	}
	isUnchanged := c.Position == t.head.Position && c.Digest == t.head.Digest && t.head.Cancel == broker.NotCancelled
	if !isUnchanged || len(c.Read)+len(requests) > 0 {
		round.Checkpoint = commit.Effects
	}
	if round.Settlement = t.ending; t.ending != nil {
		t.ending.Unit = t.Unit
	}
	round.nextHead = t.predictHead(c)
	return round
}

// schedule begins steps, or chooses how the delivery ends. It returns when the workflow has work that is not running.
func (t *taskRound) schedule(behind, yields bool, otherWork int64) (wake int64, goesOn bool) {
	j := t.journal
	parkedBy, failure := j.ParkedBy(), t.reply.Failure
	mayBegin := !behind && !yields && parkedBy == nil && failure == nil && t.head.Cancel != broker.CancelAtOnce
	if mayBegin {
		t.beginSteps()
	}
	if behind {
		otherWork = journal.AtOnce
	}
	_, retryAt := j.FirstRetry()
	switch {
	case len(j.Worker.Running) == 0:
	case failure != nil:
		return 0, true
	default:
		if mayBegin && len(j.Worker.Running) < t.parallel() {
			otherWork = journal.Earlier(otherWork, retryAt)
		}
		if j.AwaitsMail() {
			otherWork = journal.Earlier(otherWork, t.now()+mailInterval)
		}
		return otherWork, true
	}
	for _, n := range j.WantedSteps() {
		if j.RetryAt(n) == 0 {
			otherWork = journal.AtOnce
		}
	}
	if _, isDue := j.DueOutcome(t.seen, t.idle); isDue && j.End == 0 {
		otherWork = journal.AtOnce
	}
	switch {
	case t.head.Cancel == broker.CancelAtOnce:
	case failure != nil && (j.End == 0 || j.NextStep() != 0):
		t.ending = t.settleFailure(failure)
	case parkedBy != nil && !(behind && t.head.Cancel != broker.NotCancelled):
		t.ending = t.park(parkedBy)
	case t.rollback != nil:
		t.ending = t.rollback
		t.ending.Pause = time.Millisecond
		if otherWork != journal.AtOnce {
			t.ending.Pause *= time.Duration(max(retryAt-t.now(), 1))
			j.Retries = journal.Retries{Interruptible: true, InterruptAt: otherWork}
		} else if t.ending.Verdict == model.VerdictRollback {
			t.ending.Pause = 0
		}
	case behind && !yields:
		return journal.AtOnce, true
	}
	return journal.Earlier(otherWork, retryAt), false
}

// awaitsStoppedSteps returns until when a function that has thrown waits to record how its running steps end, or 0.
func (j *liveJournal) awaitsStoppedSteps() int64 {
	if j.Ending() != journal.KindThrow || len(j.Worker.Running) == 0 {
		return 0
	}
	return j.Entries[j.End].At + stopGrace
}

func (t *taskRound) parallel() int {
	if t.isPaced() || t.journal.KillsItsWorker() || t.journal.End != 0 { // an undo waits for the steps that were running
		return 1
	}
	return cmp.Or(t.reply.Parallel, defaultParallel)
}

func (t *taskRound) beginSteps() {
	j := t.journal
	j.Worker.DeliveryCount = t.message().DeliveryCount
	for _, n := range j.WantedSteps() {
		if len(j.Worker.Running) >= t.parallel() {
			return
		}
		hasJustFailed := t.rollback != nil && n == t.reply.Result.Call
		if isDue := j.RetryAt(n) <= t.now() || n == t.hurried; isDue && !hasJustFailed && !j.Worker.Runs(n) {
			j.Worker.Running = append(j.Worker.Running, n)
		}
	}
}

// park leaves the last failure to the queue's own rules if they have counted all of them.
func (t *taskRound) park(failure *journal.Entry) *model.Settlement {
	isOwn := t.rollback != nil && t.reply.Result.Call == failure.Command
	if isOwn && !t.rollback.HasOwnLimit && failure.ParkReason() == model.ReasonMaxDeliveryCount {
		return t.rollback
	}
	s := t.deadLetter(&brokenRule{failure.ParkReason(), fmt.Sprintf("%s: %s", t.journal.Command(failure.Command), failure.Data)})
	cause, properties := splitCause(failure.Name)
	s.Cause = cause
	t.setProperties(&s, properties)
	return &s
}

// settleFailure ends a delivery whose function has failed outside its steps.
func (t *taskRound) settleFailure(f *TaskFailure) *model.Settlement {
	s := model.Settlement{Verdict: model.VerdictPostpone, FailReason: model.ReasonRemoteUnavailable, FailText: f.Message, Pause: t.delay(f)}
	switch place := t.call().place(); f.Kind {
	case failedPostponed:
		s.IsSnooze = s.Pause > 0
	case failedMismatch:
		s = t.settleMismatch(f)
	case failedDead:
		t.checkProperties(f)
		s = t.deadLetter(&brokenRule{f.Reason, f.Message})
		t.setProperties(&s, f.Properties)
	case failedInvalid:
		s = t.deadLetter(&brokenRule{cmp.Or(f.Reason, model.ReasonInvalidWorkflow), place + ": " + f.Message})
	default:
		s.Verdict, s.FailReason, s.FailText = model.VerdictRollback, model.ReasonHandlerError, "outside a step, "+place+": "+f.Message
	}
	s.Cause, s.Stack = model.BoundCause(f.Cause), StackIn(f.Cause)
	return &s
}

// settleMismatch leaves the job to workers with other code, as during a rolling deploy, until the grace period is over.
func (t *taskRound) settleMismatch(f *TaskFailure) model.Settlement {
	broken := brokenRule{f.Reason, f.Message}
	if f.Reason == "" {
		broken = brokenRule{model.ReasonJournalMismatch, f.Message + mismatchRemedy(t.journal)}
	}
	state, grace := &t.journal.Worker, t.delay(f)
	if grace < 0 {
		grace = defaultMismatchGrace
	}
	state.MismatchSince = cmp.Or(state.MismatchSince, t.now())
	waited := time.Duration(t.now()-state.MismatchSince) * time.Millisecond
	if waited >= grace {
		return t.deadLetter(&broken)
	}
	pause := min(200*time.Millisecond+rand.N(time.Second+max(waited, 0)/10), grace-waited)
	return model.Settlement{Verdict: model.VerdictPostpone, FailReason: broken.reason, FailText: broken.text, Pause: pause}
}

// task describes the journal, as sealed, to the worker that sent the reply.
func (t *taskRound) task(wake int64) Task {
	j, fed := t.journal, 0
	if r := t.reply.Result; r != nil && r.Fed {
		fed = r.Call
	}
	task := j.taskSince(t.reply.Stamp, fed)
	task.Time, task.MayFeed = t.now(), j.mayFeed()
	for _, n := range j.Worker.Running {
		task.Steps = append(task.Steps, TaskStep{Call: n, Attempt: j.Failures[n].Tries + 1, Key: j.Key(n)})
		task.Stop = j.End != 0 && j.Command(n).Kind == journal.KindStep
	}
	if wake != 0 {
		task.ReplyAfter = new(max(wake-task.Time, 0))
	}
	return task
}

// mayFeed reports whether nothing can have happened before the end of a step that its worker does not know of.
func (j *liveJournal) mayFeed() bool { return j.End == 0 && len(j.Waits)+len(j.Children) == 0 }
