package tracing

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"go.opentelemetry.io/otel/attribute"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
)

// batchedMetrics splits an export into requests of at most maxBatchBytes. The SDK can only split by the number of series, whose sizes differ a hundredfold.
type batchedMetrics struct {
	sdkmetric.Exporter
	to       *endpoint
	failures *atomic.Int64
}

// Export implements sdkmetric.Exporter. A rejected request does not stop the others.
func (b batchedMetrics) Export(ctx context.Context, all *metricdata.ResourceMetrics) error {
	if err := b.exportWithin(ctx, all, maxBatchBytes); err != nil {
		b.failures.Add(1)
		return fmt.Errorf("%w (endpoint %s)", err, b.to.redacted())
	}
	return nil
}

// send splits a request further if it is too large for the receiver.
func (b batchedMetrics) send(ctx context.Context, request *metricdata.ResourceMetrics, bytes int) error {
	err := b.Exporter.Export(ctx, request)
	if isTooLarge(err) && bytes > minSplitBytes {
		return b.exportWithin(ctx, request, bytes/2)
	}
	return err
}

func (b batchedMetrics) exportWithin(ctx context.Context, all *metricdata.ResourceMetrics, limit int) (err error) {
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
