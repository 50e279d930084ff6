package tracing

import (
	"sort"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	"go.opentelemetry.io/otel/trace"
)

// histogram counts durations. All of it is safe for concurrent use.
type histogram struct {
	bounds    []float64                  // inclusive upper bound of each bucket, in seconds
	counts    []atomic.Uint64            // of each bucket; the last one has no bound
	exemplars []atomic.Pointer[exemplar] // of each bucket, nil for none
	sum       atomic.Int64               // in nanoseconds
	recent    *recentExtremes            // nil without delta temporality

	mirror func(time.Duration, trace.SpanContext) // records in Options.MeterProvider too; nil without one
}

// exemplar links a bucket to the trace of one of its attempts.
type exemplar struct {
	at   time.Time
	took time.Duration
	span trace.SpanContext
}

// exemplarLife is how long an exemplar is kept before it is replaced: storing one per attempt would cost more than the counting.
const exemplarLife = time.Second

func newHistogram(bounds []float64) *histogram {
	n := len(bounds) + 1
	return &histogram{bounds: bounds, counts: make([]atomic.Uint64, n), exemplars: make([]atomic.Pointer[exemplar], n)}
}

// record counts d. span identifies its trace, and is invalid if there is none.
func (h *histogram) record(d time.Duration, span trace.SpanContext, at time.Time) {
	i := sort.SearchFloat64s(h.bounds, d.Seconds())
	h.recent.add(d.Seconds())
	h.counts[i].Add(1)
	h.sum.Add(int64(d))
	if h.mirror != nil {
		h.mirror(d, span)
	}
	if !span.IsValid() {
		return
	}
	if old := h.exemplars[i].Load(); old == nil || at.Sub(old.at) >= exemplarLife {
		h.exemplars[i].Store(&exemplar{at, d, span})
	}
}

// point returns the histogram's data point for export.
func (h *histogram) point(set attribute.Set, start, now time.Time) metricdata.HistogramDataPoint[float64] {
	p := metricdata.HistogramDataPoint[float64]{
		Attributes: set, StartTime: start, Time: now, Bounds: h.bounds, BucketCounts: make([]uint64, len(h.counts)),
		Sum: time.Duration(h.sum.Load()).Seconds(),
	}
	for i := range h.counts {
		p.BucketCounts[i] = h.counts[i].Load()
		p.Count += p.BucketCounts[i]
		if e := h.exemplars[i].Load(); e != nil {
			traceID, spanID := e.span.TraceID(), e.span.SpanID()
			p.Exemplars = append(p.Exemplars, metricdata.Exemplar[float64]{Time: e.at, Value: e.took.Seconds(), TraceID: traceID[:], SpanID: spanID[:]})
		}
	}
	return p
}
