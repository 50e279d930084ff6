package tracing

import (
	"context"
	"sync"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
)

// A delta histogram has the minimum and maximum of its own interval, which no subtraction can give.

// extremes are the least and the greatest of some values. The zero value has none.
type extremes struct {
	least, most float64
	hasAny      bool
}

func (e *extremes) add(value float64) {
	if !e.hasAny {
		*e = extremes{value, value, true}
	}
	e.least, e.most = min(e.least, value), max(e.most, value)
}

// addThoseOf adds the extremes of a point, if it has any.
func (e *extremes) addThoseOf(p *metricdata.HistogramDataPoint[float64]) {
	for _, extreme := range []metricdata.Extrema[float64]{p.Min, p.Max} {
		if value, has := extreme.Value(); has {
			e.add(value)
		}
	}
}

func (e *extremes) setIn(p *metricdata.HistogramDataPoint[float64]) {
	if e.hasAny {
		p.Min, p.Max = metricdata.NewExtrema(e.least), metricdata.NewExtrema(e.most)
	}
}

// recentExtremes are those since the last collection for deltas. Its methods do nothing if it is nil.
type recentExtremes struct {
	mu     sync.Mutex // guards values
	values extremes
}

func (r *recentExtremes) add(value float64) {
	if r != nil {
		r.mu.Lock()
		r.values.add(value)
		r.mu.Unlock()
	}
}

func (r *recentExtremes) moveTo(p *metricdata.HistogramDataPoint[float64]) {
	if r != nil {
		r.mu.Lock()
		r.values.setIn(p)
		r.values = extremes{}
		r.mu.Unlock()
	}
}

// producerOfExtremes takes the recent extremes with each collection, so there can be only one.
type producerOfExtremes struct{ m *metrics }

// withExtremes has the histograms record them. Call it before the first series is created.
func (m *metrics) withExtremes() producerOfExtremes {
	for _, f := range m.histograms() {
		create := f.create
		f.create = func(set attribute.Set) *histogram {
			h := create(set)
			h.recent = new(recentExtremes)
			return h
		}
	}
	return producerOfExtremes{m}
}

// Produce implements metric.Producer of the SDK.
func (p producerOfExtremes) Produce(context.Context) ([]metricdata.ScopeMetrics, error) {
	return p.m.collect(true), nil
}
