package tracing

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/workflow"
)

// atRatio returns the two ways to sample that share of traces: Parley's own, and that of a program's TracerProvider.
func atRatio(t *testing.T, ratio float64) map[string]*bundle {
	kept := tracetest.NewInMemoryExporter()
	provider := setup(t, func(o *PipelineOptions) {
		o.TracerProvider = sdktrace.NewTracerProvider(sdktrace.WithSyncer(kept), sdktrace.WithSampler(sdktrace.ParentBased(sdktrace.TraceIDRatioBased(ratio))))
	})
	provider.kept = kept
	return map[string]*bundle{"own": setup(t, func(o *PipelineOptions) { o.Ratio = ratio }), "provider": provider}
}

func sentBy(traceparent string) map[string]string {
	return map[string]string{broker.PropertyTraceparent: traceparent}
}

var unsampledProducer = producer[:53] + "00"

func TestARetryInheritsTheSamplingDecision(t *testing.T) {
	for name, b := range atRatio(t, 0.5) {
		for i := range 30 {
			for _, sender := range []string{producer, unsampledProducer, ""} {
				var flags []string
				for failures := range 3 {
					tp, _ := b.deliver([]broker.Message{message(fmt.Sprint("m", i), failures, sentBy(sender))}, failed(model.ReasonTrap, "x"), model.RolledBack)
					flags = append(flags, tp[53:])
				}
				canInherit := sender != "" || name == "own"
				if canInherit && (len(slices.Compact(slices.Clone(flags))) > 1 || sender != "" && flags[0] != sender[53:]) {
					t.Fatalf("%s: the attempts after the sender %q have the flags %v", name, sender, flags)
				}
			}
		}
	}
}

func exceptionOf(s tracetest.SpanStub) (parts []string) {
	for _, e := range s.Events {
		for _, a := range e.Attributes {
			if e.Name == "exception" {
				parts = append(parts, a.Value.AsString())
			}
		}
	}
	return parts
}

func TestAFailureIsExportedWholeAtAnyRatio(t *testing.T) {
	trap := failed(model.ReasonTrap, "unreachable")
	trap.Trap = "wasm stack trace"
	thrown := failed(model.ReasonHandlerError, "TypeError")
	thrown.Logs = []model.LogLine{{Stream: "log", Level: int(slog.LevelError), Text: "TypeError\n    at handler.ts:1"}}
	single := host.Result{Settlement: model.Settlement{Effects: []model.Effect{{Kind: model.EffectDeadLetter, Reason: "Unwanted"}}}}
	for name, c := range map[string]struct {
		res       host.Result
		ends      model.Consequence
		exception string
	}{
		"dead letter":        {trap, model.DeadLettered, "Trap|unreachable|wasm stack trace"},
		"queue off":          {thrown, model.QueueTurned, "HandlerError|TypeError|TypeError\n    at handler.ts:1"},
		"Go panic":           {failed("HandlerError", "panic: x\n\ngoroutine 1"), model.DeadLettered, "HandlerError|panic: x\n\ngoroutine 1|panic: x\n\ngoroutine 1"},
		"failed workflow":    {host.Result{Workflow: &workflow.Report{Outcome: broker.JobFailed, Error: "no", Stack: "flow.py"}}, model.Committed, "WorkflowFailed|no|flow.py"},
		"single dead letter": {single, model.Committed, ""},
		"rejected commit":    {host.Result{}, model.Refused, "EffectsRefused"},
	} {
		for sampler, b := range atRatio(t, 1e-12) {
			t.Run(name+"/"+sampler, func(t *testing.T) {
				b.deliver([]broker.Message{message("quick", 0, nil)}, host.Result{}, model.Committed)
				res := c.res
				res.Logs = append([]model.LogLine{{Time: epoch.Add(-time.Hour), Stream: "log", Text: "hello"}}, res.Logs...)
				res.Spans, res.Calls = []host.GuestSpan{{Name: "own", Start: epoch, End: epoch}}, []model.HTTPCall{{Method: "GET", SpanID: [8]byte{1}}}
				tp, _ := b.deliver([]broker.Message{message("m1", 0, nil)}, res, c.ends)
				s := b.named("process orders")
				for _, name := range []string{"process orders", "own", "GET"} {
					if got := b.named(name).SpanContext.TraceID(); got != parse(t, tp).TraceID() {
						t.Errorf("%s is in the trace %s, and the dead letter has %s", name, got, tp)
					}
				}
				if got := strings.Join(exceptionOf(s), "|"); got != c.exception || !strings.Contains(fmt.Sprint(s.Events), "hello") {
					t.Errorf("exception %q, want %q and the log line; events %v", got, c.exception, s.Events)
				}
			})
		}
	}
}

func TestOnlyAlwaysOffExportsNoFailure(t *testing.T) {
	for sampler, want := range map[string]bool{"always_off": false, "parentbased_always_off": false, "traceidratio": true} {
		b := setup(t, func(o *PipelineOptions) {
			o.Getenv = func(name string) string {
				return map[string]string{"OTEL_TRACES_SAMPLER": sampler, "OTEL_TRACES_SAMPLER_ARG": "0"}[name]
			}
		})
		b.deliver([]broker.Message{message("m1", 0, nil)}, failed(model.ReasonTrap, "x"), model.DeadLettered)
		if got := names(b.spans()); len(got) > 0 != want {
			t.Errorf("%s: got the spans %v", sampler, got)
		}
	}
}

