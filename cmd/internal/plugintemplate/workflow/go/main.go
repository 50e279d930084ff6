// The workflow newplugin.
package main

import (
	"fmt"
	"time"

	"parley/sdk/flow"
)

type order struct {
	Total int `json:"total"`
}

// Calls, SQL and sends belong inside steps. The code between them runs again after a restart, with their recorded results.
func fulfil(w *flow.Workflow, o order) (string, error) {
	w.Undo("refund", func(*flow.Context) error {
		fmt.Println("refunding", o.Total)
		return nil
	})
	charged, err := flow.Step(w, "charge", func(*flow.Context) (int, error) { return o.Total, nil }, flow.Attempts(5))
	if err != nil {
		return "", err
	}
	if _, err := flow.Signal[any](w, "approved", 72*time.Hour); err != nil {
		return "", err
	}
	return flow.Step(w, "ship", func(*flow.Context) (string, error) { return fmt.Sprint("shipped for ", charged), nil })
}

func init() { flow.Handle(fulfil) }

// The host calls the handler, not main.
func main() {}
