package workflow

import (
	"cmp"
	"slices"
	"strings"

	"parley/internal/model"
	"parley/internal/workflow/journal"
	"parley/sdk/abi"
)

// addType completes the instruction for e. An SDK that has not asked for types notices no difference.
func (f *function) addType(next *abi.Instruction, e *journal.Entry) {
	switch {
	case e.Kind == journal.KindStart:
		next.Command = uint32(e.Number)
	case !f.typed || e.Name == "":
	case e.Kind == journal.KindRejected:
		next.Text += "\n" + e.Name
	case e.Name == journal.TextResult:
		next.Data = append([]byte(abi.TextPrefix), journal.TypedResult(e, next.Data)...)
	}
}

// rejectValue fails the step or the function whose value the SDK cannot encode.
func (c *Call) rejectValue(why []byte, staged []model.Effect) error {
	if !c.inStep {
		return c.breakRule(model.ReasonInvalidResult, "%s: %s", c.place(), why)
	}
	c.failure = invalidResult
	c.effects = slices.Clone(staged) // only for its error, since the step has not ended
	if c.failedAttempt().consequence().throws {
		return nil
	}
	return c.breakRule(model.ReasonInvalidResult, "%s: %s", c.journal.Command(c.step), why)
}

// LacksGrant notes that the step has failed because the plugin lacks a capability. It accepts a nil Call.
func (c *Call) LacksGrant() {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.over && c.failure == ordinaryError {
		c.failure = missingGrant
	}
}

// failedAttempt describes the call's attempt at its step.
func (c *Call) failedAttempt() failedAttempt {
	return failedAttempt{step: c.journal.Command(c.step), class: c.failure, count: c.attempt, isLost: c.function.lostSteps[c.step]}
}

// lastFailure returns the error of the message's last attempt as the outcome of its step.
func (d *delivery) lastFailure(step *journal.Entry) journal.Entry {
	reason, cause := d.lastReason, d.lastCause
	text := strings.TrimPrefix(d.lastText, step.String()+": ") // settleFailedStep names the step for operators, and the function knows it
	if reason != model.ReasonFatalError && reason != model.ReasonHandlerError {
		cause = cmp.Or(cause, model.CauseOfReason(reason, text))
		text = reason + ": " + text
	}
	return journal.Entry{Kind: journal.KindRejected, Text: abi.RejectStep, Data: []byte(text), Name: cause}
}
