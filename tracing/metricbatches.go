package tracing

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"go.opentelemetry.io/otel/attribute"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
)

// batchedMetrics splits an export into requests of at most maxBatchBytes. The SDK can only split by the number of series, whose sizes differ a hundredfold.
// The SDK makes one export at a time.
type batchedMetrics struct {
	sdkmetric.Exporter
	t      *Pipeline
	to     *endpoint
	totals *queueTotals
	deltas *deltas // nil under cumulative temporality

	pause                   signalPause
	hasAccepted, hasNoRoute bool // some request, ever
	isFailing               bool // the latest export has lost something
}

func (t *Pipeline) newMetricExporter(ctx context.Context, e *endpoint, g *gauges) (*batchedMetrics, error) {
	otlp, err := e.metricExporter(ctx, &t.trouble)
	b := &batchedMetrics{Exporter: otlp, t: t, to: e, totals: &queueTotals{g: g, start: time.Now(), claimed: map[totalKey]*claimedTotal{}, descriptions: map[string]string{}}}
	if t.env.prefersDeltas() {
		b.deltas = &deltas{series: map[deltaKey]*deltaSeries{}}
		if b.totals.claims = t.opt.Measure != nil && t.opt.ClaimIncreases != nil; !b.totals.claims {
			b.deltas.skips = totalNames
		}
	}
	return b, err
}

// Export implements sdkmetric.Exporter. A rejected request does not stop the others.
func (b *batchedMetrics) Export(ctx context.Context, collected *metricdata.ResourceMetrics) error {
	// The SDK's shutdown cancels an export that is under way. The collector may have its deltas, and the last export would repeat them.
	if deadline, ok := ctx.Deadline(); ok && b.deltas != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(b.t.life, deadline)
		defer cancel()
	}
	if !b.isFailing && (b.hasAccepted || !b.hasNoRoute) { // else Redis keeps the increases for a host that can export them
		b.totals.claim(ctx)
	}
	err := b.exportWithin(ctx, b.deltas.of(b.totals.correct(collected)), maxBatchBytes)
	if b.isFailing = err != nil; err != nil {
		b.t.failedMetricExports.Add(1)
		return fmt.Errorf("%w (endpoint %s)", err, b.to.redacted())
	}
	return nil
}

// send splits a request further if it is too large for the receiver. It returns an error only if metrics were lost.
func (b *batchedMetrics) send(ctx context.Context, request *metricdata.ResourceMetrics, bytes int) error {
	err := b.pause.export(ctx, b.t.stop, func(ctx context.Context) error { return b.Exporter.Export(ctx, request) })
	failure := failureOf(err)
	if err == nil || failure.isPartial || failure.timedOut { // a repeat could count twice
		b.deltas.delivered(request)
	}
	switch {
	case failure.isTooLarge && bytes > minSplitBytes:
		return b.exportWithin(ctx, request, bytes/2)
	case failure.hasNoRoute && !b.hasAccepted:
		if !b.hasNoRoute {
			b.t.opt.Log.Info("the collector does not accept metrics; set OTEL_METRICS_EXPORTER=none if it never will", slog.String("endpoint", b.to.of(signalMetrics)))
		}
		b.hasNoRoute = true
	case failure.lost(1) > 0:
		return err
	default:
		if b.hasAccepted = true; err != nil {
			b.t.trouble.say(collectorWarns, err)
		}
	}
	return nil
}

func (b *batchedMetrics) exportWithin(ctx context.Context, all *metricdata.ResourceMetrics, limit int) (err error) {
	request, bytes := &metricdata.ResourceMetrics{Resource: all.Resource}, 0
	for _, of := range all.ScopeMetrics {
		for _, m := range of.Metrics {
			for _, part := range partsOf(m.Data, limit) {
				part.bytes += itemOverhead + len(m.Name) + len(m.Description) + len(of.Scope.Name) + len(of.Scope.Version)
				if bytes > 0 && bytes+part.bytes > limit {
					err = cmp.Or(err, b.send(ctx, request, min(bytes, limit)))
					request, bytes = &metricdata.ResourceMetrics{Resource: all.Resource}, 0
				}
				if n := len(request.ScopeMetrics); n == 0 || request.ScopeMetrics[n-1].Scope != of.Scope {
					request.ScopeMetrics = append(request.ScopeMetrics, metricdata.ScopeMetrics{Scope: of.Scope})
				}
				last := &request.ScopeMetrics[len(request.ScopeMetrics)-1]
				m.Data = part.data
				last.Metrics, bytes = append(last.Metrics, m), bytes+part.bytes
			}
		}
	}
	return cmp.Or(err, b.send(ctx, request, min(bytes, limit)))
}

// metricPart has some of a metric's series.
type metricPart struct {
	data  metricdata.Aggregation
	bytes int
}

func partsOf(data metricdata.Aggregation, limit int) []metricPart {
	switch d := data.(type) {
	case metricdata.Sum[int64]:
		return split(&d, &d.DataPoints, limit, pointBytes)
	case metricdata.Sum[float64]:
		return split(&d, &d.DataPoints, limit, pointBytes)
	case metricdata.Gauge[int64]:
		return split(&d, &d.DataPoints, limit, pointBytes)
	case metricdata.Gauge[float64]:
		return split(&d, &d.DataPoints, limit, pointBytes)
	case metricdata.Histogram[float64]:
		return split(&d, &d.DataPoints, limit, func(p metricdata.HistogramDataPoint[float64]) int {
			const bucketBytes, exemplarBytes = 16, 64
			return seriesBytes(p.Attributes) + bucketBytes*len(p.BucketCounts) + exemplarBytes*len(p.Exemplars)
		})
	}
	return []metricPart{{data: data}}
}

// split returns copies of data that each fit a request. points is the field of data that has its series.
func split[Data metricdata.Aggregation, Point any](data *Data, points *[]Point, limit int, size func(Point) int) (parts []metricPart) {
	for rest := *points; len(rest) > 0; {
		n, bytes := 0, 0
		for ; n < len(rest) && bytes < limit/4; n++ {
			bytes += size(rest[n])
		}
		*points, rest = slices.Clip(rest[:n]), rest[n:]
		parts = append(parts, metricPart{*data, bytes})
	}
	return parts
}

func pointBytes[N int64 | float64](p metricdata.DataPoint[N]) int { return seriesBytes(p.Attributes) }

func seriesBytes(set attribute.Set) int { return attributeOverhead + attributeBytes(set.ToSlice()) }
