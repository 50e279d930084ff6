package tracing

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sort"
	"sync"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/sdk/instrumentation"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"

	"parley/host"
)

// Limits on the series that plugins record. A measurement that needs one more is dropped and counted.
const (
	maxSeriesOfMetric = 500 // in one plugin, so that one attribute with many values leaves room for its other metrics
	maxSeriesOfPlugin = 2_000
	maxGuestSeries    = 20_000 // of all plugins together
)

// replacedAfter is how long the series of a plugin's other version must be idle before they make room. A canary's are in use.
const replacedAfter = time.Minute

// guestScope is the instrumentation scope of plugins' metrics.
const guestScope = "plugin"

// defaultBounds are OpenTelemetry's.
var defaultBounds = []float64{0, 5, 10, 25, 50, 75, 100, 250, 500, 750, 1000, 2500, 5000, 7500, 10000}

// guestMetrics adds up what the attempts of all plugins record. Unlike the SDK's instruments, it can forget series.
type guestMetrics struct {
	t      *Telemetry
	mirror metric.Meter // of Options.MeterProvider; nil without one

	mu       sync.Mutex              // guards the rest
	families map[string]*guestFamily // by name on the Prometheus endpoint
	named    map[guestIdentity]*guestFamily
	plugins  map[string]*pluginSeries
	series   int
}

// guestIdentity is a metric as a guest names it.
type guestIdentity struct{ name, unit, kind string }

type guestFamily struct {
	guestIdentity
	exported, description string
	series                map[attribute.Distinct]*guestSeries
	ofPlugin              map[string]int               // numbers of series
	mirror                func(float64, attribute.Set) // nil without guestMetrics.mirror
}

type pluginSeries struct {
	count int
	swept time.Time
}

type guestSeries struct {
	set                   attribute.Set
	queue, plugin, digest string
	start, updated        time.Time
	value                 float64   // the sum, or a gauge's last value
	bounds                []float64 // of a histogram, as is counts
	counts                []uint64
}

// record adds what an attempt has reported.
func (g *guestMetrics) record(queue, plugin string, reported *host.GuestTelemetry) {
	g.t.ofPlugins.Add(int64(reported.Dropped))
	if len(reported.Metrics) == 0 {
		return
	}
	now := time.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	for i := range reported.Metrics {
		measured := &reported.Metrics[i]
		set := g.labels(queue, plugin, measured.Attributes)
		f, s, problem := g.seriesOf(plugin, measured, set)
		if problem != "" && g.forgetReplaced(plugin, reported.Digest, now) {
			f, s, problem = g.seriesOf(plugin, measured, set)
		}
		if problem != "" {
			g.t.dropOfPlugin(plugin, len(measured.Values), fmt.Sprintf("the metric %q %s", measured.Name, problem))
			continue
		}
		s.queue, s.digest, s.start, s.updated = queue, reported.Digest, cmp.Or(s.start, now), now
		for _, value := range measured.Values {
			f.add(s, value)
		}
	}
}

func (f *guestFamily) add(s *guestSeries, value float64) {
	if f.kind == "gauge" {
		s.value = 0
	}
	s.value += value
	if s.counts != nil {
		s.counts[sort.SearchFloat64s(s.bounds, value)]++
	}
	if f.mirror != nil {
		f.mirror(value, s.set)
	}
}

// seriesOf finds or creates a series, or says why it cannot.
func (g *guestMetrics) seriesOf(plugin string, measured *host.GuestSeries, set attribute.Set) (_ *guestFamily, _ *guestSeries, problem string) {
	identity := guestIdentity{measured.Name, measured.Unit, measured.Kind}
	f := g.named[identity]
	if f != nil {
		if s := f.series[set.Equivalent()]; s != nil {
			return f, s, ""
		}
	}
	own := cmp.Or(g.plugins[plugin], &pluginSeries{})
	switch {
	case f != nil && f.ofPlugin[plugin] >= maxSeriesOfMetric:
		return nil, nil, fmt.Sprintf("has more than %d series: use attributes with fewer values", maxSeriesOfMetric)
	case own.count >= maxSeriesOfPlugin:
		return nil, nil, fmt.Sprintf("exceeds the plugin's limit of %d series: use attributes with fewer values", maxSeriesOfPlugin)
	case g.series >= maxGuestSeries:
		return nil, nil, fmt.Sprintf("exceeds the limit of %d series for all plugins of a host", maxGuestSeries)
	case f == nil:
		if f, problem = g.newFamily(identity, measured); f == nil {
			return nil, nil, problem
		}
	}
	s := &guestSeries{set: set, plugin: plugin}
	if f.kind == "histogram" {
		s.bounds = boundsOf(measured)
		s.counts = make([]uint64, len(s.bounds)+1)
	}
	f.series[set.Equivalent()], g.plugins[plugin] = s, own
	f.ofPlugin[plugin]++
	own.count++
	g.series++
	return f, s, ""
}

func boundsOf(measured *host.GuestSeries) []float64 {
	if measured.Bounds == nil {
		return defaultBounds
	}
	return measured.Bounds
}

