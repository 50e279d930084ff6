package tracing

import (
	"context"
	"log/slog"
	"slices"
	"testing"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/baggage"
	sdklog "go.opentelemetry.io/otel/sdk/log"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// keptSender keeps the message that it is given.
type keptSender struct {
	model.Sender
	sent broker.Outgoing
}

func (s *keptSender) Send(_ context.Context, _ string, msgs ...broker.Outgoing) ([]model.Receipt, error) {
	s.sent = msgs[0]
	return make([]model.Receipt, 1), nil
}

// relay sends a message with ctx, and handles it with an attempt that calls handler and sends another message, which it returns.
func relay(ctx context.Context, b *bundle, handler func(context.Context)) broker.Outgoing {
	var sender keptSender
	_, _ = b.Sender(&sender).Send(ctx, "orders", broker.Outgoing{})
	unit := &model.Unit{Messages: []broker.Message{message("m1", 0, sender.sent.Properties)}}
	span := b.Attempt(&host.Attempt{Queue: "orders", Plugin: "p", Number: 1, Unit: unit, Start: epoch})
	handler(span.(host.ContextCarrier).Context(context.Background()))
	res := host.Result{Settlement: model.Settlement{Unit: unit, Effects: []model.Effect{{Kind: model.EffectSendTo, Queue: "out"}}}}
	span.Ran(&res)
	span.Settled(host.Settled{Consequence: model.Committed, Start: epoch, End: epoch})
	return res.Settlement.Effects[0].Message
}

func TestACallersTracerProviderGetsOneConnectedTrace(t *testing.T) {
	kept := tracetest.NewInMemoryExporter()
	provider := sdktrace.NewTracerProvider(sdktrace.WithSyncer(kept))
	b := setup(t, func(o *PipelineOptions) { o.TracerProvider = provider })
	b.kept = kept
	bag, _ := baggage.Parse("tenant=a")
	ctx, request := provider.Tracer("app").Start(baggage.ContextWithBaggage(t.Context(), bag), "request")
	next := relay(ctx, b, func(ctx context.Context) {
		if got := baggage.FromContext(ctx).String(); got != "tenant=a" {
			t.Errorf("the handler's baggage is %q", got)
		}
		_, query := provider.Tracer("app").Start(ctx, "query")
		query.End()
	})
	request.End()
	for child, parent := range map[string]string{
		"send orders": "request", "process orders": "send orders", "query": "process orders", "guest p": "process orders", "settle orders": "process orders", "send out": "process orders",
	} {
		if b.named(child).Parent.SpanID() != b.named(parent).SpanContext.SpanID() {
			t.Errorf("%s is no child of %s", child, parent)
		}
	}
	if got := extract(next.Properties); got.SpanID() != b.named("send out").SpanContext.SpanID() || got.TraceID() != request.SpanContext().TraceID() {
		t.Errorf("the staged message carries %v", next.Properties)
	}
	if got := value(b.named("process orders"), "parley.outcome"); got != outcomes[model.Committed] {
		t.Errorf("outcome %q", got)
	}
}

func TestACallersSamplerDecides(t *testing.T) {
	kept := tracetest.NewInMemoryExporter()
	b := setup(t, func(o *PipelineOptions) {
		o.TracerProvider = sdktrace.NewTracerProvider(sdktrace.WithSyncer(kept), sdktrace.WithSampler(sdktrace.NeverSample()))
	})
	b.kept = kept
	if next := relay(t.Context(), b, func(context.Context) {}); len(b.spans()) > 0 || extract(next.Properties).IsSampled() {
		t.Errorf("spans %v, staged properties %v", names(b.spans()), next.Properties)
	}
	b = setup(t, func(o *PipelineOptions) { o.TracerProvider = noop.NewTracerProvider() })
	if next := relay(t.Context(), b, func(context.Context) {}); next.Properties != nil {
		t.Errorf("a no-op provider wrote %v", next.Properties)
	}
}

func TestHandlersSeeTheSpanOfParleysOwnExporter(t *testing.T) {
	b := setup(t, nil)
	var seen trace.SpanContext
	relay(t.Context(), b, func(ctx context.Context) { seen = trace.SpanContextFromContext(ctx) })
	if want := b.named("process orders").SpanContext; seen.SpanID() != want.SpanID() {
		t.Errorf("got %v, want %v", seen.SpanID(), want.SpanID())
	}
}

func TestACallersMeterProviderGetsCountersHistogramsAndGauges(t *testing.T) {
	reader := sdkmetric.NewManualReader()
	b := setup(t, func(o *PipelineOptions) {
		o.Exporter, o.MeterProvider = nil, sdkmetric.NewMeterProvider(sdkmetric.WithReader(reader))
	})
	collect := func() map[string]metricdata.Aggregation {
		var all metricdata.ResourceMetrics
		if err := reader.Collect(t.Context(), &all); err != nil {
			t.Fatal(err)
		}
		byName := map[string]metricdata.Aggregation{}
		for _, m := range all.ScopeMetrics[0].Metrics {
			byName[m.Name] = m.Data
		}
		return byName
	}
	relay(t.Context(), b, func(context.Context) {})
	if collect()[metricNames.Build] == nil {
		t.Error("no gauges")
	}
	if err := b.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	got := collect()
	if got[metricNames.Build] != nil {
		t.Error("gauges are still read after Shutdown")
	}
	if n := got[metricNames.Attempts].(metricdata.Sum[int64]).DataPoints[0].Value; n != 1 {
		t.Errorf("%d attempts", n)
	}
	if p := got[metricNames.HandlerDuration].(metricdata.Histogram[float64]).DataPoints[0]; p.Count != 1 || !slices.Equal(p.Bounds, durations) {
		t.Errorf("handler duration: %+v", p)
	}
}

type keptRecords struct {
	sdklog.Exporter
	bodies []string
}

func (k *keptRecords) Export(_ context.Context, records []sdklog.Record) error {
	k.bodies = append(k.bodies, records[0].Body().AsString())
	return nil
}

func TestACallersLoggerProviderGetsRecords(t *testing.T) {
	kept := &keptRecords{}
	b := setup(t, func(o *PipelineOptions) {
		o.LoggerProvider = sdklog.NewLoggerProvider(sdklog.WithProcessor(sdklog.NewSimpleProcessor(kept)))
	})
	h := NewLogHandler()
	h.Use(b.Pipeline)
	slog.New(h).Info("hello")
	if !slices.Equal(kept.bodies, []string{"hello"}) {
		t.Errorf("got %q", kept.bodies)
	}
}

type countedErrors struct{ n int }

func (c *countedErrors) Handle(error) { c.n++ }

func TestSetupReplacesTheGlobalErrorHandlerOnlyOnRequest(t *testing.T) {
	own := &countedErrors{}
	otel.SetErrorHandler(own)
	if setup(t, nil); otel.GetErrorHandler() != otel.ErrorHandler(own) {
		t.Error("NewPipeline replaced the program's handler")
	}
	b := setup(t, func(o *PipelineOptions) { o.GlobalErrorHandler = true })
	if otel.Handle(context.Canceled); b.log.count("context canceled") != 1 {
		t.Errorf("log: %s", b.log)
	}
}
