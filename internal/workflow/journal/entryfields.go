package journal

// An entry stores one number and one text, whose meaning depends on its kind. These methods name the meanings.

// AttemptLimit is a step's option attempts. It is 0 without that option, and for an undo step.
func (e *Entry) AttemptLimit() int {
	if e.Kind != KindStep {
		return 0
	}
	return int(max(e.Number, 0))
}

// Deadline is when a sleep ends or a wait for a signal times out, in Unix milliseconds. 0 is never.
func (e *Entry) Deadline() int64 {
	if e.IsFlush() {
		return 0
	}
	return e.Number
}

// Queue is that of a child, and "" for any other command.
func (e *Entry) Queue() string { return e.Text }

// AwaitsRetry reports whether the parent of a child waits for an operator to retry its dead letter.
func (e *Entry) AwaitsRetry() bool { return e.Number == 1 }

// KeySeed is what a start or a rerun contributes to the idempotency keys of later commands.
func (e *Entry) KeySeed() string { return e.Text }

// HasTextInput reports whether a start's input is a string, although it reads as other JSON.
func (e *Entry) HasTextInput() bool { return e.Number == textInput }

// SignalKey identifies a signal, so that a repeat of it is dropped.
func (e *Entry) SignalKey() string { return e.Text }

// attempts is how often a step ran until this outcome.
func (e *Entry) attempts() int { return int(e.Number) }

// SignalIndex is the entry of the signal that ended a wait with this outcome.
func (e *Entry) SignalIndex() int { return int(e.Number) }

// Rejection is the abi.Reject constant of an outcome, and "" if the command succeeded.
func (e *Entry) Rejection() string { return e.Text }

// retryTime is the end of the backoff after a failed or postponed attempt, in Unix milliseconds.
func (e *Entry) retryTime() int64 { return e.Number }

// ParkReason is the reason of the dead letter that a failed attempt makes of the job, or "" if the step is retried.
func (e *Entry) ParkReason() string { return e.Text }
