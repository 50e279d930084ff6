// A workflow that catches the typed error of its step.
package main

import (
	"errors"

	"parley/sdk/flow"
)

type cardError struct{ Code string }

func (*cardError) Error() string { return "no funds" }

func init() {
	flow.Handle(func(w *flow.Workflow, _ any) (string, error) {
		_, err := flow.Step(w, "charge", func(*flow.Context) (any, error) { return nil, flow.Fatal(&cardError{"declined"}) })
		if card, ok := errors.AsType[*cardError](err); ok {
			return card.Code, nil
		}
		return "", err
	})
}

func main() {}
