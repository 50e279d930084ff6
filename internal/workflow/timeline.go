package workflow

import (
	"time"

	"parley/api"
	"parley/broker"
	"parley/sdk/abi"
)

// Timeline describes the journal for people. job, as read at about the same time, says how the current step fares.
func (j *Journal) Timeline(job *broker.Job) []api.JobStep {
	var steps []api.JobStep
	commands := 0
	for i := range j.entries {
		switch e := &j.entries[i]; {
		case e.kind == kindCancel || e.kind == kindRerun:
			steps = append(steps, api.JobStep{Kind: kindNames[e.kind], Status: "completed", StartedTime: timeOf(e.at), FinishedTime: timeOf(e.at)})
		case e.kind.isOutcome() && j.command(e.command).kind == kindUndo: // it stands where it ran
			steps = append(steps, j.describe(e.command, job))
		case e.kind.isCommand():
			if commands++; e.kind != kindUndo && e.kind != kindChanged && !e.kind.endsFunction() {
				steps = append(steps, j.describe(commands, job))
			}
		}
	}
	for i := len(j.undos) - 1; j.undoing() && i >= 0; i-- {
		steps = append(steps, j.describe(j.undos[i], job))
	}
	for _, index := range j.unread {
		signal := &j.entries[index]
		step := api.JobStep{Kind: "signal", Name: signal.name, Status: "unread", StartedTime: timeOf(signal.at)}
		step.SetResult(signal.data)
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
	e := j.command(n)
	step := api.JobStep{Kind: kindNames[e.kind], Name: e.name, StartedTime: timeOf(e.at)}
	isStep := e.kind == kindStep || e.kind == kindUndo
	switch e.kind {
	case kindUndo:
		step.StartedTime = api.Time{} // the entry has the time of its registration
	case kindSleep, kindAwait:
		step.DueTime = timeOf(e.deadline())
	case kindChild:
		step.Child = &api.JobRef{Queue: e.queue(), ID: j.childID(n)}
	}
	final := job.Status.Done() && !job.DeadLettered
	switch index := j.commands[n-1].outcome; {
	case index != 0:
		outcome := &j.entries[index]
		if step.FinishedTime = timeOf(outcome.at); isStep {
			step.Attempts = outcome.attempts()
		}
		j.describeOutcome(&step, outcome)
	case !final && j.isInWorker(n):
		j.describeWorkerStep(&step, n, job)
	case n == j.nextStep() && (!final || job.Status == broker.JobFailed):
		step.Status, step.Attempts, step.Error = string(job.Status), job.Attempt, job.Error
		if job.Status == broker.JobWaiting || job.Status == broker.JobScheduled {
			step.Status = "queued"
		}
	case final || j.end != 0 && e.kind != kindUndo && e.kind != kindChild:
		if step.Status = "cancelled"; j.worker.runs(n) {
			step.Error = "it was still running when the workflow ended, and may have had its effect"
		}
	case j.retries.slotOf(n) >= 0:
		step.Status, step.DueTime = string(broker.JobRetrying), timeOf(j.retries.aside[j.retries.slotOf(n)].until)
	case isStep:
		step.Status = "queued"
	default:
		step.Status = "waiting"
	}
	return step
}

// isInWorker reports whether a worker runs step n, or is to retry it.
func (j *Journal) isInWorker(n int) bool {
	isStillWanted := j.end == 0 || j.command(n).kind == kindUndo
	return j.worker.runs(n) || (isStillWanted && j.failures[n].tries > 0)
}

func (j *Journal) describeWorkerStep(step *api.JobStep, n int, job *broker.Job) {
	failures := j.failures[n]
	last := &j.entries[failures.last]
	if step.Attempts = failures.tries; failures.tries > 0 {
		step.Error = string(last.data)
	}
	switch {
	case j.worker.runs(n):
		step.Status, step.Attempts = string(job.Status), failures.tries+1
	case last.parkReason() != "":
		step.Status = string(broker.JobFailed)
	default:
		step.Status, step.DueTime = string(broker.JobRetrying), timeOf(last.retryTime())
	}
}

func (j *Journal) describeOutcome(step *api.JobStep, outcome *entry) {
	switch step.Status = statusOf(outcome); step.Status {
	case "completed":
		step.SetResult(typedResult(outcome, j.result(outcome)))
	case "failed":
		step.Error = string(outcome.data)
	}
}

func statusOf(outcome *entry) string {
	switch {
	case outcome.kind == kindResolved:
		return "completed"
	case outcome.rejection() == abi.RejectTimeout:
		return "timed_out"
	case outcome.rejection() == abi.RejectCancelled || outcome.rejection() == abi.RejectLost:
		return "cancelled"
	}
	return "failed"
}
