package tracing

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
	"parley/internal/workflow"
)

// ending is one way for an attempt to end.
type ending struct {
	res     host.Result
	settled host.Settled
}

var terminalFailures = map[string]ending{
	"last delivery":   {failed(model.ReasonTrap, ""), host.Settled{Consequence: model.DeadLettered}},
	"asked for":       {host.Result{Settlement: model.Settlement{Verdict: model.VerdictDeadLetter}}, host.Settled{Consequence: model.DeadLettered}},
	"in a commit":     {res: host.Result{Settlement: model.Settlement{Effects: []model.Effect{{Kind: model.EffectDeadLetter}}}}},
	"rejected commit": {settled: host.Settled{Consequence: model.Refused, WasLast: true}},
	"workflow":        {res: host.Result{Workflow: &workflow.Report{Outcome: broker.JobFailed}}},
	"queue off":       {failed(model.ReasonTrap, ""), host.Settled{Consequence: model.QueueTurned}},
}

func (e ending) run(t *Pipeline, queue string, number int) {
	e.res.Settlement.Unit = &model.Unit{Messages: []broker.Message{{MessageID: "m", SequenceNumber: int64(number)}}}
	now := time.Now()
	at := t.Attempt(&host.Attempt{Queue: queue, Plugin: "stock", Number: 1, Unit: e.res.Settlement.Unit, Start: now})
	at.Ran(&e.res)
	e.settled.Start, e.settled.End = now, now
	at.Settled(e.settled)
}

// hangUpListener closes each connection while the collector is away.
type hangUpListener struct {
	net.Listener
	isBack *atomic.Bool
}

func (l hangUpListener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil || l.isBack.Load() {
			return c, err
		}
		_ = c.Close()
	}
}

// serveAway returns the endpoint of r, which hangs up or answers that it is unavailable until isBack is set.
func (r *receiver) serveAway(t *testing.T, scheme string, hangsUp bool, isBack *atomic.Bool) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if hangsUp {
		l = hangUpListener{l, isBack}
	}
	if scheme == "grpc" {
		s := grpc.NewServer(grpc.UnaryInterceptor(func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
			if !isBack.Load() {
				return nil, status.Error(codes.Unavailable, "restarting")
			}
			return next(ctx, req)
		}))
		collector.RegisterTraceServiceServer(s, r)
		go func() { _ = s.Serve(l) }()
		t.Cleanup(s.Stop)
	} else {
		s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			if !isBack.Load() {
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
			r.ServeHTTP(w, req)
		})}
		go func() { _ = s.Serve(l) }()
		t.Cleanup(func() { _ = s.Close() })
	}
	return scheme + "://" + l.Addr().String()
}

func TestFailuresOutlastAnOutage(t *testing.T) {
	testOutage(t, 2000, 0, map[string]string{"OTEL_BSP_MAX_QUEUE_SIZE": "400", "OTEL_BSP_MAX_EXPORT_BATCH_SIZE": "16"})
}

func TestFailuresOutlastALongOutage(t *testing.T) {
	tier.Matrix(t)
	testOutage(t, 100_000, 30*time.Second, map[string]string{})
}

func testOutage(t *testing.T, commits int, away time.Duration, variables map[string]string) {
	const ofEachKind = 50
	// On a busy machine a request could time out after it has arrived, and its retry would repeat its spans.
	variables["OTEL_BSP_EXPORT_TIMEOUT"] = "600000"
	t.Setenv("OTEL_EXPORTER_OTLP_TIMEOUT", "600000")
	for _, name := range []string{"http is unavailable", "http hangs up", "grpc is unavailable", "grpc hangs up"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := &receiver{}
			var isBack atomic.Bool
			var storedFailures atomic.Int64
			b := setup(t, func(o *PipelineOptions) {
				o.OTLP, o.Exporter, o.SpansOnly = r.serveAway(t, name[:4], strings.HasSuffix(name, "up"), &isBack), nil, true
				o.Getenv = func(name string) string { return variables[name] }
				o.Keep = func(_ context.Context, steps []broker.Step) error {
					storedFailures.Add(int64(len(slices.DeleteFunc(steps, func(s broker.Step) bool { return s.Queue != "last delivery" }))))
					return nil
				}
			})
			for round := range ofEachKind {
				next := time.After(away / ofEachKind)
				for i := range commits / ofEachKind {
					ending{}.run(b.Pipeline, "quick", round*commits+i)
				}
				ending{res: host.Result{Elapsed: time.Second}}.run(b.Pipeline, "slow", round)
				for kind, failure := range terminalFailures {
					failure.run(b.Pipeline, kind, round)
				}
				<-next
			}
			redistest.Eventually(t, "a retry, and the steps for parley trace", func() bool {
				return b.log.count("will be retried") > 0 && storedFailures.Load() == ofEachKind
			})
			isBack.Store(true)
			if err := b.Flush(t.Context()); err != nil {
				t.Fatal(err)
			}
			marked := map[string]int{}
			for _, s := range r.all() {
				if s.Attributes[0].Key == string(attr.TerminalFailure) {
					marked[s.Name]++
				}
			}
			for kind := range terminalFailures {
				if marked["process "+kind] != ofEachKind || len(marked) != len(terminalFailures) {
					t.Fatalf("terminal failures: got %v, want %d of each kind", marked, ofEachKind)
				}
			}
			quick, slow := count(r.all(), "process quick"), count(r.all(), "process slow")
			dropped, lostSpans := b.Dropped()
			t.Logf("%d quick and %d slow commits arrived; %d attempts and %d spans were dropped", quick, slow, dropped, lostSpans)
			if slow != ofEachKind || quick+int(dropped) != commits || lostSpans != 0 || b.log.count("telemetry is being dropped") == 0 {
				t.Errorf("want all slow commits, and each missing one counted and logged:\n%s", b.log)
			}
		})
	}
}

