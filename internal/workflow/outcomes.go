package workflow

import (
	"cmp"
	"encoding/json"
	"strings"

	"parley/broker"
	"parley/sdk/abi"
)

// These mark a string that would otherwise read as another JSON value. Hosts of cf3bcd95 ignore them.
const (
	textResult = "text" // the name of an outcome
	textInput  = 1      // the number of a start
)

// inputType returns the number of the start entry of m.
func inputType(m *broker.Message) int64 {
	if broker.IsAmbiguousText(m.ContentType, m.Body) {
		return textInput
	}
	return 0
}

// typedResult returns the result of an outcome, as a JSON string if it is marked as text.
func typedResult(outcome *entry, result []byte) []byte {
	if outcome.name == textResult {
		result, _ = json.Marshal(string(result)) // a string always encodes
	}
	return result
}

// addType completes the instruction for e. An SDK that has not asked for types notices no difference.
func (f *function) addType(next *abi.Instruction, e *entry) {
	switch {
	case e.kind == kindStart:
		next.Command = uint32(e.number)
	case !f.typed || e.name == "":
	case e.kind == kindRejected:
		next.Text += "\n" + e.name
	case e.name == textResult:
		next.Data = append([]byte(abi.TextPrefix), typedResult(e, next.Data)...)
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
		if c.journal.end == 0 && !c.verify {
			c.journal.thrown = broker.BoundCause(string(command.Data))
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
		_ = c.breakRule(broker.ReasonInvalidResult, "%s: %s", c.place(), why)
	case c.failedAttempt(invalidResult).consequence().throws:
		c.failure = invalidResult
	default:
		_ = c.breakRule(broker.ReasonInvalidResult, "%s: %s", c.journal.command(c.step), why)
	}
}

// failedAttempt describes the call's attempt at its step.
func (c *Call) failedAttempt(class failureClass) failedAttempt {
	return failedAttempt{step: c.journal.command(c.step), class: class, count: c.attempt, isLost: c.function.lostSteps[c.step]}
}

// lastFailure returns the error of the message's last attempt as the outcome of its step.
func (d *delivery) lastFailure(step *entry) entry {
	reason, cause := d.lastReason, d.lastCause
	text := strings.TrimPrefix(d.lastText, step.String()+": ") // settleFailedStep names the step for operators, and the function knows it
	if reason != broker.ReasonFatalError && reason != broker.ReasonHandlerError {
		cause = cmp.Or(cause, broker.CauseOfReason(reason, text))
		text = reason + ": " + text
	}
	return entry{kind: kindRejected, text: abi.RejectStep, data: []byte(text), name: cause}
}

// childOutcome returns the end of the child of command n as an entry.
func childOutcome(n int, m *broker.JobMail) entry {
	e := entry{at: m.At.UnixMilli(), command: n, data: m.Data}
	switch broker.JobStatus(m.Kind) {
	case broker.JobCompleted:
		if e.kind = kindResolved; m.IsText {
			e.name = textResult
		}
	case broker.JobCancelled:
		e.kind, e.text, e.data = kindRejected, abi.RejectCancelled, []byte("it was cancelled")
	default:
		e.kind, e.text, e.name = kindRejected, abi.RejectChild, m.Cause
	}
	return e
}
