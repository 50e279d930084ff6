package tracing

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"unicode/utf8"

	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/spantext"
)

func TestOneBadStringCostsNoOtherSpan(t *testing.T) {
	for _, over := range []string{"http", "grpc"} {
		t.Run(over, func(t *testing.T) {
			r := &receiver{}
			url := ""
			if over == "http" {
				url = r.serveHTTP(t)
			} else {
				url = r.serveGRPC(t)
			}
			b := setup(t, func(o *PipelineOptions) { o.OTLP, o.Exporter = url, nil })
			for i := range 511 {
				b.deliver([]broker.Message{message(fmt.Sprint("m", i), 0, nil)}, host.Result{}, model.Committed)
			}
			bad := message("bad", 0, nil)
			bad.Type = "type \xff\xfe"
			cutText := "你好"[:5]
			span := b.Attempt(&host.Attempt{Queue: "q\xff\xfe", Plugin: "p\xff", Number: 1, Unit: &model.Unit{Messages: []broker.Message{bad}}, Start: epoch})
			res := failed(model.ReasonHandlerError, "text \xff\xfe "+cutText)
			res.Trap, res.Logs = "trap \xff", []model.LogLine{{Text: "line \xff", Stream: "\xfe"}}
			res.Spans = []host.GuestSpan{{Name: "own \xff", Start: epoch, End: epoch}}
			span.Ran(&res)
			span.Settled(host.Settled{Consequence: model.DeadLettered, Start: epoch, End: epoch})
			if err := b.Flush(t.Context()); err != nil {
				t.Fatal(err)
			}
			attempts, marked := 0, false
			for _, s := range r.all() {
				if strings.HasPrefix(s.Name, "process ") {
					attempts++
				}
				text := fmt.Sprint(s)
				if !utf8.ValidString(text) {
					t.Errorf("span %q is not UTF-8", s.Name)
				}
				if strings.Contains(text, "secret") {
					t.Errorf("span %q carries a body", s.Name)
				}
				marked = marked || s.Name == "process q\uFFFD" && strings.Contains(s.Status.Message, "\uFFFD")
			}
			if attempts != 512 || !marked {
				t.Errorf("got %d attempts, the bad one marked: %v; want 512, true", attempts, marked)
			}
			if _, failed := b.Dropped(); failed != 0 {
				t.Errorf("dropped: got %d, want 0", failed)
			}
		})
	}
}

func TestCleanCutsBetweenCharacters(t *testing.T) {
	for name, in := range map[string]string{
		"two bytes": strings.Repeat("é", maxText), "three bytes": "a" + strings.Repeat("好", maxText), "four bytes": "ab" + strings.Repeat("🙂", maxText),
		"no UTF-8 at all": strings.Repeat("\x80", 2*maxText), "exactly at the limit": strings.Repeat("x", maxText),
	} {
		got := clean(in)
		if !utf8.ValidString(got) {
			t.Errorf("%s: not valid UTF-8", name)
		}
		if name != "no UTF-8 at all" && (len(got) > maxText || strings.Contains(got, "\uFFFD")) {
			t.Errorf("%s: got %d bytes, a character cut: %v", name, len(got), strings.Contains(got, "\uFFFD"))
		}
		if name == "exactly at the limit" && got != in {
			t.Errorf("%s: it was changed", name)
		}
	}
}

func FuzzClean(f *testing.F) {
	f.Add("你好", "\xff")
	f.Fuzz(func(t *testing.T, a, b string) {
		got := clean(strings.Repeat(a+b, 1+maxText/(len(a+b)+1)))
		if !utf8.ValidString(got) {
			t.Errorf("clean made %q", got)
		}
	})
}

// neverTimeOutExports makes whatever waits for a blocked collector hang, so that the test fails by its own timeout.
func neverTimeOutExports(t *testing.T) {
	const hourInMillis = "3600000"
	t.Setenv("OTEL_BSP_EXPORT_TIMEOUT", hourInMillis)
	t.Setenv("OTEL_EXPORTER_OTLP_TIMEOUT", hourInMillis)
}

func TestABrokenExporterCostsDeliveryNothing(t *testing.T) {
	neverTimeOutExports(t)
	r := &receiver{block: make(chan struct{})}
	b := setup(t, func(o *PipelineOptions) { o.OTLP, o.Exporter, o.Queue = r.serveHTTP(t), nil, 64 })
	const attempts = 20_000
	for i := range attempts {
		b.deliver([]broker.Message{message(fmt.Sprint("m", i), 0, nil)}, host.Result{}, model.Committed)
	}
	if full, _ := b.Dropped(); full == 0 || full > attempts {
		t.Errorf("dropped for lack of room: got %d, want some", full)
	}
	close(r.block)
	r.mu.Lock()
	r.block = nil
	r.mu.Unlock()
	if err := b.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	full, _ := b.Dropped()
	if got := count(r.all(), "process orders"); int64(got)+full != attempts {
		t.Errorf("exported %d and dropped %d, want %d together", got, full, attempts)
	}
}

func TestAFullDiskAtTheCollectorIsCounted(t *testing.T) {
	r := &receiver{refuse: true}
	b := setup(t, func(o *PipelineOptions) { o.OTLP, o.Exporter = r.serveHTTP(t), nil })
	for i := range 100 {
		b.deliver([]broker.Message{message(fmt.Sprint("m", i), 0, nil)}, host.Result{}, model.Committed)
	}
	if err := b.Flush(t.Context()); err != nil {
		t.Errorf("Flush: %v", err)
	}
	if _, failed := b.Dropped(); failed != 300 { // attempt, guest and settle
		t.Errorf("not exported: got %d, want 300", failed)
	}
	if got := b.log.count("spans could not be exported"); got != 1 {
		t.Errorf("lines: got %d, want 1", got)
	}
}

