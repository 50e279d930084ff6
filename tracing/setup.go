package tracing

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"parley/broker"
	"parley/host"
)

// scope is the instrumentation scope of the spans and metrics.
const scope = "parley"

// Pipeline exports the spans and metrics of a host; a program uses [Telemetry] instead. It is a host.Observer. All methods are safe for concurrent use; those of a
// Pipeline that exports nothing do nothing.
type Pipeline struct {
	opt      PipelineOptions
	env      environment
	traces   bool               // spans are enabled
	res      *resource.Resource // the OpenTelemetry resource of this process
	meters   meterProvider      // nil: no metrics
	metrics  *metrics
	page     *http.Server
	pageAddr string
	trouble  trouble
	limit    uint64 // a trace is kept when the first 63 bits of its id's second half are below; see keeps
	follow   bool   // follow the producer's sampling decision instead of limit

	exportsFailures         bool // also those that are not sampled; see sampleFailure
	failureLimit            failureLimit
	retryLimit, endingLimit failureLimit // see sampleIfFailing
	overFailureLimit        dropCount    // unsampled failures that were not exported

	services atomic.Pointer[map[string]service] // by queue

	tracer    trace.Tracer // of Options.TracerProvider; nil without one
	callbacks []metric.Registration

	exporter    sdktrace.SpanExporter // of PipelineOptions; nil if it is not used
	otlp        otlptrace.Client      // nil without a collector
	direct      *directExport         // nil unless spans go only to OTLP
	exportLimit time.Duration
	spanLimits  spanLimits
	stepNames   reasonLimit
	received    openAttempts

	logs         *logs              // nil: no log records
	steps        *pipe[broker.Step] // nil: none are kept
	waitingSteps *backlog[broker.Step]
	commitSteps  commitSteps

	life    context.Context // after it ends, data is counted as dropped instead of exported
	abandon context.CancelFunc
	jobs    *backlog[job]
	stop    chan struct{} // closed by Shutdown
	pipe    pipe[finishedSpan]
	once    sync.Once

	full   dropCount    // attempts dropped because jobs was full
	failed atomic.Int64 // spans dropped because they could not be exported

	unlogged dropCount // log records dropped for either reason

	failedMetricExports atomic.Int64

	omittedStatements atomic.Int64
	statementTrouble  trouble
	lostSteps         dropCount
	unstored          atomic.Int64 // steps and traces of successes; that is routine under load

	ofPlugins     atomic.Int64 // items of plugins' own telemetry that were dropped
	trimmedSpans  atomic.Int64 // see host.GuestTelemetry.Trimmed
	overLogLimit  atomic.Int64 // plugins' log lines
	pluginTrouble trouble
	waiting       waitingSpans
	libraries     reasonLimit
}

// meterProvider hides the SDK's provider and readers, whose generic code every importer would compile again.
type meterProvider interface {
	metric.MeterProvider
	Shutdown(context.Context) error
}

// NewPipeline is Setup for a host.
func NewPipeline(ctx context.Context, o PipelineOptions) (*Pipeline, error) {
	o = o.withDefaults()
	t := &Pipeline{opt: o, trouble: trouble{log: o.Log}, env: environment{o.Getenv, o.Log}}
	var otlp *endpoint
	if o.OTLP != "" {
		var err error
		if otlp, err = parseEndpoint(o.OTLP); err != nil {
			return nil, err
		}
	}
	if t.env.disabled() {
		return t, nil
	}
	if o.GlobalErrorHandler {
		t.trouble.hearLibrary()
	}
	t.res, t.stop = t.resource(ctx), make(chan struct{})
	t.life, t.abandon = context.WithCancel(context.WithoutCancel(ctx))
	if err := t.setupSpans(ctx, t.env.endpoint(signalTraces, otlp)); err != nil {
		return nil, err
	}
	if !o.SpansOnly {
		if err := t.setupLogs(ctx, t.env.endpoint(signalLogs, otlp), t.res); err != nil {
			return nil, errors.Join(err, t.Shutdown(ctx))
		}
		// Metrics come last, because their reader starts at once and looks at the other signals.
		if err := t.setupMetrics(ctx, t.env.endpoint(signalMetrics, otlp), t.res); err != nil {
			return nil, errors.Join(err, t.Shutdown(ctx))
		}
	}
	if t.Observer() != nil {
		t.env.tellFixed()
	}
	return t, nil
}

// resource builds the OpenTelemetry resource from PipelineOptions, overridden by OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES.
func (t *Pipeline) resource(ctx context.Context) *resource.Resource {
	own := resource.NewSchemaless(append(present(attr.ServiceInstance.String(clean(t.opt.Instance))), attr.ServiceName.String(clean(t.opt.Service)),
		attr.ServiceNamespace.String(clean(t.opt.Namespace)), attr.ServiceVersion.String(clean(t.opt.Version)))...)
	if t.env.get == nil {
		return own
	}
	said, err := resource.New(ctx, resource.WithFromEnv())
	if err != nil {
		t.opt.Log.Warn("part of OTEL_RESOURCE_ATTRIBUTES is ignored: expected comma-separated name=value pairs", slog.Any("error", err))
	}
	all, err := resource.Merge(own, said)
	if err != nil {
		return own
	}
	return all
}

// Observer returns t for host.Config, or nil when nothing is exported, so that the host skips tracing altogether.
func (t *Pipeline) Observer() host.Observer {
	if !t.traces && t.metrics == nil {
		return nil
	}
	return t
}

// MetricsAddr returns the address that the metrics endpoint listens on, "" without one.
func (t *Pipeline) MetricsAddr() string { return t.pageAddr }

