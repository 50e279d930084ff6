package tracing

import (
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/spantext"
)

func TestAGuestsSpansAreATree(t *testing.T) {
	for _, ownProvider := range []bool{false, true} {
		kept := tracetest.NewInMemoryExporter()
		b := setup(t, func(o *PipelineOptions) {
			if o.Exporter = kept; ownProvider {
				o.TracerProvider = sdktrace.NewTracerProvider(sdktrace.WithSyncer(kept))
			}
		})
		b.kept = kept
		b.deliver([]broker.Message{message("m1", 0, nil)}, host.Result{
			Attributes: []attribute.KeyValue{attribute.String("customer", "c-1"), attr.Outcome.String("forged")},
			Spans: []host.GuestSpan{
				{Name: "outer", ID: [8]byte{7}, OK: true, Events: []host.GuestEvent{{Name: "retry"}, {Link: producer}}},
				{Name: "inner", Parent: 1, Kind: 3, Scope: "shop", Failed: true, Error: "declined", Attributes: []attribute.KeyValue{attribute.Int("amount", 5)}},
			},
			Calls:      []model.HTTPCall{{Method: "POST", Span: 2, SpanID: [8]byte{1}}},
			Statements: []model.SQLCall{{Database: "shop", Text: "select 1", Span: 1}},
		}, model.Committed)
		for child, parent := range map[string]string{"outer": "guest stock", "inner": "outer", "POST": "inner", "SELECT shop": "outer"} {
			if b.named(child).Parent.SpanID() != b.named(parent).SpanContext.SpanID() {
				t.Errorf("%s is not a child of %s", child, parent)
			}
		}
		outer, inner, process := b.named("outer"), b.named("inner"), b.named("process orders")
		if outer.Status.Code != codes.Ok || len(outer.Events) != 1 || len(outer.Links) != 1 || !ownProvider && outer.SpanContext.SpanID() != (trace.SpanID{7}) {
			t.Errorf("outer: %+v", outer)
		}
		if inner.SpanKind != trace.SpanKindClient || inner.Status.Description != "declined" || inner.InstrumentationScope.Name != "shop" || value(inner, "amount") != "5" {
			t.Errorf("inner: %+v", inner)
		}
		if value(process, "customer") != "c-1" || strings.Contains(fmt.Sprint(process.Attributes), "forged") {
			t.Errorf("process: %v", process.Attributes)
		}
	}
}

func TestAGuestsRootSpanLinksAndCountsOfDrops(t *testing.T) {
	b := setup(t, nil)
	b.waiting.add("stock", maxWaitingBytes) // which holds only for quick commits
	events := []host.GuestEvent{{Link: producer, Tracestate: "a=1", DroppedAttributes: 5}}
	lines := append([]model.LogLine{{Level: int(slog.LevelError), Text: "declined"}}, make([]model.LogLine, maxEvents)...)
	b.deliver([]broker.Message{message("m1", 0, nil)}, host.Result{Logs: lines, Spans: []host.GuestSpan{
		{Name: "root", TraceID: [16]byte{9}}, {Name: "child", TraceID: [16]byte{9}, Parent: 1, DroppedAttributes: 3, DroppedEvents: 4, Events: events},
	}}, model.RolledBack)
	root, child := b.named("root"), b.named("child")
	if root.Parent.IsValid() || !root.Links[0].SpanContext.Equal(b.named("guest stock").SpanContext) || !child.Parent.Equal(root.SpanContext) {
		t.Errorf("root: %+v", root)
	}
	link := child.Links[0]
	if got := fmt.Sprint(child.SpanContext.TraceID()[0], child.DroppedAttributes, child.DroppedEvents, link.DroppedAttributeCount, link.SpanContext.TraceState()); got != "9 3 4 5 a=1" {
		t.Errorf("child: %s", got)
	}
	if process := b.named("process orders"); spantext.EventText(process.Events[1]) != "declined" || process.DroppedEvents != 1 {
		t.Errorf("the first line is %v, and %d were dropped", process.Events[1], process.DroppedEvents)
	}
}

