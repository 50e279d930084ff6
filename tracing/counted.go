package tracing

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/instrumentation"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
)

// counted holds the metrics that every attempt updates. An OpenTelemetry SDK instrument takes about half a microsecond per value, and an attempt
// records five: a tenth of the time that a host needs for a plain message. These take one lookup and nanoseconds. counted is a metric producer, which
// the SDK reads on collection.
type counted struct {
	attempts, fuel, losses, webhooks, steps family[*counter]
	process, handler, settle, scripts       family[*histogram]
	requests, jobs, calls, statements       family[*histogram]

	deliveries, typeDeliveries, sent, consumed, failedJobs family[*counter]
	typeDurations, sends, waits                            family[*histogram]
}

// counter is one series of a sum.
type counter struct {
	atomic.Int64
	mirror func(int64) // adds to Options.MeterProvider too; nil without one
}

// Add adds n.
func (c *counter) Add(n int64) {
	c.Int64.Add(n)
	if c.mirror != nil && n != 0 {
		c.mirror(n)
	}
}

// family is a metric with its series.
type family[T any] struct {
	name, what string
	unit       string // of a counter
	create     func(attribute.Set) T

	mu   sync.Mutex // guards the rest
	all  map[attribute.Distinct]series[T]
	uses int64 // calls of ofVersion
}

// series is one series of a metric.
type series[T any] struct {
	set     attribute.Set
	value   T
	start   time.Time
	lastUse int64 // see ofVersion
}

// of returns the series with these attributes, creating it on first use.
func (f *family[T]) of(attributes ...attribute.KeyValue) T {
	if strings.HasPrefix(f.name, "messaging.") { // OpenTelemetry's conventions ask for it
		attributes = withTemplate(attributes)
	}
	set := attribute.NewSet(attributes...)
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.seriesOf(set).value
}

// seriesOf adds the series if it is new. The caller holds f.mu.
func (f *family[T]) seriesOf(set attribute.Set) series[T] {
	s, ok := f.all[set.Equivalent()]
	if !ok {
		s = series[T]{set: set, value: f.create(set), start: time.Now()}
		f.all[set.Equivalent()] = s
	}
	return s
}

func newFamily[T any](name, what string, create func(attribute.Set) T) family[T] {
	return family[T]{name: name, what: what, create: create, all: map[attribute.Distinct]series[T]{}}
}

// Histogram bucket bounds, in seconds. Scripts get fewer buckets, because there are many scripts.
var (
	shortDurations  = []float64{.00005, .0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30}
	scriptDurations = []float64{.0001, .00025, .0005, .001, .0025, .005, .01, .05, .25, 1, 5}

	// Each is at most 1.5 times the last, so that an estimated quantile is within 50 %.
	fineDurations = []float64{
		.01, .015, .02, .025, .035, .05, .075, .1, .15, .2, .25, .35, .5, .75, 1, 1.5, 2, 2.5, 3.5, 5, 7.5,
		10, 15, 20, 30, 45, 60, 90, 120, 180, 240, 300, 450, 600, 900,
	}
	durations     = slices.Concat([]float64{.00005, .0001, .00025, .0005, .001, .0025, .005}, fineDurations, []float64{3600}) // as long as a handler may take
	waitDurations = slices.Concat([]float64{.001, .0025, .005}, fineDurations, []float64{1800, 3600, 4 * 3600, 86400})        // Redis's clock has milliseconds
	jobDurations  = slices.Concat([]float64{.005}, fineDurations, []float64{
		1800, 3600, 4 * 3600, 86400, 3 * 86400, 7 * 86400, 30 * 86400, 90 * 86400, 365 * 86400, // a workflow may sleep for months
	})
)

