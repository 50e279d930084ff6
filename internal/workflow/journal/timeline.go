package journal

import (
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
	"parley/sdk/abi"
)

// Timeline describes the journal for people. job, as read at about the same time, says how the current step fares.
func (j *Journal) Timeline(job *broker.Job) []api.JobStep {
	var steps []api.JobStep
	if j.heldDialogsBefore() {
		restart := timeOf(j.Entries[0].At)
		steps = append(steps, api.JobStep{Kind: "end", Name: earlierDialogs, Status: "completed", StartedTime: restart, FinishedTime: restart})
	}
	commands := 0
	for i := range j.Entries {
		switch e := &j.Entries[i]; {
		case e.Kind == KindCancel || e.Kind == KindRerun:
			steps = append(steps, api.JobStep{Kind: KindNames[e.Kind], Status: "completed", StartedTime: timeOf(e.At), FinishedTime: timeOf(e.At)})
		case e.Kind.IsOutcome() && j.Command(e.Command).Kind == KindUndo: // it stands where it ran
			steps = append(steps, j.describe(e.Command, job))
		case e.Kind.IsCommand():
			if commands++; e.Kind != KindUndo && e.Kind != KindChanged && !e.Kind.EndsFunction() {
				steps = append(steps, j.describe(commands, job))
			}
		}
	}
	for i := len(j.undos) - 1; j.undoing() && i >= 0; i-- {
		steps = append(steps, j.describe(j.undos[i], job))
	}
	startRepliesAtTheirRequests(steps)
	return append(steps, j.unreadSignals()...)
}

// heldDialogsMark is among the signal keys of a start entry if the job has held a dialog before a restart. Nothing else of that is kept.
const heldDialogsMark = "\x00held-dialogs"

const earlierDialogs = "dialogs before the restart"

func (j *Journal) heldDialogsBefore() bool { return j.signalKeys[heldDialogsMark] }

// IsEarlierDialogs reports whether a step stands for the dialogs that its workflow has held before a restart.
func IsEarlierDialogs(step *api.JobStep) bool {
	return step.Kind == "end" && step.Name == earlierDialogs && step.Conversation == nil
}

// startRepliesAtTheirRequests corrects the start of a dialog's calls. A request and the wait for its reply are recorded together, but the request leaves
// only when a worker takes the job again.
func startRepliesAtTheirRequests(steps []api.JobStep) {
	sent := map[string]api.Time{} // by conversation
	for i := range steps {
		switch step := &steps[i]; {
		case step.Conversation == nil:
		case step.Kind == "send" && step.Status == "completed":
			step.StartedTime, sent[step.Conversation.ConversationID] = step.FinishedTime, step.FinishedTime
		case step.Kind == "receive" && sent[step.Conversation.ConversationID].Time().After(step.StartedTime.Time()):
			step.StartedTime = sent[step.Conversation.ConversationID]
		}
	}
}

func (j *Journal) unreadSignals() (steps []api.JobStep) {
	for _, index := range j.Unread {
		signal := &j.Entries[index]
		step := api.JobStep{Kind: "signal", Name: signal.Name, Status: "unread", StartedTime: timeOf(signal.At)}
		body := signal.Data
		if signal.IsDialog() {
			reply, _ := abi.DecodeReply(body)
			step.Kind, step.Name, body = signal.ShownKind(), signal.Label(), reply.Body
		}
		convert.SetStepResult(&step, body)
		steps = append(steps, step)
	}
	return steps
}

func timeOf(ms int64) api.Time {
	if ms == 0 {
		return api.Time{}
	}
	return api.Time(time.UnixMilli(ms).UTC())
}

func (j *Journal) describe(n int, job *broker.Job) api.JobStep {
	e := j.Command(n)
	step := api.JobStep{Kind: e.ShownKind(), Name: e.Label(), StartedTime: timeOf(e.At)}
	isStep := e.Kind == KindStep || e.Kind == KindUndo
	switch e.Kind {
	case KindUndo:
		step.StartedTime = api.Time{} // the entry has the time of its registration
	case KindSleep, KindAwait:
		step.DueTime = timeOf(e.Deadline())
	case KindChild:
		step.Child = &api.JobRef{Queue: e.Queue(), ID: j.ChildID(n)}
	}
	final := job.Status.Done() && !job.DeadLettered
	switch index := j.Commands[n-1].outcome; {
	case index != 0:
		outcome := &j.Entries[index]
		if step.FinishedTime = timeOf(outcome.At); isStep {
			step.Attempts = outcome.attempts()
		}
		j.describeOutcome(&step, outcome)
	case !final && j.isInWorker(n):
		j.describeWorkerStep(&step, n, job)
	case n == j.NextStep() && (!final || job.Status == broker.JobFailed):
		step.Status, step.Attempts, step.Error = string(job.Status), job.Attempt, job.Error
		if job.Status == broker.JobWaiting || job.Status == broker.JobScheduled {
			step.Status = "queued"
		}
	case final || j.End != 0 && e.Kind != KindUndo && e.Kind != KindChild:
		if step.Status, step.Error = "cancelled", j.invalidResultOf(n, job); j.Worker.Runs(n) {
			step.Error = "it was still running when the workflow ended, and may have had its effect"
		}
	case j.Retries.slotOf(n) >= 0:
		step.Status, step.DueTime = string(broker.JobRetrying), timeOf(j.Retries.aside[j.Retries.slotOf(n)].until)
	case isStep:
		step.Status = "queued"
	default:
		step.Status = "waiting"
	}
	if e.IsDialog() {
		j.describeDialogCall(&step, n, job)
	}
	return step
}

// isInWorker reports whether a worker runs step n, or is to retry it.
func (j *Journal) isInWorker(n int) bool {
	isStillWanted := j.End == 0 || j.Command(n).Kind == KindUndo
	return j.Worker.Runs(n) || (isStillWanted && j.Failures[n].Tries > 0)
}

func (j *Journal) describeWorkerStep(step *api.JobStep, n int, job *broker.Job) {
	failures := j.Failures[n]
	last := &j.Entries[failures.last]
	if step.Attempts = failures.Tries; failures.Tries > 0 {
		step.Error = string(last.Data)
	}
	switch {
	case j.Worker.Runs(n):
		step.Status, step.Attempts = string(job.Status), failures.Tries+1
	case last.ParkReason() != "":
		step.Status = string(broker.JobFailed)
	default:
		step.Status, step.DueTime = string(broker.JobRetrying), timeOf(last.retryTime())
	}
}

func (j *Journal) describeOutcome(step *api.JobStep, outcome *Entry) {
	switch step.Status = StatusOf(outcome); step.Status {
	case "completed":
		convert.SetStepResult(step, TypedResult(outcome, j.Result(outcome)))
	case "failed":
		step.Error = string(outcome.Data)
	}
}

// StatusOf returns the timeline status of an outcome: completed, timed_out, cancelled or failed.
func StatusOf(outcome *Entry) string {
	switch {
	case outcome.Kind == KindResolved:
		return "completed"
	case outcome.Rejection() == abi.RejectTimeout:
		return "timed_out"
	case outcome.Rejection() == abi.RejectCancelled || outcome.Rejection() == abi.RejectLost:
		return "cancelled"
	}
	return "failed"
}