func TestAPluginsWaitingSpansAreBounded(t *testing.T) {
	b := setup(t, nil)
	deliver := func(id string) {
		b.deliver([]broker.Message{message(id, 0, nil)}, host.Result{Spans: []host.GuestSpan{{Name: id}}, Calls: []model.HTTPCall{{Method: "GET", Span: 1}}}, model.Committed)
	}
	b.waiting.add("stock", maxWaitingBytes)
	deliver("dropped")
	b.waiting.add("stock", -maxWaitingBytes)
	deliver("kept")
	if all := fmt.Sprint(names(b.spans())); strings.Contains(all, "dropped") || !strings.Contains(all, "kept") || strings.Count(all, "GET") != 2 {
		t.Errorf("exported %s", all)
	}
	if b.ofPlugins.Load() != 1 || len(b.waiting.byPlugin) != 0 {
		t.Errorf("%d were dropped, and %v still wait", b.ofPlugins.Load(), b.waiting.byPlugin)
	}
}

func measured(kind, name string, value float64, attributes ...attribute.KeyValue) host.GuestSeries {
	return host.GuestSeries{Kind: kind, Name: name, Values: []float64{value}, Attributes: attributes}
}

func TestAGuestsMetricsAreExportedAndCannotPassForParleys(t *testing.T) {
	b := setup(t, func(o *PipelineOptions) { o.Prometheus = "127.0.0.1:0" })
	latency := measured("histogram", "http.client.request.duration", 0.7)
	latency.Unit, latency.Bounds = "s", []float64{0.5, 1}
	for range 2 {
		b.deliver([]broker.Message{message("m1", 0, nil)}, host.Result{Telemetry: &host.GuestTelemetry{Dropped: 13, Trimmed: 3, DroppedLines: 4, Metrics: []host.GuestSeries{
			measured("counter", "orders.paid", 2, attribute.String("parley_plugin", "other"), attribute.String("plan", "pro")),
			measured("gauge", "depth", 7), measured("updowncounter", "open", -1), latency,
			measured("counter", "parley_attempts", 100), measured("histogram", "depth", 1),
		}}}, model.Committed)
	}
	const own = `messaging_destination_name="orders",parley_plugin="stock",`
	text := page(t, b)
	for _, want := range []string{
		`orders_paid_total{` + own + `plan="pro",service_namespace="shop"} 4`,
		`depth{` + own + `service_namespace="shop"} 7`,
		`open{` + own + `service_namespace="shop"} -2`,
		`plugin_http_client_request_duration_seconds_bucket{` + own + `service_namespace="shop",le="1"} 2`,
		`plugin_parley_attempts_total{` + own + `service_namespace="shop"} 200`,
		`parley_telemetry_dropped_total{parley_reason="plugin_limit",service_namespace="shop"} 24`,
		`parley_telemetry_dropped_total{parley_reason="span_limit",service_namespace="shop"} 6`,
		`parley_telemetry_dropped_total{parley_reason="log_limit",service_namespace="shop"} 8`,
	} {
		if !strings.Contains(text, "\n"+want+"\n") {
			t.Errorf("the endpoint lacks %s", want)
		}
	}
}

func TestAGuestsMetricsReachTheCallersProvider(t *testing.T) {
	reader := sdkmetric.NewManualReader()
	b := setup(t, func(o *PipelineOptions) { o.MeterProvider = sdkmetric.NewMeterProvider(sdkmetric.WithReader(reader)) })
	b.metrics.guests.record("orders", "stock", &host.GuestTelemetry{Metrics: []host.GuestSeries{measured("counter", "paid", 2)}})
	var all metricdata.ResourceMetrics
	if err := reader.Collect(t.Context(), &all); err != nil {
		t.Fatal(err)
	}
	for _, of := range all.ScopeMetrics {
		if sum, ok := of.Metrics[0].Data.(metricdata.Sum[float64]); of.Scope.Name == guestScope && ok && sum.DataPoints[0].Value == 2 {
			return
		}
	}
	t.Errorf("collected %+v", all)
}

