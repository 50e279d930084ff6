package tracing

import (
	"maps"
	"slices"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/instrumentation"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
)

// deltas gives counters and histograms delta temporality. It subtracts what the collector has received, and not what was last collected, so the next
// export makes up for a failed one. A nil deltas changes nothing.
type deltas struct {
	series  map[deltaKey]*deltaSeries
	skips   map[string]bool // the names of metrics that stay cumulative
	exports int
}

type deltaKey struct {
	scope  instrumentation.Scope
	metric string
	set    attribute.Distinct
}

type deltaSeries struct {
	delivered, collected cumulativePoint
	undelivered          extremes
	lastExport           int
}

// cumulativePoint is that of a histogram, or of a counter with its value in sum.
type cumulativePoint struct {
	start, time time.Time
	sum         float64
	buckets     []uint64
	exemplars   []metricdata.Exemplar[float64]
}

// continues reports whether p has grown from before, and has not started again.
func (p *cumulativePoint) continues(before *cumulativePoint) bool {
	if !p.start.Equal(before.start) || len(p.buckets) != len(before.buckets) {
		return false
	}
	for i, n := range p.buckets {
		if n < before.buckets[i] {
			return false
		}
	}
	return len(p.buckets) > 0 || p.sum >= before.sum
}

// advance notes the current point of a series, and returns the one to subtract. Its time is where the delta starts.
func (d *deltas) advance(k deltaKey, now cumulativePoint) cumulativePoint {
	s := d.series[k]
	if s == nil {
		s = new(deltaSeries)
		d.series[k] = s
	}
	if !now.continues(&s.delivered) {
		from := slices.MaxFunc([]time.Time{now.start, s.delivered.time}, time.Time.Compare)
		s.delivered = cumulativePoint{start: now.start, time: from, buckets: make([]uint64, len(now.buckets))}
	}
	s.collected, s.lastExport = now, d.exports
	return s.delivered
}

// of returns the deltas of a collection, which it does not change.
func (d *deltas) of(collected *metricdata.ResourceMetrics) *metricdata.ResourceMetrics {
	if d == nil {
		return collected
	}
	d.exports++
	defer maps.DeleteFunc(d.series, func(_ deltaKey, s *deltaSeries) bool { return s.lastExport != d.exports })
	return mapMetrics(collected, func(scope instrumentation.Scope, m *metricdata.Metrics) metricdata.Aggregation {
		k := deltaKey{scope: scope, metric: m.Name}
		switch data := m.Data.(type) {
		case metricdata.Sum[int64]:
			return sumDeltas(d, k, data)
		case metricdata.Sum[float64]:
			return sumDeltas(d, k, data)
		case metricdata.Histogram[float64]:
			return d.histogramDeltas(k, data)
		}
		return m.Data
	})
}

// mapMetrics returns a copy of a collection with other data. The SDK reuses the original.
func mapMetrics(all *metricdata.ResourceMetrics, data func(instrumentation.Scope, *metricdata.Metrics) metricdata.Aggregation) *metricdata.ResourceMetrics {
	mapped := &metricdata.ResourceMetrics{Resource: all.Resource}
	for _, of := range all.ScopeMetrics {
		of.Metrics = slices.Clone(of.Metrics)
		for i := range of.Metrics {
			of.Metrics[i].Data = data(of.Scope, &of.Metrics[i])
		}
		mapped.ScopeMetrics = append(mapped.ScopeMetrics, of)
	}
	return mapped
}

// sumDeltas leaves an up-down counter cumulative, as OpenTelemetry specifies, and so a total that hosts cannot share.
func sumDeltas[N int64 | float64](d *deltas, k deltaKey, sum metricdata.Sum[N]) metricdata.Sum[N] {
	if !sum.IsMonotonic || d.skips[k.metric] {
		return sum
	}
	sum.Temporality, sum.DataPoints = metricdata.DeltaTemporality, slices.Clone(sum.DataPoints)
	for i := range sum.DataPoints {
		p := &sum.DataPoints[i]
		k.set = p.Attributes.Equivalent()
		before := d.advance(k, cumulativePoint{start: p.StartTime, time: p.Time, sum: float64(p.Value)})
		p.StartTime, p.Value = before.time, p.Value-N(before.sum)
	}
	return sum
}

// histogramDeltas leaves out the series that have counted nothing since.
func (d *deltas) histogramDeltas(k deltaKey, h metricdata.Histogram[float64]) metricdata.Histogram[float64] {
	changed := metricdata.Histogram[float64]{Temporality: metricdata.DeltaTemporality}
	for _, p := range h.DataPoints {
		k.set = p.Attributes.Equivalent()
		before := d.advance(k, cumulativePoint{start: p.StartTime, time: p.Time, sum: p.Sum, buckets: p.BucketCounts, exemplars: p.Exemplars})
		p.StartTime, p.Sum, p.BucketCounts = before.time, p.Sum-before.sum, slices.Clone(p.BucketCounts)
		for i, n := range before.buckets {
			p.BucketCounts[i], p.Count = p.BucketCounts[i]-n, p.Count-n
		}
		d.series[k].undelivered.addThoseOf(&p)
		d.series[k].undelivered.setIn(&p)
		p.Exemplars = slices.DeleteFunc(slices.Clone(p.Exemplars), func(e metricdata.Exemplar[float64]) bool {
			return slices.ContainsFunc(before.exemplars, func(old metricdata.Exemplar[float64]) bool { return old.Time.Equal(e.Time) && old.Value == e.Value })
		})
		if p.Count > 0 {
			changed.DataPoints = append(changed.DataPoints, p)
		}
	}
	return changed
}

// delivered notes that the collector has the points of a request.
func (d *deltas) delivered(request *metricdata.ResourceMetrics) {
	if d == nil {
		return
	}
	for _, of := range request.ScopeMetrics {
		for _, m := range of.Metrics {
			for _, set := range seriesIn(m.Data) {
				if s := d.series[deltaKey{of.Scope, m.Name, set}]; s != nil {
					s.delivered, s.undelivered = s.collected, extremes{}
				}
			}
		}
	}
}

func seriesIn(data metricdata.Aggregation) (sets []attribute.Distinct) {
	switch data := data.(type) {
	case metricdata.Sum[int64]:
		return seriesOfPoints(data.DataPoints)
	case metricdata.Sum[float64]:
		return seriesOfPoints(data.DataPoints)
	case metricdata.Histogram[float64]:
		for i := range data.DataPoints {
			sets = append(sets, data.DataPoints[i].Attributes.Equivalent())
		}
	}
	return sets
}

func seriesOfPoints[N int64 | float64](points []metricdata.DataPoint[N]) (sets []attribute.Distinct) {
	for i := range points {
		sets = append(sets, points[i].Attributes.Equivalent())
	}
	return sets
}
