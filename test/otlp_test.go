package test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	collectormetrics "go.opentelemetry.io/proto/otlp/collector/metrics/v1"
	collectortraces "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	metricspb "go.opentelemetry.io/proto/otlp/metrics/v1"
	"google.golang.org/protobuf/proto"

	"parley"
	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/server"
	"parley/internal/testkit/redistest"
	"parley/tracing"
)

// otlpReceiver keeps what it accepts.
type otlpReceiver struct {
	isDown   atomic.Bool
	rejected atomic.Int32

	mu      sync.Mutex // guards the rest
	metrics []*metricspb.Metric
	spans   []string
}

func (r *otlpReceiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	body, err := io.ReadAll(request.Body)
	if err != nil || r.isDown.Load() {
		r.rejected.Add(1)
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	var metrics collectormetrics.ExportMetricsServiceRequest
	var traces collectortraces.ExportTraceServiceRequest
	if into := map[string]proto.Message{"/v1/metrics": &metrics, "/v1/traces": &traces}[request.URL.Path]; into != nil {
		check(proto.Unmarshal(body, into))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, resource := range metrics.ResourceMetrics {
		for _, scope := range resource.ScopeMetrics {
			r.metrics = append(r.metrics, scope.Metrics...)
		}
	}
	for _, resource := range traces.ResourceSpans {
		for _, scope := range resource.ScopeSpans {
			for _, span := range scope.Spans {
				r.spans = append(r.spans, span.Name)
			}
		}
	}
}

func (r *otlpReceiver) named(name string) (found []*metricspb.Metric) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.metrics {
		if m.Name == name {
			found = append(found, m)
		}
	}
	return found
}

// total adds up the deltas of a counter, or the counts of a histogram.
func (r *otlpReceiver) total(t *testing.T, name string) (sum int64) {
	for _, m := range r.named(name) {
		if max(m.GetSum().GetAggregationTemporality(), m.GetHistogram().GetAggregationTemporality()) != metricspb.AggregationTemporality_AGGREGATION_TEMPORALITY_DELTA {
			t.Fatalf("%s has no delta temporality", name)
		}
		for _, p := range m.GetSum().GetDataPoints() {
			sum += p.GetAsInt()
		}
		for _, p := range m.GetHistogram().GetDataPoints() {
			sum += int64(p.Count)
		}
	}
	return sum
}

func (r *otlpReceiver) count(span string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.Count(strings.Join(r.spans, "\n")+"\n", span+"\n")
}

// exportTo has the next hosts export to a new receiver.
func (x *tracedHosts) exportTo(variables map[string]string) *otlpReceiver {
	r := new(otlpReceiver)
	s := httptest.NewServer(r)
	x.t.Cleanup(func() { x.stop(); s.Close() })
	x.telemetry, x.variables = tracing.PipelineOptions{OTLP: s.URL, Interval: 50 * time.Millisecond}, variables
	return r
}

var rejectsBad = server.Handler{Queue: "in", Handler: parley.HandlerFunc(func(_ context.Context, m *parley.Message) error {
	if string(m.Body) == "bad" {
		return errors.New("no")
	}
	return nil
})}

const deadLettersAtOnce = "queues: [{name: in, max_delivery_count: 1}]"

// work sends messages through the latest host, and waits until they are handled.
func (x *tracedHosts) work(good, bad int) {
	b := inclient.Store(x.hosts[len(x.hosts)-1].Client())
	for i := range good + bad {
		must(b.Send(x.t.Context(), "in", api.Outgoing{Body: []byte(map[bool]string{true: "bad"}[i < bad])}))
	}
	redistest.Eventually(x.t, "the queue to drain", func() bool {
		counts := must(b.Queue(x.t.Context(), "in")).Counts
		return counts.Total == counts.DeadLetter
	})
}

func TestTheDeltasOfTwoHostsAndARestartAddUp(t *testing.T) {
	t.Parallel()
	x := newTracedHosts(t)
	x.start(deadLettersAtOnce, rejectsBad)
	x.work(5, 50) // before anything is exported
	x.stop()

	r := x.exportTo(map[string]string{"OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE": "Delta"})
	x.start(deadLettersAtOnce, rejectsBad)
	x.start(deadLettersAtOnce, rejectsBad)
	x.work(20, 3)
	r.isDown.Store(true)
	x.work(10, 2)
	rejected := r.rejected.Load()
	redistest.Eventually(t, "failed exports", func() bool { return r.rejected.Load() > rejected+4 })
	r.isDown.Store(false)
	x.stop()

	x.start(deadLettersAtOnce, rejectsBad)
	x.work(4, 1)
	x.stop()
	x.start(deadLettersAtOnce, rejectsBad) // it claims what the last one had not read yet
	x.stop()
	for name, want := range map[string]int64{
		"parley.queue.dead_letters.added": 6, "parley.queue.dead_letters.reasons": 6, "parley.queue.arrivals": 40,
		"parley.attempts": 40, "parley.queue.wait.duration": 40, "messaging.client.consumed.messages": 40,
	} {
		if got := r.total(t, name); got != want {
			t.Errorf("%s adds up to %d, want %d", name, got, want)
		}
	}
	if unit := r.named("messaging.client.consumed.messages")[0].Unit; unit != "{message}" {
		t.Errorf("consumed messages have the unit %q", unit)
	}
}

func TestOldDeadLettersAreCountedSinceTheirQueueWasCreated(t *testing.T) {
	t.Parallel()
	x := newTracedHosts(t)
	b := inclient.Store(x.start(deadLettersAtOnce, rejectsBad).Client())
	x.work(0, 3)
	created := must(b.Queue(t.Context(), "in")).Created
	r := x.exportTo(nil)
	x.start(deadLettersAtOnce)
	x.stop()
	if p := r.named("parley.queue.dead_letters.added")[0].GetSum().DataPoints[0]; p.GetAsInt() != 3 || int64(p.StartTimeUnixNano) != created.UnixNano() {
		t.Errorf("got %v, want 3 since %d", p, created.UnixNano())
	}
}

func TestTheSpansOfExpiredMessagesOutlastAHost(t *testing.T) {
	t.Parallel()
	const queues, messages = "queues: [{name: in, dead_lettering_on_message_expiration: on}]", 20
	x := newTracedHosts(t)
	onlySpans := map[string]string{"OTEL_METRICS_EXPORTER": "none", "OTEL_LOGS_EXPORTER": "none"}
	r := x.exportTo(onlySpans)
	r.isDown.Store(true)
	b := inclient.Store(x.start(queues).Client())
	for i := range messages {
		must(b.Send(t.Context(), "in", broker.Outgoing{MessageID: strconv.Itoa(i), TTL: time.Millisecond}))
	}
	redistest.Eventually(t, "a failed export of all", func() bool {
		return must(b.Queue(t.Context(), "in")).Counts.DeadLetter == messages && r.rejected.Load() > 1
	})
	x.stop()
	// An export whose answer a stop cuts off is repeated. So the first receiver stays down, and the next hosts run until they have its answer.
	r = x.exportTo(onlySpans)
	x.start(queues)
	x.start(queues)
	store := redistest.Shared(t).Client(t)
	redistest.Eventually(t, "the spans to leave Redis", func() bool {
		return len(must(store.Keys(t.Context(), "*"+x.redis.Namespace+"*unattempted").Result())) == 0
	})
	if x.stop(); r.count("dead-letter in") != messages {
		t.Errorf("got %d spans, want %d", r.count("dead-letter in"), messages)
	}
}

func TestATraceShowsWhereItsSendWasDroppedAsADuplicate(t *testing.T) {
	t.Parallel()
	x := newTracedHosts(t)
	x.start("queues: [{name: in}, {name: once, requires_duplicate_detection: on}]", server.Handler{
		Queue: "in",
		Handler: parley.HandlerFunc(func(_ context.Context, m *parley.Message) error {
			return m.Send("once", parley.Outgoing{MessageID: "same"})
		}),
	})
	const secondTrace = "4bf92f3577b34da6a3ce929d0e0e4736"
	x.work(1, 0)
	x.send("second", "", map[string]string{"traceparent": "00-" + secondTrace + "-00f067aa0ba902b7-01"})
	redistest.Eventually(t, "the span", func() bool { return len(x.named("drop duplicate once")) > 0 })
	spans := x.named("drop duplicate once")
	if s := spans[0]; len(spans) != 1 || s.SpanContext.TraceID().String() != secondTrace || s.Status.Code != 0 || attributeOf(s, "messaging.message.id") != "same" {
		t.Errorf("got %+v", spans)
	}
}

func TestATraceShowsWhereItsSendWasDroppedAsUnrouted(t *testing.T) {
	t.Parallel()
	x := newTracedHosts(t)
	x.start("queues: [{name: in}]\ntopics: [{name: news, subscriptions: [{name: none, rules: []}]}]", server.Handler{
		Queue: "in",
		Handler: parley.HandlerFunc(func(_ context.Context, m *parley.Message) error {
			return m.Send("news", parley.Outgoing{MessageID: "unwanted"})
		}),
	})
	const traceID = "4bf92f3577b34da6a3ce929d0e0e4736"
	x.send("first", "", map[string]string{"traceparent": "00-" + traceID + "-00f067aa0ba902b7-01"})
	redistest.Eventually(t, "the span", func() bool { return len(x.named("drop unrouted news")) > 0 })
	spans := x.named("drop unrouted news")
	if s := spans[0]; len(spans) != 1 || s.SpanContext.TraceID().String() != traceID || s.Status.Code != 0 || attributeOf(s, "messaging.message.id") != "unwanted" {
		t.Errorf("got %+v", spans)
	}
}
