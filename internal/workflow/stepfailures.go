package workflow

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/text/english"
	"parley/internal/workflow/journal"
	"parley/sdk/abi"
)

// class is for a failure that counts as an attempt.
func (f *TaskFailure) class() failureClass {
	switch {
	case f.Kind == failedFatally:
		return fatalError
	case f.Kind == failedInvalid:
		return invalidResult
	case f.Reason == model.ReasonCapabilityDenied:
		return missingGrant
	}
	return ordinaryError
}

// consequenceOf decides what the failure of a worker's step leads to.
func (t *taskRound) consequenceOf(r *TaskResult, count int) consequence {
	switch r.Failure.Kind {
	case failedPostponed:
		return consequence{}
	case failedDead:
		return consequence{parkReason: cmp.Or(r.Failure.Reason, model.ReasonHandlerError)}
	}
	return failedAttempt{
		step: t.journal.Command(r.Call), class: r.Failure.class(), count: count,
		isLost: slices.Contains(t.reply.Lost, r.Call), queueLimit: t.Settings.MaxDelivery,
	}.consequence()
}

// recordFailure adds a failed attempt and its consequence to the journal.
func (t *taskRound) recordFailure(r *TaskResult, own *backoff) {
	j, f := t.journal, r.Failure
	t.checkProperties(f)
	step, earlierFailures := *j.Command(r.Call), j.Failures[r.Call]
	count, reason := earlierFailures.Counted+1, cmp.Or(f.Reason, model.ReasonHandlerError)
	message, cause := f.Message, model.BoundCause(f.Cause)
	if f.Kind == failedWithError && f.Reason != "" {
		message, cause = reason+": "+message, cmp.Or(cause, model.CauseOfReason(reason, message))
	}
	isPostponed, next := f.Kind == failedPostponed, t.consequenceOf(r, count)
	if f.Kind == failedInvalid {
		note := journal.UnreportedNote
		if discarded, isReported := discardedIn(f.Cause); isReported {
			note, cause = ranNote(discarded), ""
		}
		if message += note; next.parkReason != "" {
			message += t.supplyNote()
		}
	}
	e := journal.Entry{Kind: journal.KindFailed, Command: r.Call, At: t.now(), Data: []byte(message), Name: cause}
	if isPostponed {
		e.Kind, reason = journal.KindPostponed, model.ReasonRemoteUnavailable
	}
	isLastTry := true
	switch {
	case next.throws:
		e.Kind, e.Text, e.Number, t.behind = journal.KindRejected, abi.RejectStep, int64(count), true
		if f.Kind != failedWithError {
			reason = model.ReasonFatalError
		}
	case next.parkReason != "":
		if e.Text = next.parkReason; f.Properties != "" {
			e.Name = causeWithProperties(cause, f.Properties)
		}
	case j.Bytes > model.MaxJournalBytes:
		e.Text, e.Data = model.ReasonJournalLimit, []byte("its failed attempts do not fit in the journal; the last: "+message)
	default:
		isLastTry = false
		e.Number = e.At + t.backoffAfter(f, earlierFailures, own).Milliseconds()
		e.Name, e.Data = "", []byte(english.FirstRunes(message, model.MaxAttemptText))
	}
	j.Add(e)

	t.report.Stack = StackIn(f.Cause)
	attempt := t.reportAttempt(r)
	attempt.Reason, attempt.Error, attempt.Postponed, attempt.LastTry = reason, f.Message, isPostponed, isLastTry
	t.rollback = &model.Settlement{Verdict: model.VerdictRollback, FailReason: reason, FailText: fmt.Sprintf("%s: %s", &step, f.Message), Cause: cause}
	if isPostponed {
		t.rollback.Verdict, t.rollback.IsSnooze = model.VerdictPostpone, t.delay(f) > 0
		return
	}
	// The queue's limits apply only while the message's count is the step's.
	t.rollback.HasOwnLimit = next.hasOwnLimit || count != t.message().DeliveryCount+1
}

func (t *taskRound) backoffAfter(f *TaskFailure, before journal.StepFailures, own *backoff) time.Duration {
	postponed, count := f.Kind == failedPostponed, before.Counted
	if postponed {
		count = before.Tries - before.Counted
	}
	switch delay := t.delay(f); {
	case delay > 0, delay == 0 && !postponed:
		return delay
	case own != nil:
		return model.RetryPause(count+1, own.retry(), rand.Float64())
	case postponed:
		m := broker.Message{Properties: map[string]string{model.PropertyPostponements: strconv.Itoa(count)}}
		return (&model.Settlement{Unit: &model.Unit{Messages: []broker.Message{m}}}).PostponePause(rand.Float64())
	}
	return model.RetryPause(count+1, t.Settings.Retry, rand.Float64())
}

// delay is negative if the failure has none.
func (t *taskRound) delay(f *TaskFailure) time.Duration {
	if f.Delay == nil {
		return -1
	}
	if *f.Delay > model.MaxAskedPause.Milliseconds() {
		t.warnOnce("a workflow's requested delay was capped at a day; to wait longer, sleep")
	}
	return time.Duration(min(*f.Delay, model.MaxAskedPause.Milliseconds())) * time.Millisecond
}

func (t *taskRound) reportAttempt(r *TaskResult) *StepAttempt {
	step := t.journal.Command(r.Call)
	t.report.Attempts = append(t.report.Attempts, StepAttempt{
		Kind: journal.KindNames[step.Kind], Name: step.Name, Call: r.Call, Number: r.Attempt,
		Start: time.UnixMilli(max(r.Time-r.Duration, step.At)), End: time.UnixMilli(max(r.Time, step.At)),
	})
	return &t.report.Attempts[len(t.report.Attempts)-1]
}
