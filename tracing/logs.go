package tracing

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlplog/otlploggrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlplog/otlploghttp"
	"go.opentelemetry.io/otel/log"
	sdklog "go.opentelemetry.io/otel/sdk/log"
	"go.opentelemetry.io/otel/sdk/resource"
	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// maxRecords is how many log records may wait for their export; further ones are dropped and counted.
const maxRecords = 4096

// logs exports log records.
type logs struct {
	t        *Telemetry
	logger   log.Logger
	exporter sdklog.Exporter
	to       *endpoint
	limit    time.Duration // of one export
	pipe     pipe[sdklog.Record]
	off      atomic.Bool // the collector does not accept log records
}

func (t *Telemetry) setupLogs(ctx context.Context, e *endpoint, res *resource.Resource) (err error) {
	if provider := t.opt.LoggerProvider; provider != nil {
		t.logs = &logs{t: t, logger: provider.Logger(scope)}
		return nil
	}
	if e == nil {
		return nil
	}
	l := &logs{t: t, to: e, limit: t.env.millis("OTEL_BLRP_EXPORT_TIMEOUT", defaultExportLimit)}
	if e.grpc {
		l.exporter, err = otlploggrpc.New(ctx, otlploggrpc.WithEndpointURL(e.of(signalLogs)))
	} else {
		l.exporter, err = otlploghttp.New(ctx, otlploghttp.WithEndpointURL(e.of(signalLogs)))
	}
	if err != nil {
		return err
	}
	l.pipe = pipe[sdklog.Record]{
		export: l.export, size: sizeOfRecord, life: t.life,
		count: t.env.number("OTEL_BLRP_MAX_EXPORT_BATCH_SIZE", defaultBatch), delay: t.env.millis("OTEL_BLRP_SCHEDULE_DELAY", defaultDelay),
	}
	l.pipe.start(t.env.number("OTEL_BLRP_MAX_QUEUE_SIZE", maxRecords))
	l.logger = l.newLogger(res)
	t.logs = l
	return nil
}

func (l *logs) newLogger(res *resource.Resource) log.Logger {
	return sdklog.NewLoggerProvider(sdklog.WithResource(res), sdklog.WithProcessor(l)).Logger(scope)
}

// loggerFor returns the logger of the service that a record with these attributes belongs to.
func (l *logs) loggerFor(all []attribute.KeyValue) log.Logger {
	queue, ofPlugin := "", false
	for _, a := range all {
		if ofPlugin = ofPlugin || a.Key == attr.Plugin; a.Key == attr.Destination && queue == "" {
			queue = a.Value.AsString()
		}
	}
	if own := l.t.serviceOf(queue).logger; own != nil && ofPlugin {
		return own
	}
	return l.logger
}

// Enabled implements sdklog.Processor.
func (l *logs) Enabled(context.Context, sdklog.EnabledParameters) bool { return true }

// OnEmit implements sdklog.Processor. It never blocks.
func (l *logs) OnEmit(_ context.Context, r *sdklog.Record) error {
	select {
	case l.pipe.items <- piped[sdklog.Record]{item: r.Clone()}:
	default:
		l.t.unlogged.Add(1)
	}
	return nil
}

// Shutdown implements sdklog.Processor. Telemetry.Shutdown ends the pipe.
func (l *logs) Shutdown(context.Context) error { return nil }

// ForceFlush implements sdklog.Processor.
func (l *logs) ForceFlush(context.Context) error { return nil }

// export sends records to the collector. It stops for good if the collector does not support logs, as with Jaeger.
func (l *logs) export(life context.Context, records []sdklog.Record) {
	if l.off.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(life, l.limit)
	defer cancel()
	err := l.exporter.Export(ctx, records)
	switch {
	case err == nil:
	case status.Code(err) == codes.Unimplemented || strings.Contains(err.Error(), ": 404 "):
		l.off.Store(true)
		l.t.opt.Log.Info("the collector does not accept log records; log export is off", slog.String("endpoint", l.to.of(signalLogs)))
	default:
		l.t.unlogged.Add(int64(len(records)))
		l.t.trouble.export(life, "log records could not be exported and are dropped", err, l.to)
	}
}

