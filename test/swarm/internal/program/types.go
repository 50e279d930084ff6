package program

import (
	"cmp"
	"fmt"

	"parley/sdk/flow"
)

const defaultType = "DEFAULT"

// Types are the message types that a workflow queue has a function for.
var Types = []string{defaultType, "order.placed", "billing/refund"}

// Function returns the workflow of one message type. It fails a program of another type, which the checker then reports.
func (in Interpreter) Function(messageType string) func(*flow.Workflow, Program) (Mark, error) {
	return func(w *flow.Workflow, p Program) (Mark, error) {
		if want := cmp.Or(p.Type, defaultType); messageType != want || w.Type() != want {
			return Mark{}, fmt.Errorf("%s of the type %s reached the function of %s as %s", p.ID, want, messageType, w.Type())
		}
		return in.Run(w, p)
	}
}
