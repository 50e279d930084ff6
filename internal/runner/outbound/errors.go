package outbound

import (
	"context"
	"errors"
	"fmt"
)

// Why a call has no response. No error names more of a URL than its scheme, host and port.
var (
	ErrInvalid     = errors.New("invalid request")
	ErrDenied      = errors.New("denied")
	ErrTooLarge    = errors.New("too large")
	ErrUnreachable = errors.New("unreachable") // nothing was sent
	ErrNoResponse  = errors.New("no response") // the request may have taken effect

	// ErrCircuitOpen is an ErrUnreachable of a call that was not even tried.
	ErrCircuitOpen = fmt.Errorf("%w: the circuit breaker is open", ErrUnreachable)
)

// MissingGrantError is the ErrDenied of a URL that no grant covers.
type MissingGrantError struct{ Origin string }

// Error names the capability to add.
func (e *MissingGrantError) Error() string {
	return "the plugin lacks the capability http:" + e.Origin
}

// Unwrap returns ErrDenied.
func (e *MissingGrantError) Unwrap() error { return ErrDenied }

// limitError is an error that one of Limits has caused.
type limitError struct {
	error
	key string
}

func (e limitError) Unwrap() error { return e.error }

// ExceededLimit returns the config key of the limit that caused err, such as http_open, or "".
func ExceededLimit(err error) string {
	limit, _ := errors.AsType[limitError](err)
	return limit.key
}

func tooLarge(key, format string, args ...any) error {
	return limitError{fmt.Errorf("%w: %s", ErrTooLarge, fmt.Sprintf(format, args...)), key}
}

// StoppedError is the error with which an interceptor ended an attempt.
type StoppedError struct{ Err error }

// Error is that of the interceptor.
func (e *StoppedError) Error() string { return e.Err.Error() }

// Unwrap returns the interceptor's error.
func (e *StoppedError) Unwrap() error { return e.Err }

// errorType classifies err for the attribute error.type of a span.
func errorType(err error) string {
	switch {
	case errors.Is(err, ErrCircuitOpen):
		return "circuit_open"
	case errors.Is(err, ErrUnreachable):
		return "unreachable"
	case errors.Is(err, ErrDenied):
		return "denied"
	case errors.Is(err, ErrTooLarge):
		return "too_large"
	case errors.Is(err, context.Canceled):
		return "canceled"
	}
	return "no_response"
}
