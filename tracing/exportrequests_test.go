package tracing

import (
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.opentelemetry.io/otel/attribute"

	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

func TestARequestThatIsTooLargeIsSplit(t *testing.T) {
	const items, limit, marker = 300, 64 << 10, "needle"
	var mu sync.Mutex
	arrived, largest := map[string]int{}, 0
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		if largest = max(largest, len(body)); len(body) > limit {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
			return
		}
		arrived[r.URL.Path] += strings.Count(string(body), marker)
	}))
	defer s.Close()
	b := setup(t, func(o *PipelineOptions) { o.OTLP, o.Exporter, o.Interval = s.URL, nil, time.Hour })
	b.trouble.say("a warning of another kind", errors.ErrUnsupported)
	h := NewLogHandler()
	h.Use(b.Pipeline)
	text := attribute.String("text", marker+strings.Repeat("x", 4000))
	for i := range items {
		reported := &host.GuestTelemetry{Metrics: []host.GuestSeries{measured("counter", "paid", 1, text, attribute.Int("id", i))}}
		ending{res: host.Result{Attributes: []attribute.KeyValue{text}, Telemetry: reported}}.run(b.Pipeline, "orders", i)
		slog.New(h).Info(text.Value.AsString())
	}
	var neverFits host.Result
	for range maxEvents {
		neverFits.Logs = append(neverFits.Logs, model.LogLine{Text: strings.Repeat("x", 1000)})
	}
	ending{res: neverFits}.run(b.Pipeline, "orders", items)
	if err := b.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	mu.Lock()
	defer mu.Unlock()
	if arrived["/v1/traces"] != items || arrived["/v1/logs"] != items || arrived["/v1/metrics"] != items || largest > 1<<20 {
		t.Errorf("got %v in requests of up to %d bytes, want %d of each", arrived, largest, items)
	}
	if _, lost := b.Dropped(); lost != 1 || b.log.count("spans could not be exported and are dropped") != 1 {
		t.Errorf("%d spans were lost, want one and a warning: %s", lost, b.log)
	}
}

func TestFailedExportsAreCountedAndNameTheEndpoint(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/metrics" {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer s.Close()
	withSecrets := strings.Replace(s.URL, "//", "//user:secret@", 1) + "?key=secret"
	b := setup(t, func(o *PipelineOptions) { o.OTLP, o.Exporter, o.Interval = withSecrets, nil, time.Hour })
	ending{}.run(b.Pipeline, "orders", 1)
	err := b.Shutdown(t.Context())
	if failed := b.dropsByReason()["metric_export"]; err == nil || failed != 1 {
		t.Errorf("counted %d failed exports of metrics: %v", failed, err)
	}
	if b.log.count("endpoint="+s.URL) == 0 || b.log.count("secret") > 0 {
		t.Errorf("logged %s", b.log)
	}
}

func TestAQuietHostLearnsThatItsCollectorIsRepaired(t *testing.T) {
	var status atomic.Int32
	status.Store(http.StatusUnauthorized)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(int(status.Load())) }))
	defer s.Close()
	b := setup(t, func(o *PipelineOptions) { o.OTLP, o.Exporter, o.Interval = s.URL, nil, time.Hour })
	b.pipe.requests.probeAfter = time.Millisecond
	ending{}.run(b.Pipeline, "orders", 1)
	_ = b.Flush(t.Context()) // the collector rejects it
	redistest.Eventually(t, "the rejection", b.ExportFails)
	status.Store(http.StatusOK)
	redistest.Eventually(t, "the repair", func() bool { return !b.ExportFails() })
}
