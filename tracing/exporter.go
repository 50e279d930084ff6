package tracing

import (
	"context"

	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetricgrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
)

// exportSpans sends a batch to Options.Exporter and to the collector.
func (t *Pipeline) exportSpans(batch []finishedSpan, bytes int) {
	if t.exporter != nil {
		t.spansExported(len(batch), t.exportWhole(batch), nil)
	}
	if t.otlp == nil {
		return
	}
	t.pipe.requests.start(bytes, func() {
		t.pipe.sendSplitting(batch, t.uploadSpans, func(spans int, err error) { t.spansExported(spans, err, t.pipe.requests.to) })
		t.pipe.requests.probeWhileFailing(func(ctx context.Context) error { return t.uploadSpans(ctx, nil) })
	})
}

// spansExported counts what a request has lost. to is nil unless that went to a collector.
func (t *Pipeline) spansExported(spans int, err error, to *endpoint) {
	if lost := failureOf(err).lost(spans); lost > 0 {
		t.failed.Add(int64(lost))
		t.trouble.export(t.life, "spans could not be exported and are dropped", err, to)
	} else if err != nil {
		t.trouble.say(collectorWarns, err)
	}
}

// collectorWarns is logged for a partial success that rejects nothing.
const collectorWarns = "the collector has accepted a request with a warning"

func (t *Pipeline) uploadSpans(ctx context.Context, batch []finishedSpan) error {
	request, err := requestOf(batch)
	if err != nil {
		return err
	}
	return t.otlp.UploadTraces(ctx, request)
}

func (t *Pipeline) exportWhole(batch []finishedSpan) error {
	ctx, cancel := context.WithTimeout(t.life, t.exportLimit)
	defer cancel()
	spans := make([]sdktrace.ReadOnlySpan, len(batch))
	for i := range batch {
		spans[i] = batch[i].whole
	}
	return t.exporter.ExportSpans(ctx, spans)
}

// spanClient makes the OTLP client of spans. It connects lazily and reconnects by itself.
func (e *endpoint) spanClient(lines *trouble) otlptrace.Client {
	if e.grpc {
		return otlptracegrpc.NewClient(otlptracegrpc.WithEndpointURL(e.of(signalTraces)), otlptracegrpc.WithRetry(otlptracegrpc.RetryConfig{}),
			otlptracegrpc.WithDialOption(dialOptions()...))
	}
	return otlptracehttp.NewClient(otlptracehttp.WithEndpointURL(e.of(signalTraces)), otlptracehttp.WithRetry(otlptracehttp.RetryConfig{}),
		otlptracehttp.WithHTTPClient(e.httpClient(signalTraces, lines)), otlptracehttp.WithTLSClientConfig(nil))
}

// metricExporter makes the OTLP exporter of metrics. It overrides the variables for temporality and aggregation, which counted cannot follow; see
// deltas. It retries nothing, because the next export makes up for a lost one.
func (e *endpoint) metricExporter(ctx context.Context, lines *trouble) (sdkmetric.Exporter, error) {
	if e.grpc {
		return otlpmetricgrpc.New(ctx, otlpmetricgrpc.WithEndpointURL(e.of(signalMetrics)), otlpmetricgrpc.WithRetry(otlpmetricgrpc.RetryConfig{}),
			otlpmetricgrpc.WithDialOption(dialOptions()...),
			otlpmetricgrpc.WithTemporalitySelector(sdkmetric.DefaultTemporalitySelector), otlpmetricgrpc.WithAggregationSelector(sdkmetric.DefaultAggregationSelector))
	}
	return otlpmetrichttp.New(ctx, otlpmetrichttp.WithEndpointURL(e.of(signalMetrics)), otlpmetrichttp.WithRetry(otlpmetrichttp.RetryConfig{}),
		otlpmetrichttp.WithHTTPClient(e.httpClient(signalMetrics, lines)), otlpmetrichttp.WithTLSClientConfig(nil),
		otlpmetrichttp.WithTemporalitySelector(sdkmetric.DefaultTemporalitySelector), otlpmetrichttp.WithAggregationSelector(sdkmetric.DefaultAggregationSelector))
}
