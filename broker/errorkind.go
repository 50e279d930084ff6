package broker

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// ErrorKind classifies an error, so that each front end can map it to its own statuses.
type ErrorKind string

// The kinds of errors.
const (
	ErrorInvalid         ErrorKind = "invalid"         // the request is wrong; repeating it cannot help
	ErrorNotFound        ErrorKind = "not_found"       // it names something that does not exist
	ErrorConflict        ErrorKind = "conflict"        // the current state does not allow it
	ErrorTooLarge        ErrorKind = "too_large"       // it exceeds a size limit
	ErrorQuota           ErrorKind = "quota"           // the entity or the server is full
	ErrorUnavailable     ErrorKind = "unavailable"     // the broker cannot serve it now; retry later
	ErrorOutcomeUnknown  ErrorKind = "outcome_unknown" // it may or may not have been done
	ErrorUnauthenticated ErrorKind = "unauthenticated" // the caller has no valid credentials
	ErrorForbidden       ErrorKind = "forbidden"       // the caller may not do it
	ErrorCanceled        ErrorKind = "canceled"        // the context ended first
	ErrorInternal        ErrorKind = "internal"        // anything else
)

// KindOf returns the kind of the Error that err wraps. Other errors are ErrorCanceled or ErrorInternal, and nil has the kind "".
func KindOf(err error) ErrorKind {
	var e *Error
	switch {
	case err == nil:
		return ""
	case errors.As(err, &e) && e.Kind != "":
		return e.Kind
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return ErrorCanceled
	}
	return ErrorInternal
}

// WithHint returns the same error with a remedy appended to its text and stored in Hint. Use it for remedies that name a command or a flag.
// The format starts with the punctuation that joins it to the text, as in ": run parley queue enable" or " (send --session)".
func (e *Error) WithHint(format string, args ...any) *Error {
	c, joined := *e, fmt.Sprintf(format, args...)
	c.Text, c.vague = e.Text+joined, false
	c.Hint = strings.TrimLeft(joined, hintPunctuation)
	if strings.HasPrefix(joined, " (") {
		c.Hint = strings.TrimSuffix(c.Hint, ")")
	}
	return &c
}

// hintPunctuation is what may stand between the text of an error and its hint.
const hintPunctuation = ":;,. ("

// Explain splits the text of err into what happened and the hint, if it has one. The detail omits the error's reason or number.
func Explain(err error) (detail, hint string) {
	var e *Error
	if !errors.As(err, &e) {
		return err.Error(), ""
	}
	return strings.Replace(err.Error(), e.Error(), e.detail(), 1), e.Hint
}

// detail is Text without the hint and its punctuation.
func (e *Error) detail() string {
	at := strings.LastIndex(e.Text, e.Hint)
	if e.Hint == "" || at < 0 {
		return e.Text
	}
	before, after := e.Text[:at], e.Text[at+len(e.Hint):]
	if strings.HasSuffix(before, " (") {
		return strings.TrimSuffix(before, " (") + strings.TrimPrefix(after, ")")
	}
	return strings.TrimRight(before, hintPunctuation) + after
}
