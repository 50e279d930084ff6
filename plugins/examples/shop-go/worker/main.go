// Command worker is the plugin with the shop's workflows and jobs.
package main

import (
	"database/sql"
	"fmt"

	"parley/sdk"
	"parley/sdk/flow"
	_ "parley/sdk/sql"
)

// Each statement runs in the transaction of its attempt.
var db, _ = sql.Open("parley", "shop")

// Each key is a message type: parley job start shop --type checkout
var handlers = sdk.ByType{"checkout": flow.Handler(checkout), "receipt": receipt, "ship": flow.Handler(ship)}

func init() { sdk.Handle(handlers.Handle) }

// The host calls the handlers, not main.
func main() {}

// Order is the body of a job.
type Order struct {
	Email   string `json:"email"`
	Item    string `json:"item"`
	Country string `json:"country,omitempty"`
	Cents   int    `json:"cents"`
}

func formatPrice(cents int) string { return fmt.Sprintf("$%.2f", float64(cents)/100) }
