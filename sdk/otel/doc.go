// Package otel makes the OpenTelemetry API work inside a plugin: the host exports what otel.Tracer and otel.Meter record. When Parley builds a plugin
// that uses that API, it adds this package. Start from the attempt's context:
//
//	ctx, span := otel.Tracer("shop").Start(u.Context(), "charge")
//	defer span.End()
//
// A measurement with attribute.Bool("parley.on_commit", true) counts only if its attempt commits.
//
// A plugin that sets a global provider of its own keeps it.
//
// A plain go build, or a go test with sdk.Fake, needs this import:
//
//	import _ "parley/sdk/otel"
package otel
