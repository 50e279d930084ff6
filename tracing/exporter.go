package tracing

import (
	"context"
	"regexp"
	"strconv"

	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetricgrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
)

// exportSpans sends a batch to every exporter. It counts failed spans and logs them at a limited rate.
func (t *Telemetry) exportSpans(life context.Context, batch []finishedSpan) {
	for _, e := range t.exporters {
		if err := t.exportTo(life, e, batch); err != nil {
			t.failed.Add(int64(min(len(batch), rejected(err, len(batch)))))
			t.trouble.export(life, "spans could not be exported and are dropped", err, t.spansTo)
		}
	}
}

func (t *Telemetry) exportTo(life context.Context, e sdktrace.SpanExporter, batch []finishedSpan) error {
	ctx, cancel := context.WithTimeout(life, t.exportLimit)
	defer cancel()
	if t.direct != nil { // it has the client of e, which is the only exporter
		return t.direct.upload(ctx, batch)
	}
	spans := make([]sdktrace.ReadOnlySpan, len(batch))
	for i := range batch {
		spans[i] = batch[i].whole
	}
	return e.ExportSpans(ctx, spans)
}

// partial matches the exporters' error for a partially accepted batch, which has no exported type.
var partial = regexp.MustCompile(`OTLP partial success: (?s:.*) \((\d+) spans rejected\)`)

// rejected returns how many of a batch's n spans were lost according to err.
func rejected(err error, n int) int {
	if found := partial.FindStringSubmatch(err.Error()); found != nil {
		if few, err := strconv.Atoi(found[1]); err == nil {
			return few
		}
	}
	return n
}

// spanClient makes the OTLP client of spans. It connects lazily and reconnects by itself.
func (e *endpoint) spanClient(retry bool) otlptrace.Client {
	overGRPC := []otlptracegrpc.Option{otlptracegrpc.WithEndpointURL(e.of(signalTraces))}
	overHTTP := []otlptracehttp.Option{otlptracehttp.WithEndpointURL(e.of(signalTraces))}
	if !retry {
		overGRPC = append(overGRPC, otlptracegrpc.WithRetry(otlptracegrpc.RetryConfig{}))
		overHTTP = append(overHTTP, otlptracehttp.WithRetry(otlptracehttp.RetryConfig{}))
	}
	if e.grpc {
		return otlptracegrpc.NewClient(overGRPC...)
	}
	return otlptracehttp.NewClient(overHTTP...)
}

// metricExporter makes the OTLP exporter of metrics. It overrides the variables for temporality and aggregation, which counted cannot follow.
func (e *endpoint) metricExporter(ctx context.Context) (sdkmetric.Exporter, error) {
	if e.grpc {
		return otlpmetricgrpc.New(ctx, otlpmetricgrpc.WithEndpointURL(e.of(signalMetrics)),
			otlpmetricgrpc.WithTemporalitySelector(sdkmetric.DefaultTemporalitySelector), otlpmetricgrpc.WithAggregationSelector(sdkmetric.DefaultAggregationSelector))
	}
	return otlpmetrichttp.New(ctx, otlpmetrichttp.WithEndpointURL(e.of(signalMetrics)),
		otlpmetrichttp.WithTemporalitySelector(sdkmetric.DefaultTemporalitySelector), otlpmetrichttp.WithAggregationSelector(sdkmetric.DefaultAggregationSelector))
}
