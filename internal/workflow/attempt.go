package workflow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"parley/broker"
	"parley/sdk/abi"
)

// atOnce is a time of waking that has always passed.
const atOnce = 1

// run calls the handler, with the body of the call's step if it has one. Only a step that an earlier commit has recorded ever runs. So each of its
// attempts sees the same state, and a cancel finds its undo step.
func (d *delivery) run(ctx context.Context, call *Call) (broker.Settlement, error) {
	call.job, call.journal, call.test = d.job, d.journal, d.engine.Test
	call.clock, call.seen = d.now, d.seen
	call.alone = d.began.UnixMilli() < d.engine.crowdedUntil.Load()
	if d.journal == nil {
		call.begin = func() *Journal { return d.begin(ctx) }
	}
	if call.step != 0 {
		call.attempt = d.Unit.Messages[0].DeliveryCount + 1
		call.mail = d.mail
		call.reread = func(stepEnd int64) ([]broker.JobMail, int64, bool) {
			read := d.rereadMail(ctx, stepEnd)
			return d.mail, d.seen, read
		}
	}
	s, digest := d.Code.Run(ctx, d.digest, call)
	call.end()
	if d.journal, d.digest = call.journal, digest; d.journal == nil {
		return s, nil
	}
	if d.report == nil {
		d.report = &Report{Began: d.began}
	}
	if call.given == nil && (call.inStep || call.ended != nil) {
		ran := d.journal.command(call.step)
		d.report.Kind, d.report.Step = kindNames[ran.kind], ran.name
	}
	if len(call.effects) > 0 {
		d.stepKey = d.journal.key(call.step)
	}
	if s.Verdict == broker.VerdictCommit && !call.finished && call.broken == nil {
		call.broken = errNoWorkflow
	}
	settled, err := d.settle(ctx, call, s)
	if call.function != nil {
		if j := call.journal; settled.Verdict == broker.VerdictCommit && call.finished && call.broken == nil && j == d.journal && j.stored == len(j.entries) {
			call.functions.suspend(d.job, call.function, j.weight())
			j.home = call.functions
		} else {
			call.functions.drop(call.function)
		}
	}
	return settled, err
}

func (d *delivery) begin(ctx context.Context) *Journal {
	m := &d.Unit.Messages[0]
	j := newJournal(m.MessageID)
	j.add(entry{
		kind: kindStart, at: d.now(), name: withMessageType(m.Type, d.engine.startMarks(ctx)),
		text: broker.IdempotencyKey(d.Namespace, m.UID(d.Queue), "workflow"), data: m.Body, number: inputType(m),
	})
	return j
}

// givenOutcome returns that of a step that is mocked or is not to be tried again, or nil. A failing step always rolls back, so its SQL and sends vanish,
// and only the next delivery can record the failure.
func (d *delivery) givenOutcome(step *entry) *entry {
	if test := d.engine.Test; test != nil && test.Mock != nil {
		switch result, failure, found := test.Mock(step.name); {
		case failure != "":
			return &entry{kind: kindRejected, text: abi.RejectStep, data: []byte(failure), name: broker.BoundCause(result)}
		case found:
			return &entry{kind: kindResolved, data: []byte(result)}
		}
	}
	failures := d.Unit.Messages[0].DeliveryCount
	last := failedAttempt{step: step, class: classOfReason(d.lastReason), count: failures}
	if failures == 0 || !last.consequence().throws {
		return nil
	}
	outcome := d.lastFailure(step)
	outcome.number = int64(failures)
	return &outcome
}

// settle decides what becomes of a call whose handler ended with s.
func (d *delivery) settle(ctx context.Context, call *Call, s broker.Settlement) (broker.Settlement, error) {
	j := d.journal
	if call.ended != nil && call.ended.outcome.kind == kindResolved && j.command(call.step).kind == kindStep {
		if err := d.checkResult(ctx, call.ended.outcome.data); err != nil {
			return d.rejectResult(call, err), unanswered(err)
		}
	}
	var err error
	if call.broken == nil && s.Verdict == broker.VerdictCommit {
		if err = d.checkCommands(ctx); err == nil {
			settled, err := d.commit(ctx, call.effects)
			settled.Trial = s.Trial && settled.Verdict == broker.VerdictCommit
			return settled, err
		}
		trial := s.Trial
		s = d.rollback(err)
		if s.Trial = trial; isPermanent(err) {
			call.broken = &brokenRule{broker.ReasonInvalidWorkflow, err.Error()}
		}
	}
	switch {
	case call.ended != nil:
		call.finished = false
		return d.commitStepOnly(ctx, call)
	case call.broken != nil && s.Trial: // a canary makes no dead letters
		s = d.rollback(call.broken)
		s.Trial, s.Pause = true, 0
	case call.broken != nil:
		s = d.deadLetter(call.broken)
	case s.FailReason == broker.ReasonMemoryLimit && call.shared: // the other functions may have taken the memory
		d.engine.crowdedUntil.Store(d.began.Add(crowdedFor).UnixMilli())
		s = broker.Settlement{Unit: d.Unit, Verdict: broker.VerdictRelease}
	case call.inStep:
		s = d.settleFailedStep(call, s)
	case s.Verdict == broker.VerdictRollback:
		s.FailText = "outside a step, " + call.place() + ": " + s.FailText
	}
	d.keep()
	return s, unanswered(err)
}

