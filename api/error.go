package api

import (
	"errors"
	"strings"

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

// NewError converts err. Unlike err.Error(), its Message includes remedies that name flags of the command line.
func NewError(err error) Error {
	e := Error{Code: "Failed", Message: withFlags(err), Exit: broker.ExitCode(err)}
	var known *broker.Error
	switch {
	case errors.As(err, &known):
		e.Code, e.Number = known.Reason, known.Number
	case errors.Is(err, ErrInterrupted):
		e.Code = "Interrupted"
	}
	return e
}

// withFlags returns the text of err for the command line.
func withFlags(err error) string {
	var reworded interface {
		error
		WithFlags() string
	}
	var known *broker.Error
	switch {
	case errors.As(err, &reworded):
		return strings.Replace(err.Error(), reworded.Error(), reworded.WithFlags(), 1)
	case errors.As(err, &known):
		whole := *known
		whole.Hint = "" // so that Error omits nothing
		return strings.Replace(err.Error(), known.Error(), whole.Error(), 1)
	}
	return err.Error()
}
