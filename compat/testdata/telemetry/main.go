// Command telemetry is a plugin that uses the OpenTelemetry API, for the SDK of a release. handler.ts does the same.
package main

import (
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"parley/sdk"
	_ "parley/sdk/otel"
)

var (
	paid, _  = otel.Meter("shop").Int64Counter("orders.paid")
	items, _ = otel.Meter("shop").Int64Histogram("orders.items", metric.WithExplicitBucketBoundaries(3, 7))
)

func init() { sdk.Handle(handle) }

func main() {}

func handle(u *sdk.Unit) error {
	ctx, span := otel.Tracer("shop").Start(u.Context(), "charge the card")
	defer span.End()
	span.SetAttributes(attribute.String("customer", "Ada Lovelace"))
	span.AddEvent("card accepted")
	paid.Add(ctx, 2, metric.WithAttributes(attribute.String("plan", "gold")))
	items.Record(ctx, 5)
	return u.Send("out", sdk.Outgoing{Body: []byte("charged")})
}