// isPermanent reports whether the broker has rejected the data itself, and not a queue that may be about to be defined.
func isPermanent(err error) bool {
	return !broker.Unanswered(err) && !errors.Is(err, broker.ErrUnknownEntity) && errors.As(err, new(*broker.Error))
}

// rejectResult fails a step whose result the broker has not accepted.
func (d *delivery) rejectResult(call *Call, err error) broker.Settlement {
	if isPermanent(err) {
		call.failure = invalidResult
	}
	return d.settleFailedStep(call, d.rollback(err))
}

func unanswered(err error) error {
	if broker.Unanswered(err) {
		return err
	}
	return nil
}

func (d *delivery) rollback(err error) broker.Settlement {
	if broker.Unanswered(err) {
		return broker.Settlement{Unit: d.Unit, Verdict: broker.VerdictRelease}
	}
	return broker.Settlement{Unit: d.Unit, Verdict: broker.VerdictRollback, FailReason: broker.ReasonHandlerError, FailText: err.Error(), Pause: -1}
}

func (d *delivery) deadLetter(broken *brokenRule) broker.Settlement {
	return broker.Settlement{Unit: d.Unit, Verdict: broker.VerdictDeadLetter, Reason: broken.reason, Description: broken.text}
}

// settleFailedStep names the step in s, and makes s carry out the failure's consequence. A failing step always rolls back, so an error that is
// to be thrown into the function is recorded by the next delivery, which follows at once.
func (d *delivery) settleFailedStep(call *Call, s broker.Settlement) broker.Settlement {
	step := d.journal.command(call.step)
	if s.Verdict == broker.VerdictDeadLetter {
		s.Description = fmt.Sprintf("%s: %s", step, s.Description)
	}
	if s.Verdict != broker.VerdictRollback && s.Verdict != broker.VerdictPostpone {
		return s
	}
	s.FailText = fmt.Sprintf("%s: %s", step, s.FailText)
	d.applyBackoff(call, &s)
	if s.Verdict == broker.VerdictPostpone && call.failure == ordinaryError {
		return s
	}
	failed := call.failedAttempt(cmp.Or(call.failure, classOfReason(s.FailReason)))
	next := failed.consequence()
	if next.parkReason != "" {
		return d.deadLetter(&brokenRule{next.parkReason, s.FailText})
	}
	s.HasOwnLimit = next.hasOwnLimit
	if next.throws {
		s.Verdict, s.Pause, d.report.LastTry = broker.VerdictRollback, 0, true
		// The next delivery sees only the journal, the count and the reason. Where those would mean a retry, the reason must say otherwise.
		if failed.class != ordinaryError || step.attemptLimit() == 0 {
			s.FailReason = broker.ReasonFatalError
		}
	}
	return s
}

// applyBackoff puts a step's own backoff in place of the usual one. A delay that the handler or a server has asked for stays.
func (d *delivery) applyBackoff(call *Call, s *broker.Settlement) {
	asked, failures := s.Pause >= 0, call.attempt
	if s.Verdict == broker.VerdictPostpone {
		asked, failures = s.Pause > 0, d.Unit.Messages[0].Postponements()+1
	}
	if own := call.function.stepOptions[call.step].Backoff; own != nil && !asked {
		random := rand.Float64()
		if d.engine.Test != nil { // a case ends the same each time
			random = 0
		}
		s.Pause = broker.RetryPause(failures, own.retry(), random)
	}
}

// commitStepOnly saves a step after which the function has failed, so that a bug never repeats a step that succeeded. The next delivery meets the bug.
func (d *delivery) commitStepOnly(ctx context.Context, call *Call) (broker.Settlement, error) {
	failed := d.journal
	j := newJournal(failed.jobID)
	for _, e := range failed.entries[:max(call.ended.safe, failed.stored)] {
		j.add(e)
	}
	if j.commands[call.step-1].outcome == 0 {
		j.add(call.ended.outcome)
	}
	j.retries.aside = failed.retries.aside
	j.stored, j.storedCommands, j.pages, j.stamp = failed.stored, failed.storedCommands, failed.pages, failed.stamp
	d.journal, d.mail = j, nil
	s, err := d.commitAt(ctx, call.effects, true)
	if b := call.broken; b != nil && s.Verdict == broker.VerdictCommit { // a replay may not break the rule again
		s.Effects = append(s.Effects, broker.Effect{Kind: broker.EffectDeadLetter, Reason: b.reason, Text: b.text})
	}
	return s, err
}

