package guest

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tetratelabs/wazero/sys"
	"go.opentelemetry.io/otel/attribute"

	"parley/host"
	"parley/internal/model"
	"parley/internal/runner/meter"
	"parley/sdk/abi"
)

// collect returns the telemetry so far, as after a commit.
func (p *proxy) collect() (res host.Result) {
	p.in.collect(&res)
	return res
}

// with is call for arguments that are numbers, or texts that it puts into the memory.
func (p *proxy) with(name string, args ...any) int64 {
	p.t.Helper()
	var numbers []uint64
	at := uint32(0)
	for _, arg := range args {
		if text, ok := arg.(string); ok {
			p.put(at, text)
			numbers, at = append(numbers, uint64(at), uint64(len(text))), at+uint32(len(text))
		} else {
			n, _ := strconv.ParseUint(fmt.Sprint(arg), 10, 64)
			numbers = append(numbers, n)
		}
	}
	return p.call(name, numbers...)
}

func (p *proxy) print(text string) {
	p.put(100, text)
	p.memory().WriteUint64Le(0, 100|uint64(len(text))<<32)
	fdWrite(p.in, p.memory(), []uint64{1, 0, 1, 8})
}

func parents(spans []host.GuestSpan) (all []string) {
	for _, s := range spans {
		all = append(all, fmt.Sprint(s.Name, "<", s.Parent))
	}
	return all
}

func wantEqual[T any](t *testing.T, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got, cmp.Comparer(func(a, b attribute.Value) bool { return a == b })); diff != "" {
		t.Errorf("- wanted, + got\n%s", diff)
	}
}

func TestSpansOfAnOldModuleNestUnlessTheyOverlap(t *testing.T) {
	p := newProxy(t, Options{}, dialogInvocation())
	outer, inner := p.with("span_start", "outer"), p.with("span_start", "inner")
	p.with("log", 0, "in inner")
	p.print("printed in inner\nbegun in ")
	p.with("span_end", inner)
	p.print("inner\nin outer\n")
	a, b := p.with("span_start", "a"), p.with("span_start", "b")
	for _, span := range []int64{a, b, outer} {
		p.with("span_end", span)
	}
	p.print("in none")
	res := p.collect()
	wantEqual(t, parents(res.Spans), []string{"outer<0", "inner<1", "a<1", "b<1"})
	var lines []string
	for _, l := range res.Logs {
		lines = append(lines, fmt.Sprint(l.Text, "<", l.Span))
	}
	wantEqual(t, lines, []string{"in inner<2", "printed in inner<2", "begun in inner<2", "in outer<1", "in none<0"})
}

func TestAChosenParentMayEndFirst(t *testing.T) {
	p := newProxy(t, Options{}, dialogInvocation())
	parent := p.with("span_start", "parent")
	p.with("span_end", abi.ActivateSpan+parent)
	p.with("span_start", "child")
	p.with("span_end", parent)
	p.with("span_start", abi.FailSpanPrefix+"declined")
	res := p.collect()
	wantEqual(t, parents(res.Spans), []string{"parent<0", "child<1"})
	if res.Spans[0].Failed || res.Spans[1].Error != "declined" {
		t.Errorf("%+v", res.Spans)
	}
}

func TestAFailedAttemptMarksItsOpenSpans(t *testing.T) {
	p := newProxy(t, Options{}, dialogInvocation())
	p.with("span_end", p.with("span_start", "done"))
	p.with("span_start", "open")
	res := host.Result{Settlement: model.Settlement{Verdict: model.VerdictRollback, FailText: "boom"}}
	p.in.collect(&res)
	if res.Spans[0].Failed || !res.Spans[1].Failed || res.Spans[1].Error != "boom" {
		t.Errorf("%+v", res.Spans)
	}
}

func TestASpansContextNamesItInLogsAndAsAParent(t *testing.T) {
	var log bytes.Buffer
	inv := dialogInvocation()
	p := newProxy(t, Options{Log: slog.New(slog.NewTextHandler(&log, nil))}, inv)
	first := p.with("span_start", "first")
	p.with("log", 0, "hello")
	context, _ := p.memory().Read(500, uint32(p.with("span_get", first, abi.SpanTraceparent, 500, 55)))
	p.with("span_end", first)
	const foreign = "00-11111111111111111111111111111111-2222222222222222-01"
	for _, parent := range []string{string(context), inv.Traceparent(), foreign} {
		span := p.with("span_start", "next")
		p.with("span_set", span, abi.SpanParent, parent)
		p.with("span_end", span)
	}
	spans := p.collect().Spans
	wantEqual(t, parents(spans), []string{"first<0", "next<1", "next<0", "next<0"})
	if !strings.Contains(log.String(), fmt.Sprintf("span_id=%x", spans[0].ID)) || len(spans[2].Events) != 0 || spans[3].Events[0].Link != foreign {
		t.Errorf("%s\n%+v", &log, spans)
	}
}

