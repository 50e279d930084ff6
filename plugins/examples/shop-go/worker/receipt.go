package main

import (
	"encoding/json"

	"parley/sdk"
)

// receipt is a plain job: nil completes it, and an error retries it.
func receipt(u *sdk.Unit, m sdk.Message) error {
	var order Order
	if err := m.JSON(&order); err != nil {
		return sdk.DeadLetter("MalformedJSON", err.Error())
	}
	u.Log(sdk.Info, "sending a receipt to "+order.Email)
	result, err := json.Marshal("Thank you for " + formatPrice(order.Cents))
	if err != nil {
		return err
	}
	return u.SetResult(result)
}
