// Command traced runs package checkout against the server whose URL is the message's body.
package main

import (
	"parley/sdk"
	"parley/sdk/http/vendortest/internal/checkout"
)

func init() {
	sdk.Handle(func(u *sdk.Unit) error {
		checkout.Run(u.Context(), string(u.Message(0).Body()))
		return nil
	})
}

func main() {}
