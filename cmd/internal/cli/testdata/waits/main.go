// Command waits is a workflow that waits for the signal go.
package main

import (
	"time"

	"parley/sdk/flow"
)

func init() {
	flow.Handle(func(w *flow.Workflow, _ any) (any, error) { return flow.Signal[any](w, "go", time.Hour) })
}

func main() {}