func TestFailuresAreLimitedForEachQueue(t *testing.T) {
	var limit failureLimit
	admitted := func(queue string, at time.Time) (n int) {
		for limit.admits(queue, at) {
			n++
		}
		return n
	}
	got := []int{admitted("a", epoch), admitted("b", epoch), admitted("a", epoch.Add(time.Second)), admitted("a", epoch.Add(time.Hour))}
	if !slices.Equal(got, []int{1000, 1000, 20, 1000}) || len(limit.fullAt) != 1 {
		t.Errorf("admitted %v, with %d buckets left", got, len(limit.fullAt))
	}

	b := setup(t, func(o *PipelineOptions) { o.Ratio, o.Prometheus = -1, "127.0.0.1:0" })
	for b.failureLimit.admits("orders", time.Now().Add(time.Hour)) {
	}
	b.deliver([]broker.Message{message("m1", 0, nil)}, failed(model.ReasonTrap, "x"), model.DeadLettered)
	if got := samples(page(t, b), `^parley_telemetry_dropped_total.*failure_limit`, "parley_reason"); len(b.spans()) > 0 || !slices.Equal(got, []string{"failure_limit 1"}) {
		t.Errorf("spans %v, dropped %v", names(b.spans()), got)
	}
}

// Redis records no trace id for these attempts, so their dead letters show the sender's.
func TestTheSendersTraceLeadsToADeadLetterWithoutATraceID(t *testing.T) {
	m := message("m1", 2, sentBy(unsampledProducer))
	for name, fail := range map[string]func(*bundle){
		"crash": func(b *bundle) {
			b.Died(&model.DeadAttempt{Queue: "orders", Message: m, Consequence: model.DeadLettered})
		},
		"expired lock": func(b *bundle) {
			b.Died(&model.DeadAttempt{Queue: "orders", Token: "t", Message: m, Consequence: model.DeadLettered})
		},
		"in a commit": func(b *bundle) {
			b.deliver([]broker.Message{m}, host.Result{Settlement: model.Settlement{Effects: []model.Effect{{Kind: model.EffectDeadLetter}}}}, model.Committed)
		},
	} {
		b := setup(t, nil)
		fail(b)
		pointer := b.named("failed orders")
		if pointer.SpanContext.TraceID() != parse(t, producer).TraceID() || !pointer.Links[0].SpanContext.Equal(b.named("process orders").SpanContext) {
			t.Errorf("%s: got %+v", name, pointer)
		}
	}
}

func TestTheLastFailureOfAWorkersStepIsExported(t *testing.T) {
	for sampler, b := range atRatio(t, 1e-12) {
		d := model.Delivery{Token: "t", Unit: &model.Unit{Messages: jobMessage("j")}}
		_, tp := b.Received(t.Context(), "orders", d)
		for _, isLast := range []bool{false, true} {
			step := workflow.StepAttempt{Kind: "step", Name: "charge", Reason: model.ReasonHandlerError, Error: "declined", LastTry: isLast}
			b.Advancing("orders", d, &workflow.Round{Report: &workflow.Report{Attempts: []workflow.StepAttempt{step}, Stack: "flow.py"}})()
		}
		s := b.named("step charge")
		if got := strings.Join(exceptionOf(s), "|"); got != "HandlerError|declined|flow.py" || s.SpanContext.TraceID() != parse(t, tp).TraceID() {
			t.Errorf("%s: got the exception %q in the trace %s", sampler, got, s.SpanContext.TraceID())
		}
	}
}

func TestEachAttemptAtAMessageThatFailsIsExportedAtAnyRatio(t *testing.T) {
	for sampler, b := range atRatio(t, 1e-12) {
		resubmitted := message("again", 0, nil)
		resubmitted.Resubmitted = 3
		postponed := host.Result{Settlement: model.Settlement{Verdict: model.VerdictPostpone}}
		b.deliver([]broker.Message{message("quick", 0, nil)}, host.Result{}, model.Committed)
		b.deliver([]broker.Message{message("snoozes", 0, nil)}, postponed, model.Postponed)
		b.deliver([]broker.Message{message("m", 0, nil)}, failed(model.ReasonTrap, "x"), model.RolledBack)
		b.deliver([]broker.Message{message("m", 1, nil)}, postponed, model.Postponed)
		b.deliver([]broker.Message{message("m", 1, nil)}, host.Result{}, model.Committed)
		b.deliver([]broker.Message{resubmitted}, host.Result{}, model.Committed)
		var got []string
		for _, s := range b.spans() {
			if s.Name == "process orders" {
				got = append(got, value(s, "messaging.message.id")+" "+value(s, "parley.outcome"))
			}
		}
		if slices.Sort(got); !slices.Equal(got, []string{"again committed", "m committed", "m postponed", "m rolled_back"}) {
			t.Errorf("%s: got %q", sampler, got)
		}
	}
}

func TestAFloodOfRetriesHidesNoEndingAndRaisesNoAlert(t *testing.T) {
	b := setup(t, func(o *PipelineOptions) { o.Ratio, o.Prometheus = -1, "127.0.0.1:0" })
	for b.retryLimit.admits("orders", time.Now().Add(time.Hour)) {
	}
	b.deliver([]broker.Message{message("m1", 0, nil)}, failed(model.ReasonTrap, "x"), model.RolledBack)
	b.deliver([]broker.Message{message("m1", 1, nil)}, host.Result{}, model.Committed)
	b.deliver([]broker.Message{message("m2", 1, nil)}, failed(model.ReasonTrap, "x"), model.DeadLettered)
	if got := strings.Count(fmt.Sprint(names(b.spans())), "process orders"); got != 2 {
		t.Errorf("got %d attempts, want the commit and the dead letter", got)
	}
	wantSamples(t, b, `^parley_telemetry_dropped_total.*(failure|span)_limit`, "parley_reason", "failure_limit 0", "span_limit 1")
}
