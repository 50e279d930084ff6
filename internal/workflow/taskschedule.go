package workflow

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"time"

	"parley/broker"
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
	return m.DeliveryCount > 0 || m.Postponements() > 0 || m.ResubmitCount > 0
}

func (j *Journal) nextPageEndsTurn() bool { return (j.pages+1)%stepsInARow == 0 }

// yields reports whether no further step is to begin under this lock.
func (t *taskRound) yields() bool {
	j := t.journal
	switch {
	case t.reply.Yield || t.isPaused():
		return true
	case len(j.worker.running) > 0 || j.stored == len(j.entries):
		return false
	}
	turnIsOver := t.isPaced() || t.hasOldCounts() || t.age > longestTurn
	return (t.stepEnded && turnIsOver) || j.nextPageEndsTurn()
}

// finish decides whether the worker goes on, and seals the journal.
func (t *taskRound) finish(yields bool) Round {
	t.report.Began = time.UnixMilli(t.journal.entries[t.journal.seed].at)
	round := Round{Task: Task{Time: t.now(), Done: true}, Report: t.report}
	if r := t.reply.Result; t.stepEnded && r.Output > 0 {
		round.Output = "discard"
		if r.Failure == nil {
			round.Output, round.Seal = "commit", &broker.JobAppend{Sequence: r.Output + 1, Step: t.journal.command(r.Call).name, Commits: true}
		}
	}
	var wake int64
	var goesOn bool
	c, requests := t.prepareCommit(t.behind && t.journal.end == 0, func(behind bool, otherWork int64) int64 {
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
	parkedBy, failure := j.parkedBy(), t.reply.Failure
	mayBegin := !behind && !yields && parkedBy == nil && failure == nil && t.head.Cancel != broker.CancelAtOnce
	if mayBegin {
		t.beginSteps()
	}
	if behind {
		otherWork = atOnce
	}
	_, retryAt := j.firstRetry()
	switch {
	case len(j.worker.running) == 0:
	case failure != nil:
		return 0, true
	default:
		if mayBegin && len(j.worker.running) < t.parallel() {
			otherWork = earlier(otherWork, retryAt)
		}
		if j.awaitsMail() {
			otherWork = earlier(otherWork, t.now()+mailInterval)
		}
		return otherWork, true
	}
	for _, n := range j.wantedSteps() {
		if j.retryAt(n) == 0 {
			otherWork = atOnce
		}
	}
	if _, isDue := j.dueOutcome(t.seen, t.idle); isDue && j.end == 0 {
		otherWork = atOnce
	}
	switch {
	case t.head.Cancel == broker.CancelAtOnce:
	case failure != nil && (j.end == 0 || j.nextStep() != 0):
		t.ending = t.settleFailure(failure)
	case parkedBy != nil && !(behind && t.head.Cancel != broker.NotCancelled):
		t.ending = t.park(parkedBy)
	case t.rollback != nil:
		t.ending = t.rollback
		t.ending.Pause = time.Millisecond
		if otherWork != atOnce {
			t.ending.Pause *= time.Duration(max(retryAt-t.now(), 1))
			j.retries = retries{interruptible: true, interruptAt: otherWork}
		} else if t.ending.Verdict == broker.VerdictRollback {
			t.ending.Pause = 0
		}
	case behind && !yields:
		return atOnce, true
	}
	return earlier(otherWork, retryAt), false
}

// awaitsStoppedSteps returns until when a function that has thrown waits to record how its running steps end, or 0.
func (j *Journal) awaitsStoppedSteps() int64 {
	if j.ending() != kindThrow || len(j.worker.running) == 0 {
		return 0
	}
	return j.entries[j.end].at + stopGrace
}

func (t *taskRound) parallel() int {
	if t.isPaced() || t.journal.end != 0 { // an undo waits for the steps that were running
		return 1
	}
	return cmp.Or(t.reply.Parallel, defaultParallel)
}

func (t *taskRound) beginSteps() {
	j := t.journal
	j.worker.deliveryCount = t.message().DeliveryCount
	for _, n := range j.wantedSteps() {
		if len(j.worker.running) >= t.parallel() {
			return
		}
		hasJustFailed := t.rollback != nil && n == t.reply.Result.Call
		if isDue := j.retryAt(n) <= t.now() || n == t.hurried; isDue && !hasJustFailed && !j.worker.runs(n) {
			j.worker.running = append(j.worker.running, n)
		}
	}
}

// park leaves the last failure to the queue's own rules if they have counted all of them.
func (t *taskRound) park(failure *entry) *broker.Settlement {
	isOwn := t.rollback != nil && t.reply.Result.Call == failure.command
	if isOwn && !t.rollback.HasOwnLimit && failure.parkReason() == broker.ReasonMaxDeliveryCount {
		return t.rollback
	}
	s := t.deadLetter(&brokenRule{failure.parkReason(), fmt.Sprintf("%s: %s", t.journal.command(failure.command), failure.data)})
	s.Cause = failure.name
	return &s
}

// settleFailure ends a delivery whose function has failed outside its steps.
func (t *taskRound) settleFailure(f *TaskFailure) *broker.Settlement {
	s := broker.Settlement{Verdict: broker.VerdictPostpone, FailReason: broker.ReasonRemoteUnavailable, FailText: f.Message, Pause: f.delay()}
	switch place := t.call().place(); f.Kind {
	case failedPostponed:
	case failedMismatch:
		s = t.settleMismatch(f)
	case failedDead:
		s = t.deadLetter(&brokenRule{f.Reason, f.Message})
	case failedInvalid:
		s = t.deadLetter(&brokenRule{cmp.Or(f.Reason, broker.ReasonInvalidWorkflow), place + ": " + f.Message})
	default:
		s.Verdict, s.FailReason, s.FailText = broker.VerdictRollback, broker.ReasonHandlerError, "outside a step, "+place+": "+f.Message
	}
	s.Cause = broker.BoundCause(f.Cause)
	return &s
}

// settleMismatch leaves the job to workers with other code, as during a rolling deploy, until the grace period is over.
func (t *taskRound) settleMismatch(f *TaskFailure) broker.Settlement {
	broken := brokenRule{f.Reason, f.Message}
	if f.Reason == "" {
		broken = brokenRule{broker.ReasonJournalMismatch, f.Message + mismatchRemedy}
	}
	state, grace := &t.journal.worker, f.delay()
	if grace < 0 {
		grace = defaultMismatchGrace
	}
	state.mismatchSince = cmp.Or(state.mismatchSince, t.now())
	waited := time.Duration(t.now()-state.mismatchSince) * time.Millisecond
	if waited >= grace {
		return t.deadLetter(&broken)
	}
	pause := min(200*time.Millisecond+rand.N(time.Second+max(waited, 0)/10), grace-waited)
	return broker.Settlement{Verdict: broker.VerdictPostpone, FailReason: broken.reason, FailText: broken.text, Pause: pause}
}

// task describes the journal, as sealed, to the worker that sent the reply.
func (t *taskRound) task(wake int64) Task {
	j, fed := t.journal, 0
	if r := t.reply.Result; r != nil && r.Fed {
		fed = r.Call
	}
	task := j.taskSince(t.reply.Stamp, fed)
	task.Time, task.MayFeed = t.now(), j.mayFeed()
	for _, n := range j.worker.running {
		task.Steps = append(task.Steps, TaskStep{Call: n, Attempt: j.failures[n].tries + 1, Key: j.key(n)})
		task.Stop = j.end != 0 && j.command(n).kind == kindStep
	}
	if wake != 0 {
		task.ReplyAfter = new(max(wake-task.Time, 0))
	}
	return task
}

// mayFeed reports whether nothing can have happened before the end of a step that its worker does not know of.
func (j *Journal) mayFeed() bool { return j.end == 0 && len(j.waits)+len(j.children) == 0 }
