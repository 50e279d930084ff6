package convert

import (
	"errors"
	"strings"

	"parley/api"
	"parley/broker"
)

// Error converts err. Unlike err.Error(), its Message includes remedies that name flags of the command line.
func Error(err error) api.Error {
	e := api.Error{Code: "Failed", Message: withFlags(err), Exit: broker.ExitCode(err)}
	if known, ok := errors.AsType[*broker.Error](err); ok {
		e.Code, e.Number = known.Reason, known.Number
	} else if errors.Is(err, api.ErrInterrupted) {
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
