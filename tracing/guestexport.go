package tracing

import (
	"context"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/sdk/instrumentation"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
)

// This file gives plugins' metrics to OTLP, to the Prometheus endpoint and to a MeterProvider.

// scopedFamily describes the series that a family has in one scope.
type scopedFamily struct {
	guestIdentity
	exported, onEndpoint, description string
	scope                             instrumentation.Scope
}

// guestPoint is a series of any kind. Its value is in Sum.
type guestPoint = metricdata.HistogramDataPoint[float64]

// read copies all series, so that attempts do not wait while they are encoded.
func (g *guestMetrics) read(takesExtremes bool) map[scopedFamily][]guestPoint {
	g.forgetOrphanedGauges(g.monitors(), time.Now())
	g.mu.Lock()
	defer g.mu.Unlock()
	all, now := map[scopedFamily][]guestPoint{}, time.Now()
	for _, f := range g.families {
		for _, s := range f.series {
			p := guestPoint{Attributes: s.set, StartTime: s.start, Time: now, Bounds: f.ofPlugin[s.plugin].bounds, BucketCounts: slices.Clone(s.counts), Sum: s.value}
			for _, n := range s.counts {
				p.Count += n
			}
			if takesExtremes {
				s.recent.setIn(&p)
				s.recent = extremes{}
			}
			of := scopedFamily{f.guestIdentity, f.exported, f.onEndpoint, f.description, s.scope}
			all[of] = append(all[of], p)
		}
	}
	return all
}

// Produce implements metric.Producer of the SDK, for Parley's own counts and those of plugins.
func (m *metrics) Produce(context.Context) ([]metricdata.ScopeMetrics, error) {
	return m.collect(false), nil
}

func (m *metrics) collect(takesExtremes bool) []metricdata.ScopeMetrics {
	byScope := map[instrumentation.Scope][]metricdata.Metrics{}
	for f, points := range m.guests.read(takesExtremes) {
		byScope[f.scope] = append(byScope[f.scope], metricdata.Metrics{Name: f.exported, Description: f.description, Unit: f.unit, Data: aggregationOf(f.kind, points)})
	}
	all := []metricdata.ScopeMetrics{m.counted.collect(takesExtremes)}
	for scope, metrics := range byScope {
		all = append(all, metricdata.ScopeMetrics{Scope: scope, Metrics: metrics})
	}
	return all
}

func aggregationOf(kind string, series []guestPoint) metricdata.Aggregation {
	if kind == "histogram" {
		return metricdata.Histogram[float64]{Temporality: metricdata.CumulativeTemporality, DataPoints: series}
	}
	points := make([]metricdata.DataPoint[float64], len(series))
	for i, s := range series {
		points[i] = metricdata.DataPoint[float64]{Attributes: s.Attributes, StartTime: s.StartTime, Time: s.Time, Value: s.Sum}
	}
	if kind == "gauge" {
		return metricdata.Gauge[float64]{DataPoints: points}
	}
	return metricdata.Sum[float64]{Temporality: metricdata.CumulativeTemporality, IsMonotonic: kind == "counter", DataPoints: points}
}

// Describe implements prometheus.Collector, for metrics that are not known in advance.
func (*guestMetrics) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector. OpenTelemetry's exporter would hold each name to its first kind for good, whatever is deployed later.
func (g *guestMetrics) Collect(out chan<- prometheus.Metric) {
	namespace, _ := g.t.res.Set().Value(attr.ServiceNamespace)
	for f, points := range g.read(false) {
		for i := range points {
			labels := prometheusLabels(points[i].Attributes)
			labels[underscored(string(attr.ServiceNamespace))] = namespace.AsString()
			desc := prometheus.NewDesc(f.onEndpoint, f.description, nil, labels)
			sample, err := sampleOf(desc, f.kind, &points[i])
			if err != nil {
				sample = prometheus.NewInvalidMetric(desc, err)
			}
			out <- sample
		}
	}
}

func sampleOf(desc *prometheus.Desc, kind string, p *guestPoint) (prometheus.Metric, error) {
	switch kind {
	case "counter":
		return prometheus.NewConstMetric(desc, prometheus.CounterValue, p.Sum)
	case "histogram":
		buckets, upTo := make(map[float64]uint64, len(p.Bounds)), uint64(0)
		for i, bound := range p.Bounds {
			upTo += p.BucketCounts[i]
			buckets[bound] = upTo
		}
		return prometheus.NewConstHistogram(desc, p.Count, p.Sum, buckets)
	}
	return prometheus.NewConstMetric(desc, prometheus.GaugeValue, p.Sum)
}

// mirror has Options.MeterProvider, if there is one, aggregate the values of s too.
func (g *guestMetrics) mirror(f *guestFamily, s *guestSeries, bounds []float64) error {
	if g.t.opt.MeterProvider == nil {
		return nil
	}
	library := s.scope
	if g.t.libraries.label("", library.Name+" "+library.Version) == otherReason { // a provider keeps each meter for ever
		library = instrumentation.Scope{Name: guestScope}
	}
	meter := g.t.opt.MeterProvider.Meter(library.Name, metric.WithInstrumentationVersion(library.Version))
	ctx, unit, description, set := context.Background(), metric.WithUnit(f.firstUnit), metric.WithDescription(f.firstDescription), metric.WithAttributeSet(s.set)
	switch f.kind {
	case "counter":
		i, err := meter.Float64Counter(f.exported, unit, description)
		s.mirror = func(v float64) { i.Add(ctx, v, set) }
		return err
	case "updowncounter":
		i, err := meter.Float64UpDownCounter(f.exported, unit, description)
		s.mirror = func(v float64) { i.Add(ctx, v, set) }
		return err
	case "gauge":
		i, err := meter.Float64Gauge(f.exported, unit, description)
		s.mirror = func(v float64) { i.Record(ctx, v, set) }
		return err
	}
	i, err := meter.Float64Histogram(f.exported, unit, description, metric.WithExplicitBucketBoundaries(bounds...))
	s.mirror = func(v float64) { i.Record(ctx, v, set) }
	return err
}
