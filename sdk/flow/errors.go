package flow

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"parley/sdk/abi"
	"parley/sdk/internal/cause"
)

// Error is the failure of a step, a child or a wait for a signal.
type Error struct {
	Name    string // of the step, child or signal
	Reason  string // StepFailed, ChildFailed, ChildCancelled or Timeout
	Message string // the text of the original error
	Code    string // the first code among its causes, or ""
	Cause   *Cause // the original error; nil if only its text is known
}

// EncodeCause returns the Cause of err as JSON, which api.Settlement takes. Steps and handlers only need to return their error.
func EncodeCause(err error) string { return cause.Encode(err) }

// Unwrap returns the Cause.
func (e *Error) Unwrap() error {
	if e.Cause == nil {
		return nil
	}
	return e.Cause
}

// encodeFailure gives the host the cause of the error that ends the function, and returns its message.
func (w *Workflow) encodeFailure(err error) []byte {
	if h := w.currentHost(); h != nil {
		_, _ = h.Do(abi.Command{Kind: abi.DoCause, Data: []byte(cause.Encode(err))}) // without it, the failure still has its message
	}
	return []byte(err.Error())
}

// decodeFailure returns the error of a NextReject.
func decodeFailure(name string, outcome *abi.Instruction) *Error {
	reason, encoded, hasCause := strings.Cut(outcome.Text, "\n")
	e := &Error{Name: name, Reason: reason, Message: string(outcome.Data)}
	if hasCause {
		_ = json.Unmarshal([]byte(encoded), &e.Cause) // the host has checked it
	}
	for c := e.Cause; c != nil && e.Code == ""; c = c.Cause {
		e.Code = c.Code
	}
	return e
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

// Fatal marks the error of a step as one that no retry can fix. The step fails at once, and Step returns it in an *Error. Fatal(nil) is
// nil.
func Fatal(err error) error {
	if err == nil {
		return nil
	}
	return fatal{err}
}
