package tracing

import (
	"parley/broker"
	"parley/internal/model"
)

// outcomes are the values of parley.outcome.
var outcomes = [...]string{
	model.Committed:    "committed",
	model.RolledBack:   "rolled_back",
	model.DeadLettered: "dead_lettered",
	model.QueueTurned:  "queue_turned_off",
	model.Released:     "released",
	model.Refused:      "refused",
	model.Lost:         "lost",
	model.Deferred:     "committed", // a handler defers as part of a commit
	model.Postponed:    "postponed",
}

// Outcome returns the value of the attribute parley.outcome for a consequence.
func Outcome(c model.Consequence) string { return outcomes[c] }

// outcome returns the value of parley.outcome.
func (at *attempt) outcome() string {
	if at.cancelled() {
		return string(broker.JobCancelled)
	}
	return outcomes[at.settled.Consequence]
}

func (at *attempt) cancelled() bool { return at.settled.CancelledJob(&at.result.Settlement) }

// reason says why the attempt did not commit: an outcome reason, the dead-letter reason, or "".
func (at *attempt) reason() string { return at.result.Settlement.ReasonFor(at.settled.Consequence) }

// description returns the text that accompanies reason.
func (at *attempt) description() string {
	s := &at.result.Settlement
	switch {
	case at.cancelled():
		return ""
	case at.workflowFailed():
		return at.result.Workflow.Error
	case at.settled.Err != nil:
		return at.settled.Err.Error()
	case s.Verdict == model.VerdictDeadLetter:
		return s.Description
	}
	return s.FailText
}

// final reports whether the outcome is terminal. Only then is the span's status Error, so that a failure that a retry
// fixes does not mark the trace as failed.
func (at *attempt) final() bool {
	switch at.settled.Consequence {
	case model.DeadLettered, model.QueueTurned:
		return true
	case model.RolledBack:
		return at.result.Workflow != nil && at.result.Workflow.LastTry && !at.uncertain
	}
	return false
}

// isTerminalFailure reports whether the attempt dead-lettered a message, failed its workflow or turned its queue OFF. Unlike final, it does not hold
// for the last failure of a step, which its workflow may catch.
func (at *attempt) isTerminalFailure() bool {
	switch at.settled.Consequence {
	case model.DeadLettered, model.QueueTurned:
		return true
	case model.Committed:
		return at.deadLetters || at.workflowFailed() || at.settled.Retried == model.DeadLettered || at.settled.Retried == model.QueueTurned
	}
	return at.settled.WasLast
}

// workflowFailed reports whether the attempt committed the failure of its workflow.
func (at *attempt) workflowFailed() bool {
	return at.result.Workflow != nil && at.settled.Consequence == model.Committed && at.jobStatus() == broker.JobFailed
}

// errorType is the reason that parley trace shows. It names a committed workflow failure too, which metrics and the attempt's span count as a success.
func (at *attempt) errorType() string {
	if at.workflowFailed() {
		return model.ReasonWorkflowFailed
	}
	return at.reason()
}

// jobStatus returns the status in which the attempt leaves its job, or "" if the job goes on.
func (at *attempt) jobStatus() broker.JobStatus {
	switch c := at.settled.Consequence; {
	case at.result.Workflow != nil && c != model.DeadLettered && (c != model.Committed || !at.deadLetters):
		if c == model.Committed {
			return at.result.Workflow.Outcome
		}
	case at.cancelled():
		return broker.JobCancelled
	case c == model.DeadLettered, c == model.Committed && at.deadLetters:
		return broker.JobFailed
	case c == model.Committed:
		return broker.JobCompleted
	}
	return ""
}
