// Command order is a workflow for tests. Its input is an address, and it cannot ship to "nowhere". For "island" it catches a failed step.
package main

import (
	"errors"
	"time"

	"parley/sdk/flow"
)

func fulfil(w *flow.Workflow, address string) (string, error) {
	w.Undo("refund", func(*flow.Context) error { return nil })
	if _, err := flow.Step(w, "charge", func(*flow.Context) (bool, error) { return true, nil }); err != nil {
		return "", err
	}
	if address == "island" {
		_, _ = flow.Step(w, "insure", func(*flow.Context) (bool, error) { return false, errors.New("too far") }, flow.Attempts(1))
	}
	w.Sleep("cool off", 50*time.Millisecond)
	return flow.Step(w, "ship", func(*flow.Context) (string, error) {
		if address == "nowhere" {
			return "", errors.New("no courier goes there")
		}
		return "shipped", nil
	}, flow.Attempts(2))
}

func init() { flow.Handle(fulfil) }

func main() {}
