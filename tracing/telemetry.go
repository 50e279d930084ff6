package tracing

import (
	"context"

	"parley/internal/diagnose/observe"
	"parley/internal/hidden"
)

// Telemetry exports the spans and metrics of a client; pass it to WithTelemetry. It is safe for concurrent use.
type Telemetry struct {
	//lint:ignore U1000 package hidden reaches it by a method
	observer
	pipeline *Pipeline
}

type observer = hidden.Field[observe.Client]

// Setup starts the exporters that o configures, or returns ErrEndpoint. If the metrics address is in use, it only logs a warning.
func Setup(ctx context.Context, o Options) (*Telemetry, error) {
	pipeline, err := NewPipeline(ctx, PipelineOptions{Options: o})
	if err != nil {
		return nil, err
	}
	t := &Telemetry{pipeline: pipeline}
	*hidden.Of(t) = pipeline
	return t, nil
}

// Flush exports what has ended so far.
func (t *Telemetry) Flush(ctx context.Context) error { return t.pipeline.Flush(ctx) }

// Shutdown flushes, and stops the exporters.
func (t *Telemetry) Shutdown(ctx context.Context) error { return t.pipeline.Shutdown(ctx) }
