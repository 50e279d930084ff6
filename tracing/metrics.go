package tracing

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/attribute"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/resource"
	"go.opentelemetry.io/otel/trace"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// metrics holds the delivery metrics. A nil metrics does nothing.
type metrics struct {
	*counted
	reasons, destinations, sqlStates reasonLimit
	types, failedTargets             reasonLimit
	found                            sync.Map // a key, such as attemptKey or the name of a script → its series

	groups groupOf
	guests guestMetrics
	totals *queueTotals // nil without OTLP

	reloadFailed  atomic.Bool
	pools         atomic.Pointer[func() []model.PoolInfo]
	monitors      atomic.Pointer[func() []host.MonitorInfo]
	missingQueues map[string]bool // see forgetDeletedQueues
}

// attemptKey says which series an attempt adds to.
type attemptKey struct{ queue, plugin, outcome, reason, trial string }

// jobKey says which series of parley.job.duration a job adds to.
type jobKey struct {
	queue  string
	status broker.JobStatus
}

// attemptSeries are the series that attempts with one attemptKey update.
type attemptSeries struct {
	attempts, deliveries, fuel *counter
	process, handler, settle   *histogram
}

func (t *Pipeline) setupMetrics(ctx context.Context, e *endpoint, res *resource.Resource) error {
	m := &metrics{counted: newCounted(), groups: t.opt.GroupOf}
	m.guests.t, m.guests.monitors = t, m.watched
	var readers []sdkmetric.Option
	g := &gauges{t: t, m: m}
	if provider := t.opt.MeterProvider; provider != nil {
		meter := provider.Meter(scope)
		if err := errors.Join(m.mirror(meter), t.observe(meter, &gauges{t: t, m: m})); err != nil {
			return err
		}
		t.metrics = m
	} else if e != nil {
		exp, err := t.newMetricExporter(ctx, e, g)
		if err != nil {
			return err
		}
		m.totals = exp.totals
		var producer sdkmetric.Producer = m
		if exp.deltas != nil {
			producer = m.withExtremes()
		}
		readers = append(readers, sdkmetric.WithReader(sdkmetric.NewPeriodicReader(exp,
			sdkmetric.WithInterval(t.env.millis("OTEL_METRIC_EXPORT_INTERVAL", t.opt.Interval)), sdkmetric.WithProducer(producer))))
	}
	if r := servePage(t, m); r != nil {
		readers = append(readers, sdkmetric.WithReader(r))
	}
	if len(readers) == 0 {
		return nil
	}
	// Override the SDK's cardinality limit, which would drop the series of all queues after the first 2,000. labels.go bounds the labels that
	// handlers control.
	t.meters = sdkmetric.NewMeterProvider(append(readers, sdkmetric.WithResource(res), sdkmetric.WithCardinalityLimit(0))...)
	t.metrics = m
	return errors.Join(t.observe(t.meters.Meter(scope), g), t.observeProcess(t.meters.Meter(scope)))
}

// attempt counts an attempt that has been settled.
func (m *metrics) attempt(at *attempt) {
	if m == nil {
		return
	}
	if reported := at.result.Telemetry; reported != nil && at.settled.Consequence == model.Committed {
		m.guests.add(at.queue, at.plugin, reported, true)
	}
	queue, plugin := m.groups.names(at.queue, at.plugin)
	s := m.seriesOf(attemptKey{queue, plugin, at.outcome(), m.reasons.label(queue, at.reason()), at.trial})
	span := at.exemplar()
	s.add(at.result.Fuel, at.start, at.ended, &at.settled, span)
	m.countMessages(at, s, span)
	began := at.lead.jobEnqueued
	if at.result.Workflow != nil {
		began = at.result.Workflow.Began
		m.countStep(at)
	}
	m.jobEnded(jobKey{at.queue, at.jobStatus()}, began, span)
	if isJob := !began.IsZero(); isJob && at.jobStatus() == broker.JobFailed {
		m.failedJobsOf(at.queue, at.plugin, at.digest).Add(1)
	}
}

func (m *metrics) failedJobsOf(ownQueue, ownPlugin, digest string) *counter {
	queue, plugin := m.groups.names(ownQueue, ownPlugin)
	if queue != ownQueue {
		digest = groupDigest
	}
	return m.failedJobs.ofVersion(present(attr.Destination.String(label(queue)), attr.Plugin.String(label(plugin)), attr.PluginDigest.String(digest))...)
}

// startPlugin creates the series of a plugin's commits and of its jobs, unless they exist.
func (m *metrics) startPlugin(queue, plugin, digest string, hasJobs bool) {
	m.seriesOf(attemptKey{queue: queue, plugin: plugin, outcome: outcomes[model.Committed]})
	if hasJobs {
		m.failedJobsOf(queue, plugin, digest)
		m.durationsOf(jobKey{queue, broker.JobCompleted})
		m.durationsOf(jobKey{queue, broker.JobFailed})
	}
}

