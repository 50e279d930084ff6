package workflow

import (
	"cmp"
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

// describesValue takes the commands that describe a value or an error and make no entry. It reports false for any other.
func (c *Call) describesValue(command abi.Command) bool {
	switch {
	case c.function == nil:
		return false
	case command.Kind == abi.DoTypedOutcomes:
		c.function.typed = true
	case command.Kind == abi.DoCause:
		if c.journal.End == 0 && !c.verify {
			c.journal.thrown = model.BoundCause(string(command.Data))
		}
	case command.Kind == abi.DoInvalidValue:
		c.rejectValue(command.Data)
	default:
		return false
	}
	return true
}

// rejectValue fails the step or the function whose value the SDK cannot encode.
func (c *Call) rejectValue(why []byte) {
	switch {
	case !c.inStep:
		_ = c.breakRule(model.ReasonInvalidResult, "%s: %s", c.place(), why)
	case c.failedAttempt(invalidResult).consequence().throws:
		c.failure = invalidResult
	default:
		c.failure = invalidResult
		_ = c.breakRule(model.ReasonInvalidResult, "%s: %s", c.journal.Command(c.step), why)
	}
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
func (c *Call) failedAttempt(class failureClass) failedAttempt {
	return failedAttempt{step: c.journal.Command(c.step), class: class, count: c.attempt, isLost: c.function.lostSteps[c.step]}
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
