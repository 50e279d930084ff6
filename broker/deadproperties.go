package broker

import (
	"encoding/json"
	"time"
)

// Names of the properties by which handlers read why a message is a dead letter. No sender can write them, and a resubmit removes them.
const (
	PropertyDeadLetterSource      = "parley.dead_letter_source"      // queue in which it was dead-lettered
	PropertyDeadLetterReason      = "parley.dead_letter_reason"      // "" when none was given
	PropertyDeadLetterDescription = "parley.dead_letter_description" // "" when none was given
	PropertyDeadLetterTime        = "parley.dead_letter_time"        // RFC 3339, in UTC
	PropertyLastError             = "parley.last_error"              // of the last failed attempt; "" when there was none
	PropertyAttempts              = "parley.attempts"                // JSON, a list of objects with the fields of Attempt; [] when there are none
)

// DeadLetterProperty returns a dead-letter property such as PropertyDeadLetterReason. ok is false for any other name, or if m
// is not a dead letter.
func (m *Message) DeadLetterProperty(name string) (value string, ok bool) {
	d := m.Dead
	if d == nil {
		return "", false
	}
	switch name {
	case PropertyDeadLetterSource:
		return d.Source, true
	case PropertyDeadLetterReason:
		return d.Reason, true
	case PropertyDeadLetterDescription:
		return d.Description, true
	case PropertyDeadLetterTime:
		return d.At.UTC().Format(time.RFC3339Nano), true
	case PropertyLastError:
		return d.LastError, true
	case PropertyAttempts:
		text, err := json.Marshal(append([]Attempt{}, d.Attempts...))
		return string(text), err == nil
	}
	return "", false
}