// add counts an attempt whose handler ran from start until ended, which is zero when it never ran to an end.
func (s *attemptSeries) add(fuel uint64, start, ended time.Time, settled *host.Settled, span trace.SpanContext) {
	s.attempts.Add(1)
	s.fuel.Add(int64(fuel))
	if ended.IsZero() {
		return
	}
	end := ended
	if !settled.End.IsZero() {
		end = settled.End
		s.settle.record(end.Sub(settled.Start), span, end)
	}
	s.process.record(end.Sub(start), span, end)
	s.handler.record(ended.Sub(start), span, end)
}

// jobEnded records the duration of a job. It does nothing without a status or a time of enqueueing.
func (m *metrics) jobEnded(k jobKey, enqueued time.Time, span trace.SpanContext) {
	if enqueued.IsZero() || k.status == "" {
		return
	}
	now := time.Now()
	m.durationsOf(k).record(max(now.Sub(enqueued), 0), span, now) // Redis's clock may be ahead
}

func (m *metrics) durationsOf(k jobKey) *histogram {
	k.queue = m.groups.queue(k.queue)
	h, ok := m.found.Load(k)
	if !ok {
		h, _ = m.found.LoadOrStore(k, m.jobs.of(attr.Destination.String(label(k.queue)), attr.State.String(string(k.status))))
	}
	return h.(*histogram)
}

func (m *metrics) leaseLost(queue string, units int) {
	if m != nil {
		m.losses.of(system, attr.Destination.String(label(m.groups.queue(queue)))).Add(int64(units))
	}
}

// seriesOf returns the series of k.
func (m *metrics) seriesOf(k attemptKey) *attemptSeries {
	k.queue, k.plugin = m.groups.names(k.queue, k.plugin)
	if s, ok := m.found.Load(k); ok {
		return s.(*attemptSeries)
	}
	of := present(attr.Destination.String(label(k.queue)), attr.Plugin.String(label(k.plugin)))
	outcome := append(of[:len(of):len(of)], attr.Outcome.String(k.outcome))
	s, _ := m.found.LoadOrStore(k, &attemptSeries{
		attempts:   m.attempts.of(present(append(outcome, attr.ErrorType.String(k.reason), system)...)...),
		deliveries: m.deliveriesOf(k),
		fuel:       m.fuel.of(append(of[:len(of):len(of)], system)...),
		process: m.process.of(present(append(outcome, attr.ErrorType.String(systemReason(k.reason)), // with the attributes that OpenTelemetry's conventions require
			system, attr.OperationName.String("process"), subscriptionOf(k.queue))...)...),
		handler: m.handler.of(present(append(of[:len(of):len(of)], attr.Trial.String(k.trial))...)...),
		settle:  m.settle.of(of...),
	})
	return s.(*attemptSeries)
}

// subscriptionOf returns messaging.destination.subscription.name, which has no value unless path is a subscription or its DLQ.
func subscriptionOf(path string) attribute.KeyValue {
	_, name, isSubscription := broker.SplitSubscription(broker.ParsePath(path).Entity)
	if !isSubscription {
		name = ""
	}
	return attr.Subscription.String(label(name))
}

// present leaves out attributes without a value.
func present(all ...attribute.KeyValue) []attribute.KeyValue {
	var some []attribute.KeyValue
	for _, a := range all {
		if a.Value.AsString() != "" {
			some = append(some, a)
		}
	}
	return some
}

// ScriptObserver returns the callback for the store's ObserveScripts, or nil if metrics are off.
func (t *Pipeline) ScriptObserver() func(script string, took time.Duration) {
	m := t.metrics
	if m == nil {
		return nil
	}
	return func(script string, took time.Duration) {
		h, ok := m.found.Load(script)
		if !ok {
			h, _ = m.found.LoadOrStore(script, m.scripts.of(attr.Script.String(label(script))))
		}
		h.(*histogram).record(took, trace.SpanContext{}, time.Time{})
	}
}

// Watch exports a host's queue monitors as metrics; pass host.Host.Monitors. Their counters are initialized to 0, because a rate query would
// otherwise miss the first increment.
func (t *Pipeline) Watch(monitors func() []host.MonitorInfo) {
	m := t.metrics
	if m == nil {
		return
	}
	for _, i := range monitors() {
		m.leaseLost(i.Queue, 0)
		m.seriesOf(attemptKey{queue: i.Queue, plugin: i.Plugin, outcome: outcomes[model.Committed]})
	}
	m.totals.begin(t.life)
	m.monitors.Store(&monitors)
}

// watched returns the state of the monitors, or nil before Watch.
func (m *metrics) watched() []host.MonitorInfo {
	if monitors := m.monitors.Load(); monitors != nil {
		return (*monitors)()
	}
	return nil
}
