// Command dialog is a workflow that reserves its input, and returns the service's next message.
package main

import (
	"time"

	"parley/sdk/flow"
)

func init() {
	flow.Handle(func(w *flow.Workflow, item string) (string, error) {
		stock := w.Dialog("stock", "Warehouse", flow.DialogOptions{Contract: "Stock", Lifetime: time.Hour})
		reply, err := stock.Request("reserve", item, 2*time.Hour)
		return reply.Type + " " + string(reply.Body), err
	})
}

func main() {}
