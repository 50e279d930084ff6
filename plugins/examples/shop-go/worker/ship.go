package main

import (
	"encoding/json"

	"parley/sdk"
	"parley/sdk/flow"
)

// parley.yaml has the API's URL, allows calls to it, and names the variable with its key.
func ship(w *flow.Workflow, order Order) (string, error) {
	return flow.Step(w, "book", func(step *flow.Context) (string, error) {
		u := step.Unit()
		key, err := u.Secret("SHIPPING_KEY")
		if err != nil {
			return "", err
		}
		body, err := json.Marshal(map[string]string{"email": order.Email})
		if err != nil {
			return "", err
		}
		response, err := u.HTTP(sdk.Request{
			Method: "POST",
			URL:    u.Config("shipping_url") + "/shipments",
			Header: sdk.Header{"Authorization": {"Bearer " + key}, "Content-Type": {"application/json"}, "Idempotency-Key": {step.Key()}},
			Body:   body,
		})
		if err != nil {
			return "", err
		}
		return string(response.Body), response.Err()
	}, flow.Attempts(5))
}