// Dropped returns how many attempts were dropped because the queue was full, and how many spans could not be exported.
func (t *Pipeline) Dropped() (noRoom, notExported int64) { return t.full.Load(), t.failed.Load() }

func (t *Pipeline) setupSpans(ctx context.Context, e *endpoint) error {
	if provider := t.opt.TracerProvider; provider != nil {
		t.tracer = provider.Tracer(scope)
	} else if e != nil {
		t.otlp = e.spanClient(&t.trouble)
		if err := t.otlp.Start(ctx); err != nil {
			return err
		}
		if t.opt.Exporter == nil {
			t.direct = new(directExport)
		}
	}
	if t.tracer == nil {
		t.exporter = t.opt.Exporter
	}
	exports := t.tracer != nil || t.otlp != nil || t.exporter != nil
	observes := exports || t.opt.Keep != nil && t.env.value("OTEL_TRACES_SAMPLER") != ""
	if !observes && (t.opt.Keep == nil || t.opt.SpansOnly) {
		return nil
	}
	t.setupSteps()
	ratio, follow := t.env.sampler(t.opt.Ratio)
	t.limit, t.follow = limitOf(ratio), follow
	t.spanLimits = t.env.spanLimits()
	t.exportLimit = t.env.millis("OTEL_BSP_EXPORT_TIMEOUT", defaultExportLimit)
	t.pipe = pipe[finishedSpan]{
		export: t.exportSpans, size: finishedSpan.size,
		count: t.env.number("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", defaultBatch), delay: t.env.millis("OTEL_BSP_SCHEDULE_DELAY", defaultDelay),
	}
	t.pipe.requests = t.newRequests("spans", e, maxSpanRequests, t.exportLimit)
	if t.opt.NoRetry {
		t.pipe.requests.retryFor = 0
	} else if t.exporter != nil { // it shares the queue, so an absent collector must not block that for long
		t.pipe.requests.retryFor = t.exportLimit
	}
	t.jobs = newBacklog(t.env.number("OTEL_BSP_MAX_QUEUE_SIZE", t.opt.Queue), t.drop)
	t.pipe.start(2 * t.pipe.count)
	go t.jobs.run(t.do, t.pipe.stop)
	if !observes {
		return nil // only failures are kept
	}
	t.traces = true
	t.exportsFailures = exports && !t.env.samplesNothing()
	return nil
}

// limitOf converts a sampling ratio to the threshold that keeps uses.
func limitOf(ratio float64) uint64 {
	switch {
	case ratio >= 1:
		return 1 << 63
	case ratio <= 0:
		return 0
	}
	return uint64(ratio * (1 << 63))
}

// keeps decides whether a new trace is kept, from its id alone as OpenTelemetry's own ratio sampler does, so that every
// host decides the same.
func (t *Pipeline) keeps(id trace.TraceID) bool { return binary.BigEndian.Uint64(id[8:])>>1 < t.limit }

// flags returns the trace flags, that is the sampled bit, for a span in trace id. parent is invalid for a root.
func (t *Pipeline) flags(id trace.TraceID, parent trace.SpanContext) trace.TraceFlags {
	if parent.IsValid() && t.follow {
		return parent.TraceFlags()
	}
	return parent.TraceFlags().WithSampled(t.keeps(id))
}

// Flush returns when everything that ended before has been exported, or ctx has ended. If the collector is still unavailable after the export
// timeout, it returns an error, and the spans keep waiting.
func (t *Pipeline) Flush(ctx context.Context) error {
	if t.jobs == nil {
		return nil
	}
	done := make(chan struct{})
	t.jobs.add(job{flushed: done}, rankMarker, 0)
	for {
		select {
		case <-done:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(t.exportLimit):
			if t.pipe.requests.retrying.Load() > 0 {
				return errors.New("tracing: the collector is unavailable; the spans will be retried")
			}
		}
	}
}

// Shutdown flushes finished spans and releases all resources. It returns soon after ctx ends, dropping what is left, and logs how much was
// dropped since NewPipeline.
func (t *Pipeline) Shutdown(ctx context.Context) error {
	var spans, meters, records error
	t.once.Do(func() {
		if t.abandon != nil {
			defer t.abandon()
			defer context.AfterFunc(ctx, t.abandon)() // then the pipes end soon, since nothing is exported any more
			close(t.stop)
		}
		if t.page != nil {
			meters = t.page.Close()
		}
		var all sync.WaitGroup
		if t.jobs != nil {
			all.Go(func() { spans = t.endSpans(ctx) })
		}
		if t.logs != nil {
			all.Go(func() { records = t.logs.end(ctx) })
		}
		if t.meters != nil {
			all.Go(func() { meters = errors.Join(meters, t.meters.Shutdown(ctx)) })
		}
		all.Wait()
		for _, r := range t.callbacks {
			meters = errors.Join(meters, r.Unregister())
		}
		if attempts, spans := t.Dropped(); attempts+spans+t.unlogged.Load() > 0 {
			t.opt.Log.Warn("some telemetry was dropped", slog.Int64("attempts", attempts), slog.Int64("spans", spans), slog.Int64("log_records", t.unlogged.Load()))
		}
	})
	return errors.Join(spans, meters, records)
}

// endSpans flushes the queued spans until ctx ends.
func (t *Pipeline) endSpans(ctx context.Context) error {
	t.jobs.close()
	if t.steps != nil { // first, because a slow collector may use up the time
		t.waitingSteps.close()
		<-t.steps.ended
	}
	<-t.pipe.ended
	var errs []error
	if t.otlp != nil {
		errs = append(errs, t.otlp.Stop(ctx))
	}
	if t.exporter != nil {
		errs = append(errs, t.exporter.Shutdown(ctx))
	}
	return errors.Join(errs...)
}
