// Command tenantflow is a workflow that awaits a signal, and then a child in the queue that the signal names.
package main

import (
	"time"

	"parley/sdk/flow"
)

func init() {
	flow.Handle(func(w *flow.Workflow, isChild bool) (string, error) {
		if isChild {
			return "from the child", nil
		}
		queue, err := flow.Signal[string](w, "go", time.Hour)
		if err != nil {
			return "", err
		}
		return flow.Child[string](w, "child", queue, true).Wait()
	})
}

func main() {}