func TestAttributesAreTypedAndHaveNoSecrets(t *testing.T) {
	p := newProxy(t, Options{Secrets: NewSecrets(map[string]string{"key": "sk_live_12345", "pin": "123456789"})}, dialogInvocation())
	list := string(abi.AppendValue(abi.AppendValue(nil, []byte("1")), []byte("2")))
	for _, a := range []struct {
		key   string
		typ   uint32
		value string
	}{
		{"text", 0, "old"},
		{"text", 0, "key sk_live_12345"},
		{"int", 1, "-9"},
		{"float", 2, "1.5"},
		{"bool", 3, "true"},
		{"ints", 17, list},
		{"pin", 1, "123456789"},
		{"sk_live_12345", 0, "\xff"},
		{"cut", 0, strings.Repeat("x", maxAttributeText-9) + "sk_live_12345"},
		{"parley.outcome", 0, "committed"},
		{"messaging.message.id", 0, "other"},
		{"error.type", 0, "None"},
		{"wrong", 1, "x"},
		{"ratio", 2, "NaN"},
	} {
		p.with("span_attribute", 0, a.key, a.typ, a.value)
	}
	span, secret := p.with("span_start", "sk_live_12345"), string(abi.AppendProperty(nil, "a", "sk_live_12345"))
	p.with("span_set", span, abi.SpanError, "sk_live_12345")
	p.with("span_set", span, abi.SpanScope, "sk_live_12345")
	p.with("span_event", span, "sk_live_12345", secret, 0)
	p.with("metric_record", abi.MetricCounter, "m", "1", secret, string(abi.AppendProperty(nil, "description", "sk_live_12345")))
	res := p.collect()
	wantEqual(t, res.Attributes, []attribute.KeyValue{
		attribute.String("text", "key ***"), attribute.Int("int", -9), attribute.Float64("float", 1.5), attribute.Bool("bool", true),
		attribute.IntSlice("ints", []int{1, 2}), attribute.String("pin", "***"), attribute.String("***", "\uFFFD"),
		attribute.String("cut", strings.Repeat("x", maxAttributeText-9)+"***…"), attribute.String("ratio", "NaN"),
	})
	if all := fmt.Sprintf("%+v %+v", res.Spans, res.Telemetry); strings.Contains(all, "sk_live") || strings.Count(all, "***") != 7 || res.Telemetry.Dropped != 4 {
		t.Error(all)
	}
}

func TestTelemetryBeyondItsLimitsIsCountedAndFailsNothing(t *testing.T) {
	var log bytes.Buffer
	p := newProxy(t, Options{Log: slog.New(slog.NewTextHandler(&log, nil))}, dialogInvocation())
	p.in.plugin.opts.Limits.HostCalls = 0 // a counted call would fail the test
	const extra = 5
	first := p.with("span_start", "first")
	for i := range maxSpanAttributes + extra {
		p.with("span_attribute", first, fmt.Sprint(i), 0, "")
	}
	for range maxSpanEvents + extra {
		p.with("span_event", first, "event", "", 0)
	}
	for range maxSpans - 1 {
		span := p.with("span_start", "large")
		p.with("span_attribute", span, "prompt", 0, strings.Repeat("x", 2*maxAttributeText))
		p.with("span_end", span)
	}
	p.with("span_attribute", 0, "customer", 0, "c-1")
	for i := range maxSeries + extra {
		p.with("metric_record", abi.MetricCounter, "orders", "1", string(abi.AppendProperty(nil, "id", fmt.Sprint(i))), "")
	}
	res := p.collect()
	bare := len(slices.DeleteFunc(slices.Clone(res.Spans), func(s host.GuestSpan) bool { return len(s.Attributes) > 0 }))
	wantEqual(t, []int{len(res.Spans), len(res.Spans[0].Attributes), len(res.Spans[0].Events), len(res.Attributes), len(res.Telemetry.Metrics), res.Telemetry.Dropped},
		[]int{maxSpans, maxSpanAttributes, maxSpanEvents, 1, maxSeries + 1, 3*extra + bare})
	wantEqual(t, []int{res.Spans[0].DroppedAttributes, res.Spans[0].DroppedEvents}, []int{extra, extra})
	if bare < maxSpans-maxSpanBytes/maxAttributeText || strings.Count(log.String(), "telemetry is dropped") != 4 {
		t.Errorf("%d spans lack their attribute, and the log has not one line for each limit:\n%s", bare, &log)
	}
}

