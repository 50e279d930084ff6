package flow

import (
	"errors"
	"fmt"

	"parley/sdk/abi"
)

// Error is the failure of a step, a child or a wait for a signal.
type Error struct {
	Name    string // of the step, child or signal
	Reason  string // StepFailed, ChildFailed, ChildCancelled or Timeout
	Message string // only the text of the original error survives in the journal
}

// ErrTimeout matches, with errors.Is, the Error of a signal that did not come in time.
var ErrTimeout = errors.New("the signal did not come in time")

// Error names what failed.
func (e *Error) Error() string {
	switch e.Reason {
	case abi.RejectTimeout:
		return fmt.Sprintf("signal %q did not come in time", e.Name)
	case abi.RejectStep:
		return fmt.Sprintf("step %q failed: %s", e.Name, e.Message)
	}
	return fmt.Sprintf("child %q failed: %s", e.Name, e.Message)
}

// Is implements errors.Is for ErrTimeout.
func (e *Error) Is(target error) bool { return target == ErrTimeout && e.Reason == abi.RejectTimeout }

type fatal struct{ error }

func (f fatal) Unwrap() error { return f.error }

// Fatal marks the error of a step as one that no retry mends. The step fails at once, and Step returns its text as an *Error. Fatal(nil) is nil.
func Fatal(err error) error {
	if err == nil {
		return nil
	}
	return fatal{err}
}
