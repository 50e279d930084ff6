package workflow

// An entry stores one number and one text, whose meaning depends on its kind. These methods name the meanings.

// attemptLimit is a step's option attempts. It is 0 without that option, and for an undo step.
func (e *entry) attemptLimit() int {
	if e.kind != kindStep {
		return 0
	}
	return int(max(e.number, 0))
}

// deadline is when a sleep ends or a wait for a signal times out, in Unix milliseconds. 0 is never.
func (e *entry) deadline() int64 { return e.number }

// queue is that of a child, and "" for any other command.
func (e *entry) queue() string { return e.text }

// awaitsRetry reports whether the parent of a child waits for an operator to retry its dead letter.
func (e *entry) awaitsRetry() bool { return e.number == 1 }

// keySeed is what a start or a rerun contributes to the idempotency keys of later commands.
func (e *entry) keySeed() string { return e.text }

// hasTextInput reports whether a start's input is a string, although it reads as other JSON.
func (e *entry) hasTextInput() bool { return e.number == textInput }

// signalKey identifies a signal, so that a repeat of it is dropped.
func (e *entry) signalKey() string { return e.text }

// attempts is how often a step ran until this outcome.
func (e *entry) attempts() int { return int(e.number) }

// signalIndex is the entry of the signal that ended a wait with this outcome.
func (e *entry) signalIndex() int { return int(e.number) }

// rejection is the abi.Reject constant of an outcome, and "" if the command succeeded.
func (e *entry) rejection() string { return e.text }

// retryTime is the end of the backoff after a failed or postponed attempt, in Unix milliseconds.
func (e *entry) retryTime() int64 { return e.number }

// parkReason is the reason of the dead letter that a failed attempt makes of the job, or "" if the step is retried.
func (e *entry) parkReason() string { return e.text }
