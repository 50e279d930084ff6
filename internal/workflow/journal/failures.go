package journal

import (
	"bytes"
	"slices"

	"parley/internal/model"
)

// StepFailures counts the attempts at one step of a worker. Parallel steps share a message, so its count cannot serve.
type StepFailures struct {
	Counted int // failed attempts, which count towards the step's limit
	Tries   int // failed and postponed attempts
	last    int // index of the latest such attempt's entry
}

func (j *Journal) countFailure(index int) {
	e := &j.Entries[index]
	failures := j.Failures[e.Command]
	failures.Tries, failures.last = failures.Tries+1, index
	if e.Kind == KindFailed {
		failures.Counted++
	}
	PutLazily(&j.Failures, e.Command, failures)
}

// stepsCountAlone reports whether a worker runs only steps for which the queue's limits on their message would be wrong: each has a limit of
// its own, or has failed less often than the message. If the worker dies, the next delivery applies each step's limit.
func (j *Journal) stepsCountAlone() bool {
	followsMessage := func(n int) bool {
		return j.Command(n).AttemptLimit() == 0 && j.Failures[n].Counted >= j.Worker.DeliveryCount
	}
	return len(j.Worker.Running) > 0 && !slices.ContainsFunc(j.Worker.Running, followsMessage)
}

// crashesOfACulprit is reached when a job's worker has died although the broker had set the job apart, which it does after two crashes.
const crashesOfACulprit = 3

// KillsItsWorker reports whether an open step has failed that often, lately by its worker's death. Only running the steps in turn shows which
// of them is the cause.
func (j *Journal) KillsItsWorker() bool {
	return len(j.Failures) > 0 && slices.ContainsFunc(j.WantedSteps(), func(n int) bool {
		failures := j.Failures[n]
		return failures.Counted >= crashesOfACulprit && bytes.HasPrefix(j.Entries[failures.last].Data, []byte(model.ReasonLeaseLost+":"))
	})
}

// WantedSteps returns the open steps that are still to succeed. Undo steps run one at a time.
func (j *Journal) WantedSteps() []int {
	if j.End == 0 {
		return j.Steps
	}
	if undo := j.NextStep(); undo != 0 {
		return []int{undo}
	}
	return nil
}

// RetryAt returns the end of a step's backoff, or 0.
func (j *Journal) RetryAt(step int) int64 {
	if last := j.Failures[step].last; last != 0 {
		return j.Entries[last].retryTime()
	}
	return 0
}

// FirstRetry returns the step whose backoff ends first and that time, or zeros.
func (j *Journal) FirstRetry() (step int, at int64) {
	if len(j.Failures) == 0 {
		return 0, 0
	}
	for _, n := range j.WantedSteps() {
		if first := Earlier(at, j.RetryAt(n)); first != at && !j.Worker.Runs(n) {
			step, at = n, first
		}
	}
	return step, at
}

// ParkedBy returns the failure of a step that makes a dead letter of the job once no other step runs, or nil. An invalid result comes first,
// since a retry for another reason would repeat a step that has done its work.
func (j *Journal) ParkedBy() (failure *Entry) {
	if len(j.Failures) == 0 {
		return nil
	}
	for _, n := range j.WantedSteps() {
		switch last := j.Failures[n].last; {
		case last == 0:
		case j.Entries[last].ParkReason() == model.ReasonInvalidResult:
			return &j.Entries[last]
		case failure == nil && j.Entries[last].ParkReason() != "":
			failure = &j.Entries[last]
		}
	}
	return failure
}