func newCounted() *counted {
	number := func(attribute.Set) *counter { return new(counter) }
	short := func(attribute.Set) *histogram { return newHistogram(shortDurations) }
	long := func(attribute.Set) *histogram { return newHistogram(durations) }
	c := &counted{
		attempts:   newFamily(metricNames.Attempts, "Delivery attempts that have ended, by outcome and reason", number),
		fuel:       newFamily(metricNames.Fuel, "Work units used by handlers", number),
		losses:     newFamily(metricNames.LeaseLosses, "Attempts whose reader lost its lease", number),
		webhooks:   newFamily(metricNames.WebhookRejections, "Incoming webhook deliveries that got an error, by webhook and reason", number),
		steps:      newFamily(metricNames.WorkflowSteps, "Attempts at the steps and undo steps of workflows that completed or failed", number),
		failedJobs: newFamily(metricNames.JobsFailed, "Jobs that an attempt ended as failed or dead-lettered, by plugin version", number),
		process:    newFamily(metricNames.ProcessDuration, "Duration of attempts, from the start of the handler until they were settled", long),
		handler:    newFamily(metricNames.HandlerDuration, "Duration of handlers", long),
		settle:     newFamily(metricNames.SettleDuration, "Duration of the calls that settled attempts", short),
		requests:   newFamily(metricNames.RequestDuration, "Duration of requests to the HTTP API, long polls and streams included", short),
		calls:      newFamily(metricNames.CallDuration, "Duration of the HTTP calls of handlers and push endpoints", long),
		statements: newFamily(metricNames.StatementDuration, "Duration of the SQL statements of handlers", long),

		deliveries:     newFamily(metricNames.Deliveries, "Deliveries of messages that have ended, by outcome and reason", number),
		typeDeliveries: newFamily(metricNames.TypeDeliveries, "Deliveries of messages that have ended, by message type and outcome", number),
		typeDurations:  newFamily(metricNames.TypeDuration, "Duration of the attempt of each delivered message, by message type", long),
		consumed:       newFamily(metricNames.ConsumedMessages, "Messages that were delivered to handlers and workers", number),
		sent:           newFamily(metricNames.SentMessages, "Messages that clients tried to send, and that handlers committed", number),
		sends:          newFamily(metricNames.SendDuration, "Duration of the send calls of clients", short),

		waits: newFamily(metricNames.QueueWait, "Time from when a message could be delivered until its attempt began, without delays and backoffs",
			func(attribute.Set) *histogram { return newHistogram(waitDurations) }),
		jobs: newFamily(metricNames.JobDuration, "Time from when a job was enqueued to the attempt that ended it",
			func(attribute.Set) *histogram { return newHistogram(jobDurations) }),
		scripts: newFamily(metricNames.ScriptDuration, "Duration of the calls of the broker's scripts, network included",
			func(attribute.Set) *histogram { return newHistogram(scriptDurations) }),
	}
	c.consumed.unit, c.sent.unit = "{message}", "{message}"
	return c
}

func (c *counted) counters() []*family[*counter] {
	return []*family[*counter]{&c.attempts, &c.fuel, &c.losses, &c.webhooks, &c.steps, &c.deliveries, &c.typeDeliveries, &c.sent, &c.consumed, &c.failedJobs}
}

func (c *counted) histograms() []*family[*histogram] {
	return []*family[*histogram]{&c.process, &c.handler, &c.settle, &c.scripts, &c.requests, &c.jobs, &c.calls, &c.statements, &c.typeDurations, &c.sends, &c.waits}
}

// Produce implements metric.Producer of the SDK.
func (c *counted) Produce(context.Context) ([]metricdata.ScopeMetrics, error) {
	return []metricdata.ScopeMetrics{c.collect(false)}, nil
}

// collect returns all series. See producerOfExtremes for takesExtremes.
func (c *counted) collect(takesExtremes bool) metricdata.ScopeMetrics {
	all := metricdata.ScopeMetrics{Scope: instrumentation.Scope{Name: scope}}
	for _, f := range c.counters() {
		sum := metricdata.Sum[int64]{Temporality: metricdata.CumulativeTemporality, IsMonotonic: true}
		f.each(func(s series[*counter]) {
			sum.DataPoints = append(sum.DataPoints, metricdata.DataPoint[int64]{Attributes: s.set, StartTime: s.start, Time: time.Now(), Value: s.value.Load()})
		})
		if len(sum.DataPoints) > 0 {
			all.Metrics = append(all.Metrics, metricdata.Metrics{Name: f.name, Description: f.what, Unit: f.unit, Data: sum})
		}
	}
	for _, f := range c.histograms() {
		h := metricdata.Histogram[float64]{Temporality: metricdata.CumulativeTemporality}
		f.each(func(s series[*histogram]) {
			p := s.value.point(s.set, s.start, time.Now())
			if takesExtremes {
				s.value.recent.moveTo(&p)
			}
			h.DataPoints = append(h.DataPoints, p)
		})
		if len(h.DataPoints) > 0 {
			all.Metrics = append(all.Metrics, metricdata.Metrics{Name: f.name, Description: f.what, Unit: "s", Data: h})
		}
	}
	return all
}

// each calls do for every series.
func (f *family[T]) each(do func(series[T])) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.all {
		do(s)
	}
}
