package journal

import (
	"encoding/json"

	"parley/broker"
	"parley/internal/model"
	"parley/sdk/abi"
)

// These mark a string that would otherwise read as another JSON value.
const (
	TextResult = "text" // the Name of an outcome whose result is such a string
	textInput  = 1      // the Number of a start whose input is such a string
)

// InputType returns the number of the start entry of m.
func InputType(m *broker.Message) int64 {
	if model.IsAmbiguousText(m.ContentType, m.Body) {
		return textInput
	}
	return 0
}

// TypedResult returns the result of an outcome, as a JSON string if it is marked as text.
func TypedResult(outcome *Entry, result []byte) []byte {
	if outcome.Name == TextResult {
		result, _ = json.Marshal(string(result)) // a string always encodes
	}
	return result
}

// childOutcome returns the end of the child of command n as an entry.
func childOutcome(n int, m *model.JobMail) Entry {
	e := Entry{At: m.At.UnixMilli(), Command: n, Data: m.Data}
	switch broker.JobStatus(m.Kind) {
	case broker.JobCompleted:
		if e.Kind = KindResolved; m.IsText {
			e.Name = TextResult
		}
	case broker.JobCancelled:
		e.Kind, e.Text, e.Data = KindRejected, abi.RejectCancelled, []byte("it was cancelled")
	default:
		e.Kind, e.Text, e.Name, e.Data = KindRejected, abi.RejectChild, m.Cause, withoutSupplyNote(m.Data)
	}
	return e
}