func count(spans []*otlp.Span, name string) (n int) {
	for _, s := range spans {
		if s.Name == name {
			n++
		}
	}
	return n
}

func TestATakenMetricsPortIsOneWarning(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	b := setup(t, func(o *PipelineOptions) { o.Prometheus = l.Addr().String() })
	if got := b.log.count("failed to serve the metrics endpoint"); got != 1 {
		t.Errorf("warnings: got %d, want 1", got)
	}
	b.deliver([]broker.Message{message("m1", 0, nil)}, host.Result{}, model.Committed)
	b.named("process orders")
}

func TestEndpointsAreChecked(t *testing.T) {
	for _, url := range []string{"localhost:4317", "ftp://x", "http://", "http://a b"} {
		if _, err := NewPipeline(t.Context(), PipelineOptions{OTLP: url}); !errors.Is(err, ErrEndpoint) {
			t.Errorf("%s: got %v, want ErrEndpoint", url, err)
		}
	}
}

func TestTreePrinter(t *testing.T) {
	tree := &spantext.TreePrinter{Attributes: []string{"parley.attempt", "parley.outcome", "error.type"}}
	b := setup(t, func(o *PipelineOptions) { o.Exporter = tree })
	m := broker.Outgoing{MessageID: "m1"}
	b.Produce("orders", &m).End(model.Receipt{MessageID: "m1"}, nil)
	res := failed(model.ReasonTrap, "unreachable")
	res.Logs = []model.LogLine{{Time: epoch, Text: "about to fail", Stream: "log"}}
	b.deliver([]broker.Message{message("m1", 0, m.Properties)}, res, model.RolledBack)
	b.deliver([]broker.Message{message("m1", 1, m.Properties)}, host.Result{}, model.Committed)
	if err := b.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	ids := tree.Traces("m1")
	if len(ids) != 2 {
		t.Fatalf("traces of m1: got %d, want 2", len(ids))
	}
	var out strings.Builder
	for _, id := range ids {
		if err := tree.Print(&out, id); err != nil {
			t.Fatal(err)
		}
	}
	shape := make([]string, 0, 16)
	for _, l := range strings.Split(strings.TrimSpace(out.String()), "\n") {
		l, _, _ = strings.Cut(l, "  attempt=")
		shape = append(shape, strings.TrimRight(strings.NewReplacer("µs", "", "ms", "", "ns", "").Replace(l), "0123456789. "))
	}
	t.Log(out.String())
	for _, want := range []string{"send orders", "└─ process orders", "about to fail", "├─ guest stock", "└─ settle orders", "link to producer", "link to previous attempt"} {
		if !strings.Contains(strings.Join(shape, "\n"), want) {
			t.Errorf("the tree does not show %q", want)
		}
	}
}

func TestIDsAreTheSameOnEveryHostAndDifferOtherwise(t *testing.T) {
	m := message("m1", 0, nil)
	other := m
	other.SequenceNumber++
	seen := map[trace.SpanID]string{}
	for name, i := range map[string]ids{
		"attempt 1": attemptIDs("n", "q", m.MessageID, m.SequenceNumber, 1), "attempt 2": attemptIDs("n", "q", m.MessageID, m.SequenceNumber, 2), "another queue": attemptIDs("n", "r", m.MessageID, m.SequenceNumber, 1),
		"another namespace": attemptIDs("o", "q", m.MessageID, m.SequenceNumber, 1), "another message": attemptIDs("n", "q", other.MessageID, other.SequenceNumber, 1),
	} {
		if o, ok := seen[i.span]; ok {
			t.Errorf("%s and %s share a span id", name, o)
		}
		seen[i.span] = name
	}
	elsewhere := message("m1", 5, map[string]string{"event": "push"}) // the counts of the next host, other properties
	if a, b := attemptIDs("n", "q", m.MessageID, m.SequenceNumber, 1), attemptIDs("n", "q", elsewhere.MessageID, elsewhere.SequenceNumber, 1); a != b {
		t.Errorf("the same attempt has two identities: %v and %v", a, b)
	}
}

// BenchmarkCountedAttempt is what metrics add to each attempt.
func BenchmarkCountedAttempt(b *testing.B) {
	tel, err := NewPipeline(b.Context(), PipelineOptions{Page: func(http.Handler) {}})
	if err != nil {
		b.Fatal(err)
	}
	told := host.Attempt{Queue: "q", Plugin: "p", Number: 1, Unit: &model.Unit{Messages: []broker.Message{{Type: "order"}}}, Start: epoch}
	var res host.Result
	b.ReportAllocs()
	for b.Loop() {
		s := tel.Attempt(&told)
		s.Ran(&res)
		s.Settled(host.Settled{Start: epoch, End: epoch})
	}
}

// BenchmarkObservedAttempt is what an observer adds to each attempt, for traces of which all or nearly none are kept.
func BenchmarkObservedAttempt(b *testing.B) {
	for name, ratio := range map[string]float64{"all kept": 1, "hardly any kept": 1e-9} {
		b.Run(name, func(b *testing.B) {
			tel, err := NewPipeline(b.Context(), PipelineOptions{Exporter: tracetest.NewNoopExporter(), Ratio: ratio, SpansOnly: true})
			if err != nil {
				b.Fatal(err)
			}
			u := &model.Unit{Messages: []broker.Message{message("m1", 0, nil)}}
			told, res := host.Attempt{Queue: "q", Plugin: "p", Number: 1, Unit: u, Start: epoch}, host.Result{} // which a host uses again too
			b.ReportAllocs()
			for b.Loop() {
				s := tel.Attempt(&told)
				s.Ran(&res)
				s.Settled(host.Settled{})
			}
		})
	}
}
