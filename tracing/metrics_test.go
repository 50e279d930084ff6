package tracing

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"
	export "go.opentelemetry.io/proto/otlp/collector/metrics/v1"
	otlp "go.opentelemetry.io/proto/otlp/metrics/v1"
	"google.golang.org/protobuf/proto"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/tier"
)

func page(t *testing.T, b *bundle) string {
	t.Helper()
	resp, err := http.Get("http://" + b.MetricsAddr() + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

// promtool runs it with input and returns what it complains about.
func promtool(t *testing.T, input string, args ...string) string {
	t.Helper()
	path, err := exec.LookPath("promtool")
	if err != nil {
		t.Fatal("promtool is missing: make tools installs it (Debian: apt-get install prometheus)")
	}
	cmd := exec.Command(path, args...)
	cmd.Stdin = strings.NewReader(input)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Run(); err != nil {
		return fmt.Sprintf("%v: %s", err, &out)
	}
	return out.String()
}

func TestMetricsPage(t *testing.T) {
	at := time.Now()
	b := setup(t, func(o *PipelineOptions) {
		o.Exporter, o.Prometheus = nil, "127.0.0.1:0"
		o.Version = "v1.2.3 (commit abc, go1.26)"
		o.Measure = func(context.Context) (model.Measures, error) {
			orders := broker.QueueInfo{
				QueueSettings: broker.QueueSettings{Name: "orders"}, Status: broker.QueueOff, At: at, Oldest: at.Add(-time.Hour), WaitingSince: at.Add(-90 * time.Second), Readers: 6,
				Counts:      broker.Counts{Ready: 3, DeadLetter: 2},
				Blocked:     []broker.BlockedTask{{Task: "fan-out"}, {Task: "delivery"}},
				Transmit:    []broker.TransmitInfo{{Target: "a", Waiting: 4}, {Target: "b", Waiting: 1}, {Target: "c", Waiting: 7, Status: "the queue c is off"}},
				DeadReasons: []broker.ReasonCount{{Reason: "NoPrice", Now: 2, Ever: 5}, {Reason: "other", Ever: 1}, {Reason: "other", Ever: 2}},
			}
			return model.Measures{
				Queues: []model.QueueMeasures{{QueueInfo: orders, Arrived: 40, Armed: 9, Late: 2, UnsentRuns: map[string]int64{"missed": 10}, OldestDead: at.Add(-time.Hour)}},
				Hosts:  3, Servers: []model.ServerMemory{{Addr: "redis:6379", Used: 100, Limit: 1000}, {Addr: "redis:6380", Used: 7}},
			}, nil
		}
	})
	b.Watch(func() []host.MonitorInfo {
		return []host.MonitorInfo{{
			Queue: "orders", Plugin: "stock", State: host.ReceivesOccurring, MaxReaders: 8, Slots: 4, Running: 1, Idle: 2, Busy: 1, ReadersStarted: 9,
			Compilation: &model.Compilation{Took: 1500 * time.Millisecond, Cached: true},
		}}
	})
	b.deliver([]broker.Message{message("m1", 0, nil)}, host.Result{Fuel: 10}, model.Committed)
	b.deliver([]broker.Message{message("m2", 0, nil)}, failed(model.ReasonTrap, "x"), model.RolledBack)
	b.Observer().LeaseLost("orders", "r", 3)
	b.ScriptObserver()("turn", 2*time.Millisecond)
	got := page(t, b)
	for _, want := range []string{
		`parley_attempts_total{error_type="Trap",messaging_destination_name="orders",messaging_system="parley",parley_outcome="rolled_back",parley_plugin="stock",service_namespace="shop"} 1`,
		`parley_attempts_total{messaging_destination_name="orders",messaging_system="parley",parley_outcome="committed",parley_plugin="stock",service_namespace="shop"} 1`,
		`parley_fuel_total{messaging_destination_name="orders",messaging_system="parley",parley_plugin="stock",service_namespace="shop"} 10`,
		`parley_lease_losses_total{messaging_destination_name="orders",messaging_system="parley",service_namespace="shop"} 3`,
		`parley_queue_messages{messaging_destination_name="orders",parley_state="dead_letter",service_namespace="shop"} 2`,
		`parley_queue_messages_age_seconds{messaging_destination_name="orders",service_namespace="shop"} 90`,
		`parley_queue_off{messaging_destination_name="orders",service_namespace="shop"} 1`,
		`parley_queue_readers{messaging_destination_name="orders",service_namespace="shop"} 6`,
		`parley_queue_fenced{messaging_destination_name="orders",service_namespace="shop"} 1`,
		`parley_queue_maintenance_blocked{messaging_destination_name="orders",service_namespace="shop"} 2`,
		`parley_queue_transmission{messaging_destination_name="orders",parley_reason="not_tried",service_namespace="shop"} 5`,
		`parley_queue_transmission{messaging_destination_name="orders",parley_reason="the queue c is off",service_namespace="shop"} 7`,
		`parley_queue_arrivals_total{messaging_destination_name="orders",service_namespace="shop"} 40`,
		`parley_schedule_runs_unsent_total{messaging_destination_name="orders",parley_reason="missed",service_namespace="shop"} 10`,
		`parley_queue_timers{messaging_destination_name="orders",parley_state="armed",service_namespace="shop"} 7`,
		`parley_queue_timers{messaging_destination_name="orders",parley_state="late",service_namespace="shop"} 2`,
		`parley_queue_dead_letters{messaging_destination_name="orders",parley_reason="NoPrice",service_namespace="shop"} 2`,
		`parley_queue_dead_letters_reasons_total{messaging_destination_name="orders",parley_reason="NoPrice",service_namespace="shop"} 5`,
		`parley_queue_dead_letters_reasons_total{messaging_destination_name="orders",parley_reason="other",service_namespace="shop"} 3`,
		`parley_queue_dead_letters_added_total{messaging_destination_name="orders",service_namespace="shop"} 8`,
		`parley_queue_dead_letters_age_seconds{messaging_destination_name="orders",service_namespace="shop"} 3600`,
		`parley_hosts{service_namespace="shop"} 3`,
		`parley_redis_memory_bytes{server_address="redis:6380",service_namespace="shop"} 7`,
		`parley_redis_memory_limit_bytes{server_address="redis:6379",service_namespace="shop"} 1000`,
		`parley_redis_script_duration_seconds_count{parley_script="turn",service_namespace="shop"} 1`,
		`parley_build_info{parley_version="v1.2.3 (commit abc, go1.26)",service_namespace="shop"} 1`,
		`parley_plugin_compile_duration_seconds{messaging_destination_name="orders",parley_plugin="stock",parley_state="cached",service_namespace="shop"} 1.5`,
		`parley_readers{messaging_destination_name="orders",parley_plugin="stock",service_namespace="shop"} 4`,
		`parley_readers_max{messaging_destination_name="orders",parley_plugin="stock",service_namespace="shop"} 8`,
		`parley_activation{messaging_destination_name="orders",parley_plugin="stock",parley_state="receives_occurring",service_namespace="shop"} 1`,
		`parley_activation{messaging_destination_name="orders",parley_plugin="stock",parley_state="inactive",service_namespace="shop"} 0`,
		`parley_instances{messaging_destination_name="orders",parley_plugin="stock",parley_state="busy",service_namespace="shop"} 1`,
		`parley_telemetry_dropped_total{parley_reason="queue_full",service_namespace="shop"} 0`,
		`parley_handler_duration_seconds_count{messaging_destination_name="orders",parley_plugin="stock",service_namespace="shop"} 2`,
		`parley_settle_duration_seconds_count{messaging_destination_name="orders",parley_plugin="stock",service_namespace="shop"} 2`,
	} {
		if !strings.Contains(got, want+"\n") {
			t.Errorf("the page does not show %s\n%s", want, got)
		}
	}
	for _, absent := range []string{"parley_queue_paused", "parley_queue_stalled", "parley_queue_requests_unanswered"} {
		if strings.Contains(got, absent) {
			t.Errorf("a poisoned queue that was not searched has %s", absent)
		}
	}
}

// TestPromtoolAcceptsTheMetrics: names with their units, kinds and help texts are as Prometheus wants them.
func TestPromtoolAcceptsTheMetrics(t *testing.T) {
	tier.Slow(t)
	got := page(t, everything(t))
	if complaints := promtool(t, got, "check", "metrics"); complaints != "" {
		t.Error(complaints)
	}
	if strings.Contains(got, "otel_scope") {
		t.Error("series say which library made them")
	}
	if complaints := promtool(t, "# TYPE a_total gauge\na_total 1\n", "check", "metrics"); complaints == "" {
		t.Error("promtool accepts anything")
	}
}

// TestHostileHandlersMakeNoLargePage: whatever handlers give as reasons, and to whomever they send.
func TestHostileHandlersMakeNoLargePage(t *testing.T) {
	tier.Slow(t)
	const queues, each = 20, 1500
	invented := func(queue, i int) string {
		return fmt.Sprintf("%d of %d", i, queue) + strings.Repeat("\"\n\\", 400) + "\xff"
	}
	var all model.Measures
	for q := range queues {
		info := broker.QueueInfo{QueueSettings: broker.QueueSettings{Name: fmt.Sprint("q", q)}}
		for i := range each {
			info.Transmit = append(info.Transmit, broker.TransmitInfo{Waiting: 1, Status: "no queue serves " + invented(q, i)})
		}
		for i := range model.MaxMeasuredReasons {
			info.DeadReasons = append(info.DeadReasons, broker.ReasonCount{Reason: invented(q, i), Now: 1, Ever: 1})
		}
		all.Queues = append(all.Queues, model.QueueMeasures{QueueInfo: info})
	}
	b := setup(t, func(o *PipelineOptions) {
		o.Exporter, o.Prometheus = nil, "127.0.0.1:0"
		o.Measure = func(context.Context) (model.Measures, error) { return all, nil }
	})
	for q := range queues {
		for i := range each {
			res := host.Result{Settlement: model.Settlement{Verdict: model.VerdictDeadLetter, Reason: invented(q, i)}}
			b.deliverTo(fmt.Sprint("q", q), []broker.Message{message("m", 0, nil)}, res, model.DeadLettered)
		}
		b.deliverTo(fmt.Sprint("q", q), []broker.Message{message("m", 0, nil)}, failed(model.ReasonTrap, "x"), model.RolledBack)
	}
	got := page(t, b)
	// The histogram of waits has no label that a handler chooses, so its series are counted and not its bytes.
	if n := strings.Count(got, "\nparley_queue_wait_duration_seconds_count{"); n != queues {
		t.Errorf("%d histograms of waits, want one for each of %d queues", n, queues)
	}
	if deliveries, attempts := strings.Count(got, "\nparley_deliveries_total{"), strings.Count(got, "\nparley_attempts_total{"); deliveries != attempts {
		t.Errorf("%d series of deliveries, want the same bounded labels as the %d of attempts", deliveries, attempts)
	}
	if rest := regexp.MustCompile(`(?m)^parley_(queue_wait_duration_seconds|deliveries_total).*\n`).ReplaceAllString(got, ""); len(rest) > 2e6 {
		t.Errorf("the rest of the page has %d bytes, want at most 2 MB", len(rest))
	}
	if complaints := promtool(t, got, "check", "metrics"); complaints != "" {
		t.Error(complaints)
	}
	reasons := regexp.MustCompile(`parley_attempts_total\{error_type="((?:[^"\\]|\\.)*)",messaging_destination_name="q0",`).FindAllStringSubmatch(got, -1)
	if len(reasons) != maxReasonsOfQueue+2 { // with "other", and the one of the system
		t.Errorf("reasons of a queue: got %d, want %d, %q and %s", len(reasons), maxReasonsOfQueue, otherReason, model.ReasonTrap)
	}
	for _, r := range reasons {
		if text := strings.NewReplacer(`\n`, "\n", `\"`, `"`, `\\`, `\`).Replace(r[1]); len(text) > maxLabel {
			t.Errorf("a label has %d bytes: %q", len(text), text)
		}
	}
	if n := strings.Count(got, `parley_attempts_total{error_type="Trap"`); n != queues {
		t.Errorf("%d queues show a reason of the system, want all %d", n, queues)
	}
	total := 0
	for _, n := range regexp.MustCompile(`(?m)^parley_attempts_total\{.*parley_outcome="dead_lettered".*\} (\d+)$`).FindAllStringSubmatch(got, -1) {
		var add int
		_, _ = fmt.Sscan(n[1], &add)
		total += add
	}
	if total != queues*each {
		t.Errorf("the page counts %d dead letters, want %d", total, queues*each)
	}
}

// TestEveryQueueIsOnThePage, also of more than the OpenTelemetry SDK shows when nobody tells it otherwise.
func TestEveryQueueIsOnThePage(t *testing.T) {
	tier.NoRace(t) // five times slower there, the scrape can reach the write timeout
	const queues = 2500
	b := setup(t, func(o *PipelineOptions) {
		o.Exporter, o.Prometheus = nil, "127.0.0.1:0"
		o.Measure = func(context.Context) (m model.Measures, err error) {
			m.Queues = make([]model.QueueMeasures, queues)
			for i := range m.Queues {
				m.Queues[i].Name = fmt.Sprint("q", i)
			}
			return m, nil
		}
	})
	if got := strings.Count(page(t, b), "\nparley_queue_off{"); got != queues {
		t.Errorf("got %d queues, want %d", got, queues)
	}
}

// unpacked is the body of a request of an exporter.
func unpacked(t *testing.T, req *http.Request) io.Reader {
	if req.Header.Get("Content-Encoding") != "gzip" {
		return req.Body
	}
	body, err := gzip.NewReader(req.Body)
	if err != nil {
		t.Error(err)
		return req.Body
	}
	return body
}

// TestMetricsGoToTheCollector: both what is counted and what is read, the last time at the end.
func TestMetricsGoToTheCollector(t *testing.T) {
	var mu sync.Mutex // guards last
	last := map[string]*otlp.Metric{}
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
		if req.URL.Path != "/v1/metrics" {
			return // traces
		}
		body, err := io.ReadAll(unpacked(t, req))
		var msg export.ExportMetricsServiceRequest
		if err = errors.Join(err, proto.Unmarshal(body, &msg)); err != nil {
			t.Error(err)
		}
		mu.Lock()
		defer mu.Unlock()
		for _, r := range msg.ResourceMetrics {
			for _, s := range r.ScopeMetrics {
				for _, m := range s.Metrics {
					last[m.Name] = m
				}
			}
		}
	}))
	defer collector.Close()
	b := setup(t, func(o *PipelineOptions) { o.Exporter, o.OTLP, o.Interval = nil, collector.URL, time.Hour })
	b.deliver([]broker.Message{message("m1", 0, nil)}, host.Result{}, model.Committed)
	if err := b.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	mu.Lock()
	defer mu.Unlock()
	if n := last[metricNames.Attempts].GetSum().GetDataPoints(); len(n) != 1 || n[0].GetAsInt() != 1 {
		t.Errorf("attempts: got %v", n)
	}
	if h := last[metricNames.HandlerDuration].GetHistogram().GetDataPoints(); len(h) != 1 || h[0].GetCount() != 1 || last[metricNames.HandlerDuration].Unit != "s" {
		t.Errorf("durations: got %v", h)
	}
	if last[metricNames.Build] == nil {
		t.Error("nothing was read")
	}
}

func TestHistogramCountsUpToItsBounds(t *testing.T) {
	h := newHistogram([]float64{1, 2})
	for _, d := range []time.Duration{0, time.Second, time.Second + 1, 2 * time.Second, time.Hour} {
		h.record(d, trace.SpanContext{}, epoch)
	}
	p := h.point(attribute.NewSet(), epoch, epoch)
	if d := cmp.Diff([]uint64{2, 2, 1}, p.BucketCounts); d != "" || p.Count != 5 || p.Sum != 3604.000000001 {
		t.Errorf("got %d in %v, together %v", p.Count, p.BucketCounts, p.Sum)
	}
}

// A shutdown cancels the collection that is under way, and then makes the last one.
func TestACancelledCollectionSpoilsNoLaterOne(t *testing.T) {
	tel, err := NewPipeline(t.Context(), PipelineOptions{Prometheus: "127.0.0.1:0", Measure: func(ctx context.Context) (model.Measures, error) {
		if ctx.Err() != nil {
			return model.Measures{}, ctx.Err()
		}
		return model.Measures{Queues: make([]model.QueueMeasures, 1)}, nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer tel.Shutdown(t.Context())
	g := &gauges{t: tel, m: tel.metrics}
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	g.measure(cancelled)
	if got := g.measure(t.Context()); got.partial || len(got.Queues) != 1 {
		t.Errorf("got %+v", got)
	}
}

func TestManyQueuesAreMeasuredLessOften(t *testing.T) {
	for _, tc := range []struct {
		took  time.Duration
		hosts int
		want  time.Duration
	}{{0, 0, 5 * time.Second}, {10 * time.Millisecond, 3, 5 * time.Second}, {300 * time.Millisecond, 5, 30 * time.Second}, {3 * time.Second, 100, time.Minute}} {
		if got := freshFor(tc.took, tc.hosts); got != tc.want {
			t.Errorf("%v on %d hosts: got %v, want %v", tc.took, tc.hosts, got, tc.want)
		}
	}
}

func TestLongLabelsStayDifferent(t *testing.T) {
	long := strings.Repeat("é", maxLabel)
	a, b := label(long+"a"), label(long+"b")
	if a == b || len(a) > maxLabel || len(b) > maxLabel || !strings.HasPrefix(a, "éé") {
		t.Errorf("got %q and %q", a, b)
	}
	if got := label("orders"); got != "orders" {
		t.Errorf("got %q", got)
	}
}

func BenchmarkMeasuredAttempt(b *testing.B) {
	tel, err := NewPipeline(b.Context(), PipelineOptions{Prometheus: "127.0.0.1:0"})
	if err != nil {
		b.Fatal(err)
	}
	u := &model.Unit{Messages: []broker.Message{message("m1", 0, nil)}}
	b.ReportAllocs()
	for b.Loop() {
		s := tel.Attempt(&host.Attempt{Queue: "q", Plugin: "p", Number: 1, Unit: u, Start: epoch})
		s.Ran(&host.Result{Fuel: 10})
		s.Settled(host.Settled{Start: epoch, End: epoch})
	}
}

func TestHistogramsLeadToTraces(t *testing.T) {
	b := setup(t, func(o *PipelineOptions) { o.Prometheus = "127.0.0.1:0" })
	tp, _ := b.deliver([]broker.Message{message("m1", 0, nil)}, host.Result{}, model.Committed)
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+b.MetricsAddr()+"/metrics", nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Accept", "application/openmetrics-text")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	if want := parse(t, tp).TraceID().String(); !strings.Contains(string(body), want) {
		t.Errorf("the page shows no exemplar of trace %s:\n%s", want, body)
	}
}
