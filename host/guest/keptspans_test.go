package guest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/sdk/abi"
)

func TestTheFailedAndTheSlowSpanOutlastQuickOnes(t *testing.T) {
	inv, now := dialogInvocation(), time.Unix(1e9, 0)
	inv.Now = func() time.Time { return now }
	p := newProxy(t, Options{}, inv)
	span := func(name string, took time.Duration, inside func(number int64)) {
		number := p.with("span_start", name)
		p.with("span_attribute", number, "prompt", 0, strings.Repeat("x", 3000))
		inside(number)
		now = now.Add(took)
		p.with("span_end", number)
	}
	const usual = 400
	flood := func() {
		for range usual {
			span("usual", time.Millisecond, func(int64) {})
		}
	}
	flood()
	span("slow", time.Second, func(int64) {
		span("quickest", 0, func(int64) { p.with("log", 0, "of a dropped span") })
	})
	flood()
	span("parent", 0, func(int64) {
		span("failed", 0, func(number int64) {
			for range maxSpanEvents {
				p.with("span_event", number, "progress", "", 0)
			}
			p.with("span_event", number, "exception", "", 0)
			p.with("span_set", number, abi.SpanError, "declined")
			p.print("printed\n")
		})
	})
	flood()
	res := p.collect()
	slow, failed := res.Spans[res.Logs[0].Span-1], res.Spans[res.Logs[1].Span-1]
	wantEqual(t, []string{slow.Name, failed.Name, res.Spans[failed.Parent-1].Name, failed.Events[maxSpanEvents-1].Name}, []string{"slow", "failed", "parent", "exception"})
	wantEqual(t, []int{len(res.Spans), len(slow.Attributes), len(failed.Attributes), failed.DroppedEvents}, []int{maxSpans, 1, 1, 1})
}

func TestASpanBeyondThoseHeldGivesItsCallsToItsParent(t *testing.T) {
	p := newProxy(t, Options{}, dialogInvocation())
	for range maxHeldSpans + 5 {
		p.with("span_start", "open")
	}
	wantEqual(t, p.in.activeSpan(), maxHeldSpans)
	reported := p.collect().Telemetry
	wantEqual(t, []int{reported.Dropped, reported.Trimmed}, []int{maxHeldSpans + 5 - maxSpans, maxHeldSpans - maxSpans})
}

func TestARootSpanBeginsATraceForItsChildren(t *testing.T) {
	p := newProxy(t, Options{}, dialogInvocation())
	p.with("span_set", p.with("span_start", "root"), abi.SpanParent, "")
	child := p.with("span_start", "child")
	context, _ := p.memory().Read(500, uint32(p.with("span_get", child, abi.SpanTraceparent, 500, 55)))
	wantEqual(t, string(context[3:35]), fmt.Sprintf("%x", p.collect().Spans[0].TraceID))
}

func TestOnCommitIsAnOptionAndNoLabel(t *testing.T) {
	p := newProxy(t, Options{}, dialogInvocation())
	for _, value := range []string{"true", "false", "yes"} {
		p.with("metric_record", abi.MetricCounter, "paid", "1", string(abi.AppendProperty(nil, "parley.on_commit", value)), "")
	}
	reported := p.collect().Telemetry
	var got []string
	for _, s := range reported.Metrics {
		got = append(got, fmt.Sprint(s.OnCommit, s.Attributes))
	}
	wantEqual(t, got, []string{"true []", "false []"})
	wantEqual(t, reported.Dropped, 1)
}
