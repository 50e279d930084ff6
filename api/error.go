package api

import (
	"errors"

	"parley/broker"
)

// Error is an error in a form that scripts can act on.
type Error struct {
	Code    string `json:"code"`    // the name in the catalogue, such as MessagingEntityNotFound; Failed or Interrupted for what has none
	Number  int    `json:"number"`  // Service Broker's, 0 where it has none
	Message string `json:"message"` // what people read
	Exit    int    `json:"exit"`    // the exit code that it leads to
}

// ErrInterrupted means that the context ended partway through. An error that wraps it says how far the operation came.
var ErrInterrupted = errors.New("interrupted before it was done")

// invalid returns broker.ErrInvalid with a specific text.
func invalid(format string, args ...any) error { return broker.ErrInvalid.With(format, args...) }
