package tracing

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	export "go.opentelemetry.io/proto/otlp/collector/metrics/v1"
	"google.golang.org/protobuf/proto"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

func TestAShutdownRepeatsNoDeltaThatIsUnderWay(t *testing.T) {
	var attempts atomic.Int64
	hasAttempt := make(chan struct{})
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var request export.ExportMetricsServiceRequest
		body, err := io.ReadAll(r.Body)
		if err != nil || r.URL.Path != "/v1/metrics" || proto.Unmarshal(body, &request) != nil {
			return
		}
		if n := attemptsIn(&request); n > 0 && attempts.Add(n) == n {
			close(hasAttempt)
			<-r.Context().Done() // it has counted them, and its answer is late
		}
	}))
	defer collector.Close()
	t.Setenv("OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE", "delta")
	b := setup(t, func(o *PipelineOptions) { o.Getenv, o.OTLP, o.Interval = os.Getenv, collector.URL, 10*time.Millisecond })
	b.deliver([]broker.Message{message("m", 0, nil)}, host.Result{}, model.Committed)
	select {
	case <-hasAttempt:
	case <-time.After(time.Minute):
		t.Fatal("the attempt was not exported")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	_ = b.Shutdown(ctx) // the answer never comes
	if got := attempts.Load(); got != 1 {
		t.Errorf("the collector counts %d attempts, want 1", got)
	}
}

func attemptsIn(request *export.ExportMetricsServiceRequest) (sum int64) {
	for _, resource := range request.ResourceMetrics {
		for _, scope := range resource.ScopeMetrics {
			for _, m := range scope.Metrics {
				for _, point := range m.GetSum().GetDataPoints() {
					if m.Name == "parley.attempts" {
						sum += point.GetAsInt()
					}
				}
			}
		}
	}
	return sum
}

func TestADeltaHistogramHasTheExtremesAndExemplarsOfItsInterval(t *testing.T) {
	b := setup(t, func(o *PipelineOptions) { o.Prometheus = "127.0.0.1:0" })
	source, d := b.metrics.withExtremes(), &deltas{series: map[deltaKey]*deltaSeries{}}
	for i, interval := range []struct {
		seconds     []float64
		isDelivered bool
		want        string
	}{
		{[]float64{1, 30}, true, "1 to 30"},
		{[]float64{9}, false, "9 to 9"},
		{[]float64{4}, true, "4 to 9"},
		{[]float64{2}, true, "2 to 2"},
	} {
		for _, s := range interval.seconds {
			b.metrics.waits.of().record(time.Duration(s)*time.Second, parse(t, producer), epoch.Add(time.Duration(i)*time.Minute))
			b.metrics.guests.record("orders", "stock", &host.GuestTelemetry{Metrics: []host.GuestSeries{measured("histogram", "latency", s)}})
		}
		page(t, b) // a scrape takes nothing away
		scopes, _ := source.Produce(t.Context())
		request, histograms := d.of(&metricdata.ResourceMetrics{ScopeMetrics: scopes}), 0
		for _, of := range request.ScopeMetrics {
			for _, m := range of.Metrics {
				h, isHistogram := m.Data.(metricdata.Histogram[float64])
				if !isHistogram {
					continue
				}
				histograms++
				p := h.DataPoints[0]
				least, _ := p.Min.Value()
				most, _ := p.Max.Value()
				if got := fmt.Sprint(least, " to ", most); got != interval.want || m.Name == metricNames.QueueWait && len(p.Exemplars) != int(p.Count) {
					t.Errorf("%s after %v: got %s with %d exemplars, want %s with %d", m.Name, interval.seconds, got, len(p.Exemplars), interval.want, p.Count)
				}
			}
		}
		if histograms != 2 {
			t.Errorf("got %d histograms, want the host's and the plugin's", histograms)
		}
		if interval.isDelivered {
			d.delivered(request)
		}
	}
}
