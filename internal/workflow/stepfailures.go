package workflow

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"parley/broker"
	"parley/sdk/abi"
)

// stepFailures counts the attempts at one step of a worker. Parallel steps share a message, so its count cannot serve.
type stepFailures struct {
	counted int
	tries   int // with the postponed ones
	last    int // the entry
}

func (j *Journal) countFailure(index int) {
	e := &j.entries[index]
	failures := j.failures[e.command]
	failures.tries, failures.last = failures.tries+1, index
	if e.kind == kindFailed {
		failures.counted++
	}
	put(&j.failures, e.command, failures)
}

// stepsCountAlone reports whether a worker runs only steps for which the queue's limits on their message would be wrong: each has a limit of
// its own, or has failed less often than the message. If the worker dies, the next delivery applies each step's limit.
func (j *Journal) stepsCountAlone() bool {
	followsMessage := func(n int) bool {
		return j.command(n).attemptLimit() == 0 && j.failures[n].counted >= j.worker.deliveryCount
	}
	return len(j.worker.running) > 0 && !slices.ContainsFunc(j.worker.running, followsMessage)
}

// wantedSteps returns the open steps that are still to succeed. Undo steps run one at a time.
func (j *Journal) wantedSteps() []int {
	if j.end == 0 {
		return j.steps
	}
	if undo := j.nextStep(); undo != 0 {
		return []int{undo}
	}
	return nil
}

// retryAt returns the end of a step's backoff, or 0.
func (j *Journal) retryAt(step int) int64 {
	if last := j.failures[step].last; last != 0 {
		return j.entries[last].retryTime()
	}
	return 0
}

// firstRetry returns the step whose backoff ends first and that time, or zeros.
func (j *Journal) firstRetry() (step int, at int64) {
	if len(j.failures) == 0 {
		return 0, 0
	}
	for _, n := range j.wantedSteps() {
		if first := earlier(at, j.retryAt(n)); first != at && !j.worker.runs(n) {
			step, at = n, first
		}
	}
	return step, at
}

// parkedBy returns the failure of a step that makes a dead letter of the job once no other step runs, or nil.
func (j *Journal) parkedBy() *entry {
	if len(j.failures) == 0 {
		return nil
	}
	for _, n := range j.wantedSteps() {
		if last := j.failures[n].last; last != 0 && j.entries[last].parkReason() != "" {
			return &j.entries[last]
		}
	}
	return nil
}

// class is for a failure that counts as an attempt.
func (f *TaskFailure) class() failureClass {
	switch f.Kind {
	case failedFatally:
		return fatalError
	case failedInvalid:
		return invalidResult
	}
	return classOfReason(f.Reason)
}

// consequenceOf decides what the failure of a worker's step leads to.
func (t *taskRound) consequenceOf(r *TaskResult, count int) consequence {
	switch r.Failure.Kind {
	case failedPostponed:
		return consequence{}
	case failedDead:
		return consequence{parkReason: cmp.Or(r.Failure.Reason, broker.ReasonHandlerError)}
	}
	return failedAttempt{
		step: t.journal.command(r.Call), class: r.Failure.class(), count: count,
		isLost: slices.Contains(t.reply.Lost, r.Call), queueLimit: t.Settings.MaxDelivery,
	}.consequence()
}

// recordFailure adds a failed attempt and its consequence to the journal.
func (t *taskRound) recordFailure(r *TaskResult, own *backoff) {
	j, f := t.journal, r.Failure
	step, earlierFailures := *j.command(r.Call), j.failures[r.Call]
	count, reason := earlierFailures.counted+1, cmp.Or(f.Reason, broker.ReasonHandlerError)
	message, cause := f.Message, broker.BoundCause(f.Cause)
	if f.Kind == failedWithError && f.Reason != "" {
		message, cause = reason+": "+message, cmp.Or(cause, broker.CauseOfReason(reason, message))
	}
	isPostponed, next := f.Kind == failedPostponed, t.consequenceOf(r, count)
	e := entry{kind: kindFailed, command: r.Call, at: t.now(), data: []byte(message), name: cause}
	if isPostponed {
		e.kind, reason = kindPostponed, broker.ReasonRemoteUnavailable
	}
	isLastTry := true
	switch {
	case next.throws:
		e.kind, e.text, e.number, t.behind = kindRejected, abi.RejectStep, int64(count), true
		if f.Kind != failedWithError {
			reason = broker.ReasonFatalError
		}
	case next.parkReason != "":
		e.text = next.parkReason
	case j.bytes > broker.MaxJournalBytes:
		e.text, e.data = broker.ReasonJournalLimit, []byte("its failed attempts do not fit in the journal; the last: "+message)
	default:
		isLastTry = false
		e.number = e.at + t.backoffAfter(f, earlierFailures, own).Milliseconds()
		e.name, e.data = "", []byte(firstRunes(message, broker.MaxAttemptText))
	}
	j.add(e)

	attempt := t.reportAttempt(r)
	attempt.Reason, attempt.Error, attempt.Postponed, attempt.LastTry = reason, f.Message, isPostponed, isLastTry
	t.rollback = &broker.Settlement{Verdict: broker.VerdictRollback, FailReason: reason, FailText: fmt.Sprintf("%s: %s", &step, f.Message), Cause: cause}
	if isPostponed {
		t.rollback.Verdict = broker.VerdictPostpone
		return
	}
	// The queue's limits apply only while the message's count is the step's.
	t.rollback.HasOwnLimit = next.hasOwnLimit || count != t.message().DeliveryCount+1
}

func (t *taskRound) backoffAfter(f *TaskFailure, before stepFailures, own *backoff) time.Duration {
	postponed, count := f.Kind == failedPostponed, before.counted
	if postponed {
		count = before.tries - before.counted
	}
	switch delay := f.delay(); {
	case delay > 0, delay == 0 && !postponed:
		return delay
	case own != nil:
		return broker.RetryPause(count+1, own.retry(), rand.Float64())
	case postponed:
		m := broker.Message{Properties: map[string]string{broker.PropertyPostponements: strconv.Itoa(count)}}
		return (&broker.Settlement{Unit: &broker.Unit{Messages: []broker.Message{m}}}).PostponePause(rand.Float64())
	}
	return broker.RetryPause(count+1, t.Settings.Retry, rand.Float64())
}

// delay is negative if the failure has none.
func (f *TaskFailure) delay() time.Duration {
	if f.Delay == nil {
		return -1
	}
	return time.Duration(min(*f.Delay, broker.MaxAskedPause.Milliseconds())) * time.Millisecond
}

func (t *taskRound) reportAttempt(r *TaskResult) *StepAttempt {
	step := t.journal.command(r.Call)
	t.report.Attempts = append(t.report.Attempts, StepAttempt{
		Kind: kindNames[step.kind], Name: step.name, Number: r.Attempt,
		Start: time.UnixMilli(max(r.Time-r.Duration, step.at)), End: time.UnixMilli(max(r.Time, step.at)),
	})
	return &t.report.Attempts[len(t.report.Attempts)-1]
}
