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

// exportSpans sends a batch to Options.Exporter and to the collector.
func (t *Telemetry) exportSpans(batch []finishedSpan, bytes int) {
	done := func(spans int, err error, to *endpoint) {
		if err != nil {
			t.failed.Add(int64(rejected(err, spans)))
			t.trouble.export(t.life, "spans could not be exported and are dropped", err, to)
		}
	}
	if t.exporter != nil {
		done(len(batch), t.exportWhole(batch), nil)
	}
	if t.otlp == nil {
		return
	}
	t.pipe.requests.start(bytes, func() {
		t.pipe.sendSplitting(batch, t.uploadSpans, func(spans int, err error) { done(spans, err, t.pipe.requests.to) })
		t.pipe.requests.probeWhileFailing(func(ctx context.Context) error { return t.uploadSpans(ctx, nil) })
	})
}

func (t *Telemetry) uploadSpans(ctx context.Context, batch []finishedSpan) error {
	request, err := requestOf(batch)
	if err != nil {
		return err
	}
	return t.otlp.UploadTraces(ctx, request)
}

func (t *Telemetry) exportWhole(batch []finishedSpan) error {
	ctx, cancel := context.WithTimeout(t.life, t.exportLimit)
	defer cancel()
	spans := make([]sdktrace.ReadOnlySpan, len(batch))
	for i := range batch {
		spans[i] = batch[i].whole
	}
	return t.exporter.ExportSpans(ctx, spans)
}

// partial matches the exporters' error for a partially accepted batch, which has no exported type.
var partial = regexp.MustCompile(`OTLP partial success: (?s:.*) \((\d+) [a-z ]+ rejected\)`)

// rejected returns how many of a batch's n items were lost according to err.
func rejected(err error, n int) int {
	if found := partial.FindStringSubmatch(err.Error()); found != nil {
		if few, err := strconv.Atoi(found[1]); err == nil {
			return min(few, n)
		}
	}
	return n
}

// spanClient makes the OTLP client of spans. It connects lazily and reconnects by itself.
func (e *endpoint) spanClient() otlptrace.Client {
	if e.grpc {
		return otlptracegrpc.NewClient(otlptracegrpc.WithEndpointURL(e.of(signalTraces)), otlptracegrpc.WithRetry(otlptracegrpc.RetryConfig{}),
			otlptracegrpc.WithDialOption(reconnectSoon()))
	}
	return otlptracehttp.NewClient(otlptracehttp.WithEndpointURL(e.of(signalTraces)), otlptracehttp.WithRetry(otlptracehttp.RetryConfig{}))
}

// metricExporter makes the OTLP exporter of metrics. It overrides the variables for temporality and aggregation, which counted cannot follow.
func (e *endpoint) metricExporter(ctx context.Context) (sdkmetric.Exporter, error) {
	if e.grpc {
		return otlpmetricgrpc.New(ctx, otlpmetricgrpc.WithEndpointURL(e.of(signalMetrics)), otlpmetricgrpc.WithDialOption(reconnectSoon()),
			otlpmetricgrpc.WithTemporalitySelector(sdkmetric.DefaultTemporalitySelector), otlpmetricgrpc.WithAggregationSelector(sdkmetric.DefaultAggregationSelector))
	}
	return otlpmetrichttp.New(ctx, otlpmetrichttp.WithEndpointURL(e.of(signalMetrics)),
		otlpmetrichttp.WithTemporalitySelector(sdkmetric.DefaultTemporalitySelector), otlpmetrichttp.WithAggregationSelector(sdkmetric.DefaultAggregationSelector))
}
