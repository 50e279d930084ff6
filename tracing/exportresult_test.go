package tracing

import (
	"context"
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	export "go.opentelemetry.io/proto/otlp/collector/metrics/v1"
	"google.golang.org/protobuf/proto"

	"parley/internal/testkit/redistest"
)

// serveSignal answers the requests of one signal, and accepts the others. It returns its URL and counts those requests.
func serveSignal(t *testing.T, signal string, answer http.HandlerFunc) (string, *atomic.Int32) {
	var requests atomic.Int32
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, _ = io.Copy(io.Discard, r.Body); r.URL.Path == "/v1/"+signal {
			requests.Add(1)
			answer(w, r)
		}
	}))
	t.Cleanup(s.Close)
	return s.URL, &requests
}

func TestOnlyLostMetricsAreDrops(t *testing.T) {
	partly := func(rejected int64) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			body, _ := proto.Marshal(&export.ExportMetricsServiceResponse{PartialSuccess: &export.ExportMetricsPartialSuccess{RejectedDataPoints: rejected, ErrorMessage: "mind the unit"}})
			w.Header().Set("Content-Type", "application/x-protobuf")
			_, _ = w.Write(body)
		}
	}
	for name, c := range map[string]struct {
		answer http.HandlerFunc
		drops  int64
		logs   string
	}{
		"no route":         {http.NotFound, 0, "does not accept metrics"},
		"a warning":        {partly(0), 0, "mind the unit"},
		"a rejected point": {partly(1), 1, ""},
	} {
		url, _ := serveSignal(t, signalMetrics, c.answer)
		b := setup(t, func(o *PipelineOptions) { o.OTLP, o.Exporter, o.Interval = url, nil, time.Hour })
		_ = b.Shutdown(t.Context()) // it returns the rejection
		if got := b.dropsByReason()["metric_export"]; got != c.drops || b.log.count(c.logs) == 0 {
			t.Errorf("%s: %d drops, want %d, and the log %s", name, got, c.drops, b.log)
		}
	}
}

func TestRetryAfterPausesTheWholeSignal(t *testing.T) {
	url, requests := serveSignal(t, signalTraces, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "600")
		w.WriteHeader(http.StatusTooManyRequests)
	})
	b := setup(t, func(o *PipelineOptions) {
		o.OTLP, o.Exporter, o.Getenv = url, nil, func(name string) string { return map[string]string{"OTEL_BSP_SCHEDULE_DELAY": "1"}[name] }
	})
	for batches := range int32(3) {
		ending{}.run(b.Pipeline, "orders", int(batches))
		redistest.Eventually(t, "the batch to wait", func() bool { return b.pipe.requests.retrying.Load() == batches+1 })
	}
	if got := requests.Load(); got != 1 {
		t.Errorf("the collector got %d requests, want 1", got)
	}
}

func TestASlowCollectorGetsAtMostTwoCopies(t *testing.T) {
	t.Setenv("OTEL_EXPORTER_OTLP_TRACES_TIMEOUT", "500")
	url, requests := serveSignal(t, signalTraces, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	b := setup(t, func(o *PipelineOptions) { o.OTLP, o.Exporter = url, nil })
	ending{}.run(b.Pipeline, "orders", 1)
	ctx, cancel := context.WithTimeout(t.Context(), 25*time.Second)
	defer cancel()
	if err := b.Flush(ctx); err != nil || requests.Load() > maxTimeouts {
		t.Errorf("the collector got %d copies: %v", requests.Load(), err)
	}
}

func TestTheCertificateVariable(t *testing.T) {
	r := &receiver{}
	secure := httptest.NewTLSServer(r)
	defer secure.Close()
	file := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("OTEL_EXPORTER_OTLP_CERTIFICATE", file)
	for url, warnings := range map[string]int{secure.URL: 0, r.serveHTTP(t): 1} {
		before := len(r.all())
		b := setup(t, func(o *PipelineOptions) { o.OTLP, o.Exporter, o.NoRetry = url, nil, true })
		ending{}.run(b.Pipeline, "orders", 1)
		if err := b.Flush(t.Context()); err != nil || len(r.all()) == before || b.log.count("OTEL_EXPORTER_OTLP_CERTIFICATE is ignored") != warnings {
			t.Errorf("%s got %d spans: %v %s", url, len(r.all())-before, err, b.log)
		}
	}
}
