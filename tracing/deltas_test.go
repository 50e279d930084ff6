package tracing

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"testing"
	"time"

	export "go.opentelemetry.io/proto/otlp/collector/metrics/v1"
	"google.golang.org/protobuf/proto"

	"parley/broker"
	"parley/host"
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
	b := setup(t, func(o *Options) { o.Getenv, o.OTLP, o.Interval = os.Getenv, collector.URL, 10*time.Millisecond })
	b.deliver([]broker.Message{message("m", 0, nil)}, host.Result{}, broker.Committed)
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