func TestABacklogDropsByRank(t *testing.T) {
	t.Parallel()
	var dropped, taken []string
	b := newBacklog(3, func(item string) { dropped = append(dropped, item) })
	b.add("slow", rankOfSuccess(time.Second), 0)
	b.add("large", rankQuick, maxBacklogBytes)
	b.add("failed", rankFailed, 1)
	b.add("slower", rankOfSuccess(time.Minute), 0)
	b.add("quick", rankQuick, 0)
	b.add("dead", rankTerminal, 0)
	b.add("flush", rankMarker, 0)
	b.close()
	b.run(func(item string) { taken = append(taken, item) }, make(chan struct{}))
	if got, want := fmt.Sprint(dropped, taken), "[large quick slow] [dead failed slower flush]"; got != want {
		t.Errorf("dropped and taken: got %s, want %s", got, want)
	}
}

func TestWhatOTLPSaysToRetry(t *testing.T) {
	t.Parallel()
	const refusesConnections = 0
	for code, want := range map[int]string{
		429: "7s true", 502: "7s true", 503: "7s true", 504: "7s true", refusesConnections: "0s true", 200: "0s false", 400: "0s false", 500: "0s false",
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "7")
			w.WriteHeader(code)
		}))
		defer s.Close()
		if code == refusesConnections {
			s.Close()
		}
		to, _ := parseEndpoint(s.URL)
		client := to.spanClient(&trouble{})
		failure := failureOf(exportOnce(t.Context(), func(ctx context.Context) error { return client.UploadTraces(ctx, nil) }))
		if got := fmt.Sprint(failure.retryAfter, failure.isTemporary); got != want {
			t.Errorf("status %d: got %s, want %s", code, got, want)
		}
	}
	tooLarge := func(context.Context) error { return status.Error(codes.ResourceExhausted, "too large") }
	if failureOf(exportOnce(t.Context(), tooLarge)).isTemporary {
		t.Error("a request that is too large is retried")
	}
}

func TestLogExportOutlastsA404AndAnOutage(t *testing.T) {
	t.Parallel()
	r, isBack := &receiver{}, new(atomic.Bool)
	isBack.Store(true)
	b := setup(t, func(o *PipelineOptions) {
		o.OTLP = r.serveAway(t, "http", false, isBack)
		o.Getenv = func(name string) string {
			return map[string]string{"OTEL_BLRP_MAX_QUEUE_SIZE": "10", "OTEL_BLRP_MAX_EXPORT_BATCH_SIZE": "1"}[name]
		}
	})
	h := NewLogHandler()
	h.Use(b.Pipeline)
	log := slog.New(h)
	log.Info("has no route")
	redistest.Eventually(t, "the 404", func() bool { return b.log.count("does not accept log records") == 1 })
	isBack.Store(false)
	r.mu.Lock()
	r.tells = true
	r.mu.Unlock()
	for range 500 {
		log.Info("usual")
	}
	log.Error("declined")
	redistest.Eventually(t, "a retry", func() bool { return b.log.count("will be retried") > 0 })
	isBack.Store(true)
	redistest.Eventually(t, "each record to arrive or be counted", func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return len(r.lines)+int(b.unlogged.Load()) == 502
	})
	if !strings.Contains(fmt.Sprint(r.lines), "declined") {
		t.Error("the error was dropped")
	}
}

// BenchmarkDistantCollector makes 10,000 traced attempts a second for a collector that takes 200 ms, and fails if one is lost.
func BenchmarkDistantCollector(b *testing.B) {
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		<-time.After(200 * time.Millisecond)
	}))
	defer s.Close()
	t, err := NewPipeline(b.Context(), PipelineOptions{OTLP: s.URL, SpansOnly: true})
	if err != nil {
		b.Fatal(err)
	}
	const perSecond, attempts = 10_000, 100_000
	for b.Loop() {
		start := time.Now()
		for i := range attempts {
			if i%100 == 0 {
				<-time.After(time.Until(start.Add(time.Duration(i) * time.Second / perSecond)))
			}
			ending{}.run(t, "orders", i)
		}
	}
	b.ReportMetric(float64(b.N*attempts)/b.Elapsed().Seconds(), "attempts/s")
	err = t.Shutdown(b.Context())
	dropped, lostSpans := t.Dropped()
	if b.ReportMetric(float64(dropped+lostSpans), "dropped"); dropped+lostSpans > 0 || err != nil {
		b.Errorf("dropped %d attempts and %d spans: %v", dropped, lostSpans, err)
	}
}
