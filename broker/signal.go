package broker

import (
	"encoding/json"
	"time"
)

// DefaultSignalWait is how long a signal or cancel of a handler or a webhook waits for its job to be started.
const DefaultSignalWait = time.Hour

// Reasons of transfer dead letters that are signals or cancels.
const (
	ReasonJobNotFound       = "JobNotFound"       // its job was not started in time
	ReasonJobBeingCancelled = "JobBeingCancelled" // it would start a job, and the last one with its id has not yet stopped
	ReasonJobEnded          = "JobEnded"          // its job had ended
)

// Check rejects a signal that a queue with that max_message_size would never take.
func (s JobSignal) Check(maxSize int) error {
	switch {
	case len(s.Body) > maxSize:
		return ErrJobDataSize.With("the signal has %d bytes, and its queue takes %d; send a reference to the data", len(s.Body), maxSize)
	case len(s.Body) > 0 && !json.Valid(s.Body):
		return ErrInvalid.With(`the body of a signal must be JSON, such as true, "yes" or {"by": "finance"}, or be empty`)
	}
	return CheckID("signal name", s.Name, MaxIDChars)
}
