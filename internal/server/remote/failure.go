package remote

import (
	"errors"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
)

// failure is an error on its way to the command line, with all that decides its output and exit code.
type failure struct {
	Text        string
	Message     string // Text with the remedies that name flags
	Known       *broker.Error
	Interrupted bool
}

func (e *encoder) failureOf(err error) failure {
	if e.conceal != nil {
		err = e.conceal(err)
	}
	known, _ := errors.AsType[*broker.Error](err)
	return failure{Text: err.Error(), Message: convert.Error(err).Message, Known: known, Interrupted: errors.Is(err, api.ErrInterrupted)}
}

// Error implements error.
func (f *failure) Error() string { return f.Text }

// WithFlags is for convert.Error.
func (f *failure) WithFlags() string { return f.Message }

// Unwrap lets errors.Is and errors.As answer as they did on the host.
func (f *failure) Unwrap() (causes []error) {
	if f.Known != nil {
		causes = append(causes, f.Known)
	}
	if f.Interrupted {
		causes = append(causes, api.ErrInterrupted)
	}
	return causes
}