func (d *delivery) commit(ctx context.Context, effects []broker.Effect) (broker.Settlement, error) {
	return d.commitAt(ctx, effects, false)
}

// commitAt stores what the delivery has added, with the step's effects. behind: the function has not seen all of it.
func (d *delivery) commitAt(ctx context.Context, effects []broker.Effect, behind bool) (broker.Settlement, error) {
	if d.digest != d.head.Digest {
		if err := d.Code.Hold(ctx, d.digest); err != nil {
			text := fmt.Sprintf("version %s cannot be stored for the workflow: %v", broker.ShortDigest(d.digest), err)
			return broker.Settlement{Unit: d.Unit, Verdict: broker.VerdictPostpone, FailReason: broker.ReasonRemoteUnavailable, FailText: text}, nil
		}
	}
	c, requests := d.prepareCommit(behind, func(behind bool, wake int64) int64 {
		if behind && d.journal.end == 0 {
			return atOnce
		}
		return d.journal.chooseStep(d.seen, wake)
	})
	d.keep()
	return d.commitOf(effects, c, requests), nil
}

// prepareCommit seals the journal, and returns its commit with the requests to other jobs. schedule chooses the next steps. It gets the time
// at which the workflow has other work, and returns when it is to go on.
func (d *delivery) prepareCommit(behind bool, schedule func(behind bool, wake int64) int64) (*broker.JournalCommit, []broker.Effect) {
	c := &broker.JournalCommit{Digest: d.digest, Read: d.mail, Heeded: d.head.Cancel}
	rejection := d.noteRejections()
	forced := d.head.Cancel == broker.CancelAtOnce
	if forced {
		d.position.holdUntil = 0
	}
	requests, wake := d.requestChildren()
	j := d.journal
	c.Cause = j.thrown
	d.reportWaits()
	d.warnOfSharedName()
	if j.end != 0 { // a cancel has nothing to add, and must not interrupt an undo step
		c.Heeded = max(c.Heeded, broker.CancelAndUndo)
	}
	finished := j.end != 0 && len(j.children) == 0 && j.nextStep() == 0
	if until := j.awaitsStoppedSteps(); until > d.seen {
		finished, wake = false, earlier(wake, until)
	}
	abandoned := forced && wake != atOnce
	switch {
	case !finished && !abandoned:
	case j.ending() == kindRestart && !forced:
		j, d.report.Restarts = j.restarted(d.now()), true
		d.journal, d.position, behind, c.Upgrade, c.Heeded = j, position{}, true, true, broker.NotCancelled
	case j.ending() == kindReturn && !forced:
		c.Outcome, c.Result = broker.JobCompleted, j.entries[j.end].data
	case j.ending() == kindThrow && !forced:
		c.Outcome, c.Result = broker.JobFailed, j.entries[j.end].data
		d.report.Error = string(c.Result)
	default:
		c.Outcome = broker.JobCancelled
		d.reportCancelled(slices.Sorted(maps.Values(j.children)))
	}
	if wake = schedule(behind, earlier(wake, j.nextDeadline(d.idle))); wake != 0 {
		c.Wake = time.UnixMilli(wake)
	}
	if d.receiptNeedsHistory() {
		j.forgetPages()
	}
	c.Page = j.seal(len(j.entries))
	d.position.stamp, d.position.behind = j.stamp, behind
	c.Pages, c.Bytes, c.Position, c.Signals, c.Children = j.pages, j.bytes, d.position.encode(j), len(j.unread), len(j.children) > 0
	_, trace := cutTrace(d.head.Position)
	c.Position += trace
	if c.Outcome != "" {
		if d.journal = nil; !forced {
			requests = append(requests, j.returnUnread(d.Queue)...)
		}
		return c, requests
	}
	c.Pending, c.WaitsFor = j.pendingWork(), j.waitsFor()
	if rejection != "" {
		c.WaitsFor += " (" + rejection + ")"
	}
	return c, requests
}

func (d *delivery) commitOf(effects []broker.Effect, c *broker.JournalCommit, requests []broker.Effect) broker.Settlement {
	d.report.Outcome = c.Outcome
	effects = append(append(effects, broker.Effect{Kind: broker.EffectJournal, Journal: c, Key: d.stepKey}), requests...)
	return broker.Settlement{Unit: d.Unit, Verdict: broker.VerdictCommit, Effects: effects}
}
