// Command customer names the customer of each message on its attempt's span, and dead-letters those of c-17.
package main

import (
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"parley/sdk"
)

func init() {
	sdk.Handle(func(u *sdk.Unit) error {
		customer := string(u.Message(0).Body())
		trace.SpanFromContext(u.Context()).SetAttributes(attribute.String("customer", customer))
		defer u.Span("charge")()
		if customer == "c-17" {
			return sdk.DeadLetter("Declined", "the card has expired")
		}
		return nil
	})
}

func main() {}