func TestAnAttemptAddsUpItsMeasurements(t *testing.T) {
	p := newProxy(t, Options{}, dialogInvocation())
	details := string(abi.AppendProperty(abi.AppendProperty(nil, "unit", "s"), "bounds", "0.5 1"))
	for _, value := range []string{"2", "-0.5", "NaN"} {
		for kind := abi.MetricCounter; kind <= abi.MetricGauge; kind++ {
			p.with("metric_record", kind, "m", value, "", details)
		}
	}
	p.with("metric_record", abi.MetricCounter, "no name", "1", "", "")
	p.with("metric_record", abi.MetricObservable, "heap", "", "", "")
	reported := p.collect().Telemetry
	var got []string
	for _, s := range reported.Metrics {
		got = append(got, fmt.Sprint(s.Kind, " ", s.Unit, s.Bounds, s.Values))
	}
	wantEqual(t, got, []string{"counter s[0.5 1] [2]", "updowncounter s[0.5 1] [1.5]", "histogram s[0.5 1] [2 -0.5]", "gauge s[0.5 1] [-0.5]"})
	wantEqual(t, reported.Dropped, 4+1+2)
}

func TestSeriesBeyondAnAttemptsLimitOverflow(t *testing.T) {
	var log bytes.Buffer
	p := newProxy(t, Options{Log: slog.New(slog.NewTextHandler(&log, nil))}, dialogInvocation())
	for i := range 400 {
		sku := abi.AppendProperty(nil, "sku", fmt.Sprint(i))
		p.with("metric_record", abi.MetricCounter, "rows", "1", string(abi.AppendProperty(sku, onCommitOption, fmt.Sprint(i%4 == 0))), "")
	}
	p.with("metric_record", abi.MetricCounter, "import.failed", "1", "", "")
	for i := range 2000 {
		p.with("metric_record", abi.MetricGauge, "level", "1", string(abi.AppendProperty(nil, "sku", fmt.Sprint(i))), "")
		p.with("metric_record", abi.MetricCounter, fmt.Sprint("m", i), "0", "", "")
	}
	all, sums := p.collect().Telemetry.Metrics, map[string]float64{}
	for _, s := range all {
		if slices.Contains(s.Attributes, attribute.Bool("otel.metric.overflow", true)) {
			s.Name += " overflow"
		}
		if s.Values[0] != 0 {
			sums[fmt.Sprint(s.Name, " ", s.OnCommit)] += s.Values[0]
		}
	}
	wantEqual(t, sums, map[string]float64{
		"rows true": 64, "rows overflow true": 36, "rows false": 192, "rows overflow false": 108, "import.failed false": 1, "level false": 8,
	})
	if len(all) != 1024 || !strings.Contains(log.String(), `\"rows\"`) {
		t.Errorf("%d series, and the log:\n%s", len(all), &log)
	}
}

func TestAnAttemptThatIsCutShortChangesNoUpDownCounter(t *testing.T) {
	for err, want := range map[error]string{
		meter.ErrDeadlineExceeded: "tried", errors.New("unreachable"): "tried", sys.NewExitError(2): "tried",
		sys.NewExitError(0): "inflight tried", sys.NewExitError(1): "inflight tried",
	} {
		p := newProxy(t, Options{}, dialogInvocation())
		p.with("metric_record", abi.MetricUpDownCounter, "inflight", "1", "", "")
		p.with("metric_record", abi.MetricCounter, "tried", "1", "", "")
		p.in.settleError(new(host.Result), err)
		var got []string
		for _, s := range p.collect().Telemetry.Metrics {
			got = append(got, s.Name)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%v: got %v, want %s", err, got, want)
		}
	}
}