func TestAPluginsSeriesAreBoundedUntilItIsReplaced(t *testing.T) {
	b := setup(t, func(o *PipelineOptions) { o.Prometheus = "127.0.0.1:0" })
	g := &b.metrics.guests
	record := func(plugin, digest, name string, series int) {
		for i := range series {
			g.record("orders", plugin, &host.GuestTelemetry{Digest: digest, Metrics: []host.GuestSeries{measured("counter", name, 1, attribute.Int("id", i))}})
		}
	}
	want := func(series int, dropped int64) {
		t.Helper()
		if g.series != series || b.ofPlugins.Load() != dropped {
			t.Fatalf("%d series and %d dropped, want %d and %d", g.series, b.ofPlugins.Load(), series, dropped)
		}
	}
	for i := range maxSeriesOfPlugin / maxSeriesOfMetric {
		record("stock", "v1", fmt.Sprint("m", i), maxSeriesOfMetric+1)
	}
	record("stock", "v2", "fixed", 1) // as a canary
	record("mail", "v1", "m0", 1)
	want(maxSeriesOfPlugin+2, 8)
	wantSamples(t, b, `^m\d_total.*overflow`, "otel_metric_overflow", "true 1", "true 1", "true 1", "true 4") // the last is at the plugin's limit
	if n := b.log.count(`the metric \"m0\" has more than 500 series`); n != 1 {
		t.Errorf("logged %s", b.log)
	}
	g.plugins["stock"].swept = time.Time{}
	g.forgetWhere(func(s *guestSeries) bool { s.updated = s.updated.Add(-replacedAfter); return false })
	record("stock", "v2", "fixed", 1)
	want(2, 8)
	g.forget(func(string) bool { return true })
	want(0, 8)
}

// BenchmarkAMillionAttributeValues reports how much the heap grows after the first tenth of a million attempts, each with another customer
// on its span and on a counter. Run it with -benchtime 1x.
func BenchmarkAMillionAttributeValues(b *testing.B) {
	t, err := NewPipeline(b.Context(), PipelineOptions{Exporter: tracetest.NewNoopExporter(), Prometheus: "127.0.0.1:0", Log: slog.New(slog.NewTextHandler(io.Discard, nil))})
	if err != nil {
		b.Fatal(err)
	}
	defer t.Shutdown(b.Context())
	heapAfter := func(from, to int) float64 {
		for i := from; i < to; i++ {
			customer := attribute.String("customer", fmt.Sprint("c-", i))
			at := t.Attempt(&host.Attempt{Queue: "orders", Plugin: "stock", Number: 1, Start: epoch, Unit: &model.Unit{Messages: []broker.Message{message("m1", 0, nil)}}})
			at.Ran(&host.Result{
				Attributes: []attribute.KeyValue{customer}, Spans: []host.GuestSpan{{Name: "charge", Attributes: []attribute.KeyValue{customer}}},
				Telemetry: &host.GuestTelemetry{Metrics: []host.GuestSeries{measured("counter", "orders", 1, customer)}},
			})
			at.Settled(host.Settled{Consequence: model.Committed})
			if i%4096 == 0 || i == to-1 { // so that no attempt is dropped
				_ = t.Flush(b.Context())
			}
		}
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // empties the pools
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc) / 1024
	}
	early, late := heapAfter(0, 100_000), heapAfter(100_000, 1_000_000)
	b.ReportMetric(early, "KiB-after-100k")
	b.ReportMetric(late, "KiB-after-1M")
	b.ReportMetric(float64(t.metrics.guests.series), "series")
}
