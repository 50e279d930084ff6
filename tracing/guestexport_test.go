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

	"parley/host"
	"parley/internal/model"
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
		b := setup(t, func(o *PipelineOptions) { o.Prometheus, o.Ratio = "127.0.0.1:0", ratio })
		paid := measured("counter", "orders", 1, attribute.String("stage", "paid"))
		paid.OnCommit = true
		reported := &host.GuestTelemetry{Metrics: []host.GuestSeries{paid, measured("counter", "orders", 1, attribute.String("stage", "tried"))}}
		for i, c := range []model.Consequence{model.RolledBack, model.Refused, model.Lost, model.DeadLettered, model.Committed} {
			ending{host.Result{Telemetry: reported}, host.Settled{Consequence: c}}.run(b.Pipeline, "orders", i)
		}
		wantSamples(t, b, "^orders_total", "stage", "paid 1", "tried 5")
	}
}

func TestADeployChangesBucketsAndKinds(t *testing.T) {
	b := setup(t, func(o *PipelineOptions) { o.Prometheus = "127.0.0.1:0" })
	g, stable := &b.metrics.guests, "v1"
	record := func(digest, kind, name string, value float64, bounds ...float64) {
		m := measured(kind, name, value)
		m.Bounds = bounds
		g.record("orders", "stock", &host.GuestTelemetry{Digest: digest, Stable: digest == stable, Metrics: []host.GuestSeries{m}})
	}
	record("v1", "histogram", "cart", 7, 10, 100)
	record("v1", "gauge", "level", 1)
	record("v2", "histogram", "cart", 7, 5, 50, 500) // as a canary
	record("v2", "histogram", "level", 2)
	wantSamples(t, b, "^cart_bucket", "le", "10 2", "100 2", "+Inf 2")
	wantSamples(t, b, "^level", "parley_plugin", "stock 1")

	stable = "v2"
	record("v2", "histogram", "cart", 7, 5, 50, 500)
	record("v2", "histogram", "level", 2)
	record("v1", "histogram", "cart", 7, 10, 100) // in a pinned workflow
	wantSamples(t, b, "^cart_bucket", "le", "5 0", "50 2", "500 2", "+Inf 2")

	stable = "v1"
	record("v1", "histogram", "cart", 7, 10, 100)
	record("v1", "gauge", "level", 3)
	wantSamples(t, b, "^cart_bucket", "le", "10 1", "100 1", "+Inf 1")
	wantSamples(t, b, "^level", "parley_plugin", "stock 3")

	stable = "v3"
	record("v3", "histogram", "cart", 7, 10, 100)
	record("v3", "gauge", "cart.count", 99)
	wantSamples(t, b, "^cart_(count|sum)", "parley_plugin", "stock 2", "stock 14")
	if dropped := b.ofPlugins.Load(); dropped != 2 || b.log.count("of another version") != 1 {
		t.Errorf("dropped %d, want the canary's histogram and the gauge that collides: %s", dropped, b.log)
	}
}

func TestTheStableVersionReplacesADefinition(t *testing.T) {
	b := setup(t, func(o *PipelineOptions) { o.Prometheus = "127.0.0.1:0" })
	g := &b.metrics.guests
	versions := map[string][]guestIdentity{
		"v1": {{"stock", "", "counter"}, {"dur", "ms", "histogram"}, {"paid", "", "counter"}},
		"v2": {{"stock", "", "gauge"}, {"dur", "s", "histogram"}, {"paid", "{order}", "counter"}},
	}
	record := func(plugin, digest string, isStable bool) {
		for _, id := range versions[digest] {
			m := measured(id.kind, id.name, 1)
			m.Unit, m.Description = id.unit, digest
			g.record("orders", plugin, &host.GuestTelemetry{Digest: digest, Stable: isStable, Metrics: []host.GuestSeries{m}})
		}
	}
	for _, stable := range []string{"v1", "v2", "v1"} {
		record("shop", "v2", stable == "v2")
		record("shop", "v1", stable == "v1")
		for f := range g.read(false) {
			if !slices.Contains(versions[stable], f.guestIdentity) || f.description != stable || g.series != 3 {
				t.Errorf("%s is stable: %v among %d series", stable, f, g.series)
			}
		}
	}
	wantSamples(t, b, "^paid_total", "parley_plugin", "shop 6")
	record("mail", "v1", true)
	record("shop", "v2", true)
	wantSamples(t, b, "^stock_total", "parley_plugin", "mail 1")
}

func TestAGaugeGoesWithItsVersions(t *testing.T) {
	b := setup(t, func(o *PipelineOptions) { o.Prometheus = "127.0.0.1:0" })
	g := &b.metrics.guests
	watch := func(stable, onTrial string, units int64) {
		b.Watch(func() []host.MonitorInfo {
			return []host.MonitorInfo{{Queue: "orders", Plugin: "stock", Digest: stable, OnTrial: onTrial, Units: units}}
		})
	}
	set := func(digest string, isStable bool) {
		g.record("orders", "stock", &host.GuestTelemetry{Digest: digest, Stable: isStable, Metrics: []host.GuestSeries{
			measured("gauge", "lag", 1, attribute.String("src", digest)), measured("gauge", "lag", 1, attribute.String("src", "all")),
		}})
	}
	wantLater := func(want ...string) {
		t.Helper()
		page(t, b)
		g.forgetOrphanedGauges(g.monitors(), time.Now().Add(replacedAfter))
		wantSamples(t, b, "^lag", "src", want...)
	}
	watch("v1", "v2", 2)
	set("v1", true)
	set("v2", false)
	wantLater("all 1", "v1 1", "v2 1")
	watch("v1", "", 2) // the canary is aborted
	wantLater("all 1", "v1 1")
	watch("v3", "", 2) // it has had no message yet
	wantLater("all 1", "v1 1")
	set("v3", true)
	wantLater("all 1", "v3 1")
	watch("v4", "", 3) // it records no metrics
	wantLater("all 1", "v3 1")
	watch("v4", "", 4)
	wantLater()
	set("v4", true)
	wantLater("all 1", "v4 1")
	b.Watch(func() []host.MonitorInfo { return nil })
	wantLater()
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
	s, got := grpc.NewServer(grpc.MaxRecvMsgSize(256<<10)), new(seriesCounter)
	metricspb.RegisterMetricsServiceServer(s, got)
	go func() { _ = s.Serve(l) }()
	defer s.Stop()
	b := setup(t, func(o *PipelineOptions) { o.OTLP, o.Interval = "grpc://"+l.Addr().String(), time.Hour })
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
