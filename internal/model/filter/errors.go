package filter

import (
	"errors"
	"fmt"

	"parley/internal/text/english"
)

// ErrLimit is returned for a rule that exceeds a length or count limit. The text names the limit.
var ErrLimit = errors.New("it is beyond the limit of a rule")

// Limits of a rule (RU-6), in characters and in statements.
const (
	MaxName       = 50
	MaxText       = 1024
	MaxStatements = 32
)

// SyntaxError is returned for a filter or an action that cannot be parsed.
type SyntaxError struct {
	Line, Column int    // position, in characters from 1
	Found        string // the text found there
	Expected     string // what is allowed there
}

// Error gives the position, what was found and what was expected.
func (e *SyntaxError) Error() string {
	return fmt.Sprintf("line %d, column %d: found %s, expected %s", e.Line, e.Column, e.Found, e.Expected)
}

// Reasons of the dead letter that a Failure makes.
const (
	FilterException     = "FilterException"
	RuleActionException = "RuleActionException"
)

// Failure is returned when a filter or an action that was compiled cannot be applied to a message. The message is the subscription's dead letter
// then, with this reason and description, unless the subscription says otherwise (RU-17).
type Failure struct {
	Reason      string // FilterException or RuleActionException
	Description string // which part failed, the values it saw, and why

	isMismatch bool // a test for equality has met two types
}

// Error is the reason with the description.
func (f *Failure) Error() string { return f.Reason + ": " + f.Description }

// fail returns the Failure of a filter's node n. An action replaces the reason with its own.
func fail(n *node, format string, args ...any) error {
	return &Failure{Reason: FilterException, Description: english.FirstRunes(n.String(), 2*longestShown) + ": " + fmt.Sprintf(format, args...)}
}

// failureOf returns an evaluation error as the *Failure that it always is.
func failureOf(err error) *Failure {
	if f := new(Failure); errors.As(err, &f) {
		return f
	}
	return &Failure{Reason: FilterException, Description: err.Error()}
}
