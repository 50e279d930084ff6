package tracing_test

import (
	"context"
	"fmt"
	"log"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/tracing"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// A program without a server traces its sends with its own provider.
func ExampleSetup() {
	ctx, spans := context.Background(), tracetest.NewSpanRecorder()
	c, err := client.OpenEmbedded(ctx, client.Options{})
	check(err)
	defer c.Close()
	_, err = admin.New(c).Apply(ctx, api.ApplyPlan{Definitions: broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("orders", false)}}})
	check(err)

	telemetry, err := tracing.Setup(ctx, tracing.Options{TracerProvider: sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans))})
	check(err)
	defer telemetry.Shutdown(ctx)
	_, err = c.WithTelemetry(telemetry).SendJSON(ctx, "orders", 42)
	check(err)

	check(telemetry.Flush(ctx))
	fmt.Println(spans.Ended()[0].Name())
	// Output: send orders
}
