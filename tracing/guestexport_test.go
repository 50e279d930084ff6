package tracing

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.opentelemetry.io/otel/attribute"
	metricspb "go.opentelemetry.io/proto/otlp/collector/metrics/v1"
	"google.golang.org/grpc"

	"parley/broker"
	"parley/host"
)

func wantSamples(t *testing.T, b *bundle, pattern, labels string, want ...string) {
	t.Helper()
	got := samples(page(t, b), pattern, labels)
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) {
		t.Errorf("%s: got %q, want %q", pattern, got, want)
	}
}

func TestAMeasurementCanWaitForTheCommit(t *testing.T) {
	for _, ratio := range []float64{1, -1} {
		b := setup(t, func(o *Options) { o.Prometheus, o.Ratio = "127.0.0.1:0", ratio })
		paid := measured("counter", "orders", 1, attribute.String("stage", "paid"))
		paid.OnCommit = true
		reported := &host.GuestTelemetry{Metrics: []host.GuestSeries{paid, measured("counter", "orders", 1, attribute.String("stage", "tried"))}}
		for i, c := range []broker.Consequence{broker.RolledBack, broker.Refused, broker.Lost, broker.DeadLettered, broker.Committed} {
			ending{host.Result{Telemetry: reported}, host.Settled{Consequence: c}}.run(b.Telemetry, "orders", i)
		}
		wantSamples(t, b, "^orders_total", "stage", "paid 1", "tried 5")
	}
}

func TestADeployChangesBucketsAndKinds(t *testing.T) {
	b := setup(t, func(o *Options) { o.Prometheus = "127.0.0.1:0" })
	g := &b.metrics.guests
	record := func(digest, kind, name string, value float64, bounds ...float64) {
		m := measured(kind, name, value)
		m.Bounds = bounds
		g.record("orders", "stock", &host.GuestTelemetry{Digest: digest, Metrics: []host.GuestSeries{m}})
	}
	record("v1", "histogram", "size", 7, 1, 10)
	record("v2", "histogram", "size", 3, 5, 10)
	record("v1", "histogram", "size", 4, 1, 10) // beside the canary
	wantSamples(t, b, "^size_bucket", "le", "5 2", "10 3", "+Inf 3")

	g.families["size"].ofPlugin["stock"].used = time.Now().Add(-replacedAfter) // it was rolled back
	record("v1", "histogram", "size", 1, 1, 10)
	wantSamples(t, b, "^size_bucket", "le", "1 1", "10 4", "+Inf 4")

	record("v1", "gauge", "size.count", 99)
	wantSamples(t, b, "^size_count", "parley_plugin", "stock 4")
	record("v3", "gauge", "size", 8)
	wantSamples(t, b, "^size", "parley_plugin", "stock 8")
	if dropped := b.ofPlugins.Load(); dropped != 1 {
		t.Errorf("dropped %d, want the gauge that collides", dropped)
	}
}

// seriesCounter counts the histogram series of the meter shop.
type seriesCounter struct {
	metricspb.UnimplementedMetricsServiceServer
	series atomic.Int64
}

func (c *seriesCounter) Export(_ context.Context, req *metricspb.ExportMetricsServiceRequest) (*metricspb.ExportMetricsServiceResponse, error) {
	for _, of := range req.ResourceMetrics[0].ScopeMetrics {
		for _, m := range of.Metrics {
			if of.Scope.Name == "shop" && of.Scope.Version == "1.2" {
				c.series.Add(int64(len(m.GetHistogram().GetDataPoints())))
			}
		}
	}
	return new(metricspb.ExportMetricsServiceResponse), nil
}

func TestManySeriesFitTheRequestsOfGRPC(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s, got := grpc.NewServer(), new(seriesCounter)
	metricspb.RegisterMetricsServiceServer(s, got)
	go func() { _ = s.Serve(l) }()
	defer s.Stop()
	b := setup(t, func(o *Options) { o.OTLP, o.Interval = "grpc://"+l.Addr().String(), time.Hour })
	const series = 9250
	for i := range series {
		m := measured("histogram", "size", 1, attribute.String("route", fmt.Sprint(strings.Repeat("x", 200), i)))
		m.Scope, m.ScopeVersion = "shop", "1.2"
		b.metrics.guests.record("orders", fmt.Sprint("plugin", i%20), &host.GuestTelemetry{Metrics: []host.GuestSeries{m}})
	}
	if err := b.Shutdown(t.Context()); err != nil || got.series.Load() != series {
		t.Errorf("%d of %d series arrived: %v", got.series.Load(), series, err)
	}
}
