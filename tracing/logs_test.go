package tracing

import (
	"context"
	"encoding/hex"
	"log/slog"
	"slices"
	"testing"
	"time"

	sdklog "go.opentelemetry.io/otel/sdk/log"
	otlplogs "go.opentelemetry.io/proto/otlp/logs/v1"
)

// TestLinesBecomeRecords: a line of a handler is a log record of its span as soon as it is written, with the attributes that the span has too.
func TestLinesBecomeRecords(t *testing.T) {
	r := &receiver{tells: true}
	b := setup(t, func(o *PipelineOptions) { o.OTLP, o.Exporter = r.serveHTTP(t), nil })
	h := NewLogHandler()
	log := slog.New(h).With("queue", "orders", "message_id", "m1", "trace_id", "0af7651916cd43dd8448eb211c80319c", "span_id", "b7ad6b7169203331")
	log.Warn("nobody exports yet")
	h.Use(b.Pipeline)
	began := time.Now()
	log.Debug("too little")
	log.Warn("low \xff stock", "left", 3, slog.Group("shelf", "row", "b"))
	slog.New(h).Info("of no span")
	if err := b.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	if len(r.lines) != 2 {
		t.Fatalf("records: got %v, want 2", r.lines)
	}
	got := r.lines[0]
	if hex.EncodeToString(got.TraceId) != "0af7651916cd43dd8448eb211c80319c" || hex.EncodeToString(got.SpanId) != "b7ad6b7169203331" {
		t.Errorf("span: got %x in %x", got.SpanId, got.TraceId)
	}
	if got.SeverityNumber != otlplogs.SeverityNumber_SEVERITY_NUMBER_WARN || got.Body.GetStringValue() != "low \uFFFD stock" {
		t.Errorf("got %v: %v", got.SeverityNumber, got.Body)
	}
	if age := time.Since(time.Unix(0, int64(got.TimeUnixNano))); age < 0 || age > time.Since(began) {
		t.Errorf("time: got %v ago", age)
	}
	attributes := map[string]string{}
	for _, a := range got.Attributes {
		attributes[a.Key] = a.Value.GetStringValue()
	}
	if attributes["messaging.message.id"] != "m1" || attributes["messaging.destination.name"] != "orders" || attributes["shelf.row"] != "b" || len(attributes) != 4 {
		t.Errorf("attributes: got %v", attributes)
	}
	if len(r.lines[1].TraceId) != 0 {
		t.Errorf("a line of no span has the trace %x", r.lines[1].TraceId)
	}
}

// TestACollectorWithoutLogsIsReportedOnce, as Jaeger.
func TestACollectorWithoutLogsIsReportedOnce(t *testing.T) {
	b := setup(t, func(o *PipelineOptions) { o.OTLP, o.Exporter = (&receiver{}).serveHTTP(t), nil })
	h := NewLogHandler()
	h.Use(b.Pipeline)
	slog.New(h).Info("x")
	if err := b.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	if b.log.count("does not accept log records") != 1 || b.log.count("dropped") != 0 {
		t.Errorf("the log says %s", b.log)
	}
}

func TestAPluginsRecordsHaveItsServiceName(t *testing.T) {
	r := &receiver{tells: true}
	b := setup(t, func(o *PipelineOptions) { o.OTLP, o.Exporter = r.serveHTTP(t), nil })
	kept := &keptServices{}
	for range maxLogRequests {
		<-b.logs.exporters
	}
	b.logs.exporters <- kept
	b.NameServices(map[string]string{"orders": "billing"})
	h := NewLogHandler()
	h.Use(b.Pipeline)
	slog.New(h).Info("of the plugin", "queue", "orders", "plugin", "p")
	slog.New(h).Info("of the host", "queue", "orders")
	slog.New(h).Info("of another plugin", "queue", "mail", "plugin", "q")
	if err := b.Shutdown(t.Context()); err != nil || !slices.Equal(kept.names, []string{"billing", "parley", "parley"}) {
		t.Errorf("got the services %v, %v", kept.names, err)
	}
}

type keptServices struct {
	sdklog.Exporter
	names []string
}

func (k *keptServices) Export(_ context.Context, records []sdklog.Record) error {
	for i := range records {
		name, _ := records[i].Resource().Set().Value(attr.ServiceName)
		k.names = append(k.names, name.AsString())
	}
	return nil
}

func (*keptServices) Shutdown(context.Context) error { return nil }
