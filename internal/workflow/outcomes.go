package workflow

import (
	"strings"

	"parley/broker"
	"parley/sdk/abi"
)

// lastFailure returns the error of the message's last attempt as the outcome of its step, and whether the step asked for no retry.
func (d *delivery) lastFailure(step *entry) (outcome entry, fatal bool) {
	reason, text, _ := strings.Cut(d.lastError, ": ")
	if text = strings.TrimPrefix(text, step.String()+": "); reason != broker.ReasonFatalError && reason != broker.ReasonHandlerError {
		text = reason + ": " + text
	}
	return entry{kind: kindRejected, text: abi.RejectStep, data: []byte(text)}, reason == broker.ReasonFatalError
}

// childOutcome returns the end of the child of command n as an entry.
func childOutcome(n int, m *broker.JobMail) entry {
	e := entry{at: m.At.UnixMilli(), command: n, data: m.Data}
	switch broker.JobStatus(m.Kind) {
	case broker.JobCompleted:
		e.kind = kindResolved
	case broker.JobCancelled:
		e.kind, e.text, e.data = kindRejected, abi.RejectCancelled, []byte("it was cancelled")
	default:
		e.kind, e.text = kindRejected, abi.RejectChild
	}
	return e
}