// end flushes the queued records until ctx ends.
func (l *logs) end(ctx context.Context) error {
	if l.exporter == nil {
		return nil // the provider is the caller's
	}
	close(l.pipe.stop)
	select {
	case <-l.pipe.ended:
	case <-ctx.Done():
		l.t.abandon()
		<-l.pipe.ended // returns soon, since nothing is exported any more
	}
	return l.exporter.Shutdown(ctx)
}

func sizeOfRecord(r sdklog.Record) int {
	n := 256 + len(r.Body().AsString())
	r.WalkAttributes(func(a attribute.KeyValue) bool {
		n += 48 + len(a.Key) + len(a.Value.String())
		return true
	})
	return n
}

// LogHandler is a slog.Handler that exports lines as OpenTelemetry log records, once Use has given it a Telemetry that exports logs. A line with
// trace_id and span_id, such as a handler's, belongs to that span. Safe for concurrent use.
type LogHandler struct {
	used  *atomic.Pointer[logs]
	attrs []attribute.KeyValue
	group string // prefix of attribute names
}

// NewLogHandler makes a LogHandler.
func NewLogHandler() *LogHandler { return &LogHandler{used: &atomic.Pointer[logs]{}} }

// Use makes h, and every handler derived from it, export through t.
func (h *LogHandler) Use(t *Telemetry) { h.used.Store(t.logs) }

// Enabled implements slog.Handler.
func (h *LogHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo && h.used.Load() != nil
}

// WithAttrs implements slog.Handler.
func (h *LogHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	c := *h
	c.attrs = append([]attribute.KeyValue(nil), h.attrs...)
	for _, a := range attrs {
		c.attrs = appendAttr(c.attrs, h.group, a)
	}
	return &c
}

// WithGroup implements slog.Handler.
func (h *LogHandler) WithGroup(name string) slog.Handler {
	c := *h
	c.group += name + "."
	return &c
}

// Handle implements slog.Handler.
func (h *LogHandler) Handle(ctx context.Context, line slog.Record) error {
	l := h.used.Load()
	if l == nil {
		return nil
	}
	all := append([]attribute.KeyValue(nil), h.attrs...)
	line.Attrs(func(a slog.Attr) bool {
		all = appendAttr(all, h.group, a)
		return true
	})
	var r log.Record
	r.SetTimestamp(line.Time)
	r.SetBody(attribute.StringValue(clean(line.Message)))
	r.SetSeverity(log.Severity(min(max(int(line.Level)+int(log.SeverityInfo), 1), int(log.SeverityFatal4)))) // slog levels and OTel severities have the same spacing
	r.SetSeverityText(line.Level.String())
	var at trace.SpanContextConfig
	for _, a := range all {
		switch a.Key {
		case "trace_id":
			at.TraceID, _ = trace.TraceIDFromHex(a.Value.AsString())
		case "span_id":
			at.SpanID, _ = trace.SpanIDFromHex(a.Value.AsString())
		default:
			r.AddAttributes(a)
		}
	}
	if sc := trace.NewSpanContext(at); sc.IsValid() {
		ctx = trace.ContextWithSpanContext(ctx, sc)
	}
	l.loggerFor(all).Emit(ctx, r)
	return nil
}

// appendAttr appends a log attribute, renamed to its span attribute name if it has one.
func appendAttr(all []attribute.KeyValue, group string, a slog.Attr) []attribute.KeyValue {
	v := a.Value.Resolve()
	if v.Kind() == slog.KindGroup {
		for _, inner := range v.Group() {
			all = appendAttr(all, group+a.Key+".", inner)
		}
		return all
	}
	key := attribute.Key(clean(group + a.Key))
	if known, ok := lineNames[key]; ok {
		key = known
	}
	switch v.Kind() {
	case slog.KindInt64:
		return append(all, key.Int64(v.Int64()))
	case slog.KindBool:
		return append(all, key.Bool(v.Bool()))
	case slog.KindFloat64:
		return append(all, key.Float64(v.Float64()))
	}
	return append(all, key.String(clean(v.String())))
}