func (g *guestMetrics) newFamily(identity guestIdentity, measured *host.GuestSeries) (_ *guestFamily, problem string) {
	exported, onEndpoint := exportedNames(identity)
	if other := g.families[onEndpoint]; other != nil {
		return nil, fmt.Sprintf("collides with the %s %q of the unit %q: rename one of them", other.kind, other.name, other.unit)
	}
	f := &guestFamily{
		guestIdentity: identity, exported: exported, description: measured.Description,
		series: map[attribute.Distinct]*guestSeries{}, ofPlugin: map[string]int{},
	}
	if g.mirror != nil {
		if err := f.mirrorIn(g.mirror, boundsOf(measured)); err != nil {
			return nil, "is rejected by the MeterProvider: " + err.Error()
		}
	}
	if g.families == nil {
		g.families, g.named, g.plugins = map[string]*guestFamily{}, map[guestIdentity]*guestFamily{}, map[string]*pluginSeries{}
	}
	g.families[onEndpoint], g.named[identity] = f, f
	return f, ""
}

func (f *guestFamily) mirrorIn(meter metric.Meter, bounds []float64) error {
	ctx, unit, description := context.Background(), metric.WithUnit(f.unit), metric.WithDescription(f.description)
	switch f.kind {
	case "counter":
		i, err := meter.Float64Counter(f.exported, unit, description)
		f.mirror = func(v float64, set attribute.Set) { i.Add(ctx, v, metric.WithAttributeSet(set)) }
		return err
	case "updowncounter":
		i, err := meter.Float64UpDownCounter(f.exported, unit, description)
		f.mirror = func(v float64, set attribute.Set) { i.Add(ctx, v, metric.WithAttributeSet(set)) }
		return err
	case "gauge":
		i, err := meter.Float64Gauge(f.exported, unit, description)
		f.mirror = func(v float64, set attribute.Set) { i.Record(ctx, v, metric.WithAttributeSet(set)) }
		return err
	}
	i, err := meter.Float64Histogram(f.exported, unit, description, metric.WithExplicitBucketBoundaries(bounds...))
	f.mirror = func(v float64, set attribute.Set) { i.Record(ctx, v, metric.WithAttributeSet(set)) }
	return err
}

// forgetReplaced makes room after a deploy, so that the version that fixes an attribute is not held to the series of the last.
func (g *guestMetrics) forgetReplaced(plugin, digest string, now time.Time) bool {
	own := g.plugins[plugin]
	if own == nil || now.Sub(own.swept) < replacedAfter {
		return false
	}
	own.swept = now
	g.forgetWhere(func(s *guestSeries) bool {
		return s.plugin == plugin && s.digest != digest && now.Sub(s.updated) >= replacedAfter
	})
	return true
}

// forget removes the series of deleted queues.
func (g *guestMetrics) forget(isDeleted func(queue string) bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.forgetWhere(func(s *guestSeries) bool { return isDeleted(label(s.queue)) })
}

func (g *guestMetrics) forgetWhere(unwanted func(*guestSeries) bool) {
	for name, f := range g.families {
		for key, s := range f.series {
			if !unwanted(s) {
				continue
			}
			delete(f.series, key)
			g.series--
			if f.ofPlugin[s.plugin]--; f.ofPlugin[s.plugin] == 0 {
				delete(f.ofPlugin, s.plugin)
			}
			if g.plugins[s.plugin].count--; g.plugins[s.plugin].count == 0 {
				delete(g.plugins, s.plugin)
			}
		}
		if len(f.series) == 0 {
			delete(g.families, name)
			delete(g.named, f.guestIdentity)
		}
	}
}

// Produce implements metric.Producer of the SDK, for Parley's own counts and those of plugins.
func (m *metrics) Produce(ctx context.Context) ([]metricdata.ScopeMetrics, error) {
	all, err := m.counted.Produce(ctx)
	m.guests.mu.Lock()
	defer m.guests.mu.Unlock()
	if len(m.guests.families) == 0 {
		return all, err
	}
	ofGuests := metricdata.ScopeMetrics{Scope: instrumentation.Scope{Name: guestScope}}
	for _, f := range m.guests.families {
		ofGuests.Metrics = append(ofGuests.Metrics, metricdata.Metrics{Name: f.exported, Description: f.description, Unit: f.unit, Data: f.data(time.Now())})
	}
	return append(all, ofGuests), err
}

func (f *guestFamily) data(now time.Time) metricdata.Aggregation {
	if f.kind == "histogram" {
		h := metricdata.Histogram[float64]{Temporality: metricdata.CumulativeTemporality}
		for _, s := range f.series {
			p := metricdata.HistogramDataPoint[float64]{Attributes: s.set, StartTime: s.start, Time: now, Bounds: s.bounds, BucketCounts: slices.Clone(s.counts), Sum: s.value}
			for _, n := range s.counts {
				p.Count += n
			}
			h.DataPoints = append(h.DataPoints, p)
		}
		return h
	}
	var points []metricdata.DataPoint[float64]
	for _, s := range f.series {
		points = append(points, metricdata.DataPoint[float64]{Attributes: s.set, StartTime: s.start, Time: now, Value: s.value})
	}
	if f.kind == "gauge" {
		return metricdata.Gauge[float64]{DataPoints: points}
	}
	return metricdata.Sum[float64]{Temporality: metricdata.CumulativeTemporality, IsMonotonic: f.kind == "counter", DataPoints: points}
}
