package tracing

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlplog/otlploggrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlplog/otlploghttp"
	"go.opentelemetry.io/otel/log"
	sdklog "go.opentelemetry.io/otel/sdk/log"
	"go.opentelemetry.io/otel/sdk/resource"
	"go.opentelemetry.io/otel/trace"
)

// maxRecords is how many log records may wait for their export.
const maxRecords = 4096

// logs exports log records.
type logs struct {
	t         *Pipeline
	logger    log.Logger
	exporters chan sdklog.Exporter // the idle ones, since each takes one request at a time; nil with a LoggerProvider
	waiting   *backlog[sdklog.Record]
	pipe      pipe[sdklog.Record]

	hasAccepted atomic.Bool  // the collector has taken a request
	unsupported atomic.Int64 // records for which it had no route before that
}

func (t *Pipeline) setupLogs(ctx context.Context, e *endpoint, res *resource.Resource) error {
	if provider := t.opt.LoggerProvider; provider != nil {
		t.logs = &logs{t: t, logger: provider.Logger(scope)}
		return nil
	}
	if e == nil {
		return nil
	}
	l := &logs{t: t, exporters: make(chan sdklog.Exporter, maxLogRequests)}
	for range maxLogRequests {
		exporter, err := e.logExporter(ctx, &t.trouble)
		if err != nil {
			return err
		}
		l.exporters <- exporter
	}
	l.pipe = pipe[sdklog.Record]{
		export: l.export, size: sizeOfRecord,
		requests: t.newRequests("log records", e, maxLogRequests, t.env.millis("OTEL_BLRP_EXPORT_TIMEOUT", defaultExportLimit)),
		count:    t.env.number("OTEL_BLRP_MAX_EXPORT_BATCH_SIZE", defaultBatch), delay: t.env.millis("OTEL_BLRP_SCHEDULE_DELAY", defaultDelay),
	}
	l.waiting = l.pipe.startWithBacklog(t.env.number("OTEL_BLRP_MAX_QUEUE_SIZE", maxRecords), func(sdklog.Record) {
		select {
		case <-t.stop: // the host's last lines come after Shutdown
		default:
			t.countDrop(&t.unlogged, 1, "the export queue of log records is full; the least severe are dropped first")
		}
	})
	l.logger = l.newLogger(res)
	t.logs = l
	return nil
}

func (e *endpoint) logExporter(ctx context.Context, lines *trouble) (sdklog.Exporter, error) {
	if e.grpc {
		return otlploggrpc.New(ctx, otlploggrpc.WithEndpointURL(e.of(signalLogs)), otlploggrpc.WithRetry(otlploggrpc.RetryConfig{}),
			otlploggrpc.WithDialOption(dialOptions()...))
	}
	return otlploghttp.New(ctx, otlploghttp.WithEndpointURL(e.of(signalLogs)), otlploghttp.WithRetry(otlploghttp.RetryConfig{}),
		otlploghttp.WithHTTPClient(e.httpClient(signalLogs, lines)), otlploghttp.WithTLSClientConfig(nil))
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
	l.waiting.add(r.Clone(), rankOfRecord(r.Severity()), sizeOfRecord(*r))
	return nil
}

// Shutdown implements sdklog.Processor. Pipeline.Shutdown ends the pipe.
func (l *logs) Shutdown(context.Context) error { return nil }

// ForceFlush implements sdklog.Processor.
func (l *logs) ForceFlush(context.Context) error { return nil }

func (l *logs) export(records []sdklog.Record, bytes int) {
	send := func(ctx context.Context, part []sdklog.Record) error {
		exporter := <-l.exporters
		defer func() { l.exporters <- exporter }()
		return exporter.Export(ctx, part)
	}
	l.pipe.requests.start(bytes, func() { l.pipe.sendSplitting(records, send, l.exported) })
}

// exported counts what a request has lost. A collector that has no route for logs, such as Jaeger, loses none until it turns out to have one.
func (l *logs) exported(records int, err error) {
	to, failure := l.pipe.requests.to, failureOf(err)
	switch {
	case failure.lost(records) == 0:
		if err != nil {
			l.t.trouble.say(collectorWarns, err)
		}
		l.hasAccepted.Store(true)
		l.t.unlogged.Add(l.unsupported.Swap(0))
	case failure.hasNoRoute && !l.hasAccepted.Load():
		if isFirst := l.unsupported.Add(int64(records)) == int64(records); isFirst {
			l.t.opt.Log.Info("the collector does not accept log records; set OTEL_LOGS_EXPORTER=none if it never will", slog.String("endpoint", to.of(signalLogs)))
		}
	default:
		l.t.unlogged.Add(int64(failure.lost(records)))
		l.t.trouble.export(l.t.life, "log records could not be exported and are dropped", err, to)
	}
}

// end flushes the queued records until ctx ends.
func (l *logs) end(ctx context.Context) error {
	if l.exporters == nil {
		return nil // the provider is the caller's
	}
	l.waiting.close()
	<-l.pipe.ended // Shutdown abandons the export when ctx ends
	var errs []error
	for range len(l.exporters) {
		errs = append(errs, (<-l.exporters).Shutdown(ctx))
	}
	return errors.Join(errs...)
}

func sizeOfRecord(r sdklog.Record) int {
	n := 256 + len(r.Body().AsString())
	r.WalkAttributes(func(a attribute.KeyValue) bool {
		n += 48 + len(a.Key) + len(a.Value.String())
		return true
	})
	return n
}

// LogHandler is a slog.Handler that exports lines as OpenTelemetry log records, once Use has given it a Pipeline that exports logs. A line with
// trace_id and span_id, such as a handler's, belongs to that span. Safe for concurrent use.
type LogHandler struct {
	used  *atomic.Pointer[logs]
	attrs []attribute.KeyValue
	group string // prefix of attribute names
}

// NewLogHandler makes a LogHandler.
func NewLogHandler() *LogHandler { return &LogHandler{used: &atomic.Pointer[logs]{}} }

// Use makes h, and every handler derived from it, export through t.
func (h *LogHandler) Use(t *Pipeline) { h.used.Store(t.logs) }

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
	return append(all, logAttribute(key, v))
}

func logAttribute(key attribute.Key, v slog.Value) attribute.KeyValue {
	switch v.Kind() {
	case slog.KindInt64:
		return key.Int64(v.Int64())
	case slog.KindBool:
		return key.Bool(v.Bool())
	case slog.KindFloat64:
		return key.Float64(v.Float64())
	}
	return key.String(clean(v.String()))
}
