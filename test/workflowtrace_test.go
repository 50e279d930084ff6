package test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/codes"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/server"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

func (x *tracedHosts) startWorkflow(function func(*flow.Workflow, int) (int, error)) *parley.Client {
	failsOnce := func(_ context.Context, m *parley.Message) error {
		if m.DeliveryCount == 0 {
			return errors.New("not yet")
		}
		return nil
	}
	return x.start("queues: [{name: in, jobs: {}, retry: {initial: 0s}}, {name: kids, jobs: {}, retry: {initial: 0s}}]",
		server.Handler{Queue: "in", Handler: parley.Workflow(function)},
		server.Handler{Queue: "kids", Handler: parley.HandlerFunc(failsOnce)}).Client()
}

func failingOrder(w *flow.Workflow, _ int) (int, error) {
	w.Undo("refund", func(*flow.Context) error { return nil })
	w.Sleep("cool off", 10*time.Millisecond)
	must(flow.Child[any](w, "pack", "kids", 1).Wait())
	must(flow.Signal[any](w, "approved", time.Hour))
	return flow.Step(w, "ship", func(*flow.Context) (int, error) { return 0, errors.New("no courier") }, flow.Attempts(2))
}

// countDown runs n steps. With -1 it restarts first.
func countDown(w *flow.Workflow, n int) (int, error) {
	if n < 0 {
		return 0, w.Restart(1)
	}
	for i := range n {
		must(flow.Step(w, fmt.Sprintf("item %d of lot%d", i, i/2), func(*flow.Context) (int, error) { return 0, nil }))
	}
	return 0, nil
}

func TestOneTraceHasAWholeWorkflow(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"traced sender", "no sender", "TracerProvider"} {
		t.Run(name, func(t *testing.T) {
			x, ctx := newTracedHosts(t), asOperator(t)
			var properties map[string]string
			switch name {
			case "traced sender":
				properties = map[string]string{"traceparent": senderSpan}
			case "TracerProvider":
				x.telemetry.Exporter, x.telemetry.TracerProvider = nil, sdktrace.NewTracerProvider(sdktrace.WithSyncer(x))
			}
			c := x.startWorkflow(failingOrder)
			x.send("a", "0", properties)
			x.await("a", broker.JobWaiting, "approved")
			if q := must(admin.New(c).Queue(ctx, "in")); q.Info.WaitingWorkflows != 1 || q.Health != api.HealthOK {
				t.Errorf("the queue is %s, and %d workflows wait", q.Health, q.Info.WaitingWorkflows)
			}
			must(c.SignalJob(ctx, api.JobRef{Queue: "in", ID: "a"}, api.Signal{Name: "approved"}))
			job := x.await("a", broker.JobFailed, "")
			if properties != nil && job.TraceID != senderTrace {
				t.Errorf("the job has left its sender's trace for %s", job.TraceID)
			}
			x.stop()
			x.wantFailedOrder(job.TraceID)

			c = must(parley.Open(ctx, x.redis))
			defer c.Close()
			if q := must(admin.New(c).Queue(ctx, "in")); q.Info.WorkflowFailedAt.IsZero() || q.Health != api.HealthOK { // one may have been declined on purpose
				t.Errorf("after one failed workflow the queue is %s, and has it at %v", q.Health, q.Info.WorkflowFailedAt)
			}
			var rows []string
			for _, row := range must(admin.New(c).Trace(ctx, api.TraceRequest{ID: "a"}, nil)) {
				rows = append(rows, row.Summary)
			}
			if !slices.Contains(rows, "step ship, attempt 2") || !slices.Contains(rows, "undo refund (workflow failed)") {
				t.Errorf("parley trace shows %q", rows)
			}
		})
	}
}

func (x *tracedHosts) wantFailedOrder(traceID string) {
	signal := x.named("send in")[0].SpanContext
	var got []string
	for _, s := range slices.Concat(x.named("sleep"), x.named("child"), x.named("signal"), x.named("process"), x.named("workflow")) {
		if s.SpanContext.TraceID().String() != traceID {
			x.t.Errorf("%q is in trace %s, and the job in %q", s.Name, s.SpanContext.TraceID(), traceID)
		}
		line := s.Name
		if slices.ContainsFunc(s.Links, func(l sdktrace.Link) bool { return l.SpanContext.SpanID() == signal.SpanID() }) {
			line += ", linked"
		}
		if s.Status.Code == codes.Error {
			line += ", " + attributeOf(s, "error.type")
		}
		if line != "process in" {
			got = append(got, line)
		}
	}
	want := []string{
		"sleep cool off", "child pack", "signal approved, linked", "process kids", "process kids", "process in, linked",
		"process in: step ship, linked", "process in: step ship, linked, HandlerError", "process in: undo refund",
		"workflow failed, WorkflowFailed",
	}
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) {
		x.t.Errorf("the spans are\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestALongWorkflowGoesOnInALinkedTrace(t *testing.T) {
	tier.NoRace(t)
	t.Parallel()
	for name, input := range map[string]string{"restart": "-1", "many steps": "700"} {
		t.Run(name, func(t *testing.T) {
			x := newTracedHosts(t)
			x.startWorkflow(countDown)
			x.send("a", input, map[string]string{"traceparent": senderSpan})
			job := x.await("a", broker.JobCompleted, "")
			x.stop()
			sizes, names, links := map[string]int{}, map[string]bool{}, 0
			for _, s := range x.named("") {
				sizes[s.SpanContext.TraceID().String()]++
				names[s.Name] = true
				if !s.Parent.IsValid() && len(s.Links) == 1 && s.Links[0].SpanContext.TraceID().String() == senderTrace {
					links++
				}
			}
			if len(sizes) != 2 || sizes[senderTrace] > 2010 || links != 1 || job.TraceID == senderTrace {
				t.Errorf("the traces have %v spans and %d links, and the job names %s", sizes, links, job.TraceID)
			}
			if len(names) > 110 || !names["process in: step item * of lot0"] {
				t.Errorf("the spans have %d names: %v", len(names), names)
			}
		})
	}
}

func TestAWorkflowIsSampledAsAWhole(t *testing.T) {
	t.Parallel()
	const jobs = 40
	x := newTracedHosts(t)
	x.telemetry.Ratio = 0.5
	x.startWorkflow(countDown)
	for i := range jobs {
		x.send(fmt.Sprint(i), "4", nil)
	}
	for i := range jobs {
		x.await(fmt.Sprint(i), broker.JobCompleted, "")
	}
	x.stop()
	deliveries := map[trace.TraceID]int{}
	for _, s := range x.named("process in") {
		deliveries[s.SpanContext.TraceID()]++
	}
	if len(deliveries) == 0 || len(deliveries) >= jobs {
		t.Errorf("%d jobs have %d traces", jobs, len(deliveries))
	}
	for id, n := range deliveries {
		if n != 5 {
			t.Errorf("trace %s has %d deliveries, want the first and 4 steps", id, n)
		}
	}
}

func TestATraceShowsHowWaitsAndTheWorkflowEnded(t *testing.T) {
	t.Parallel()
	const awaitsSignal, sleeps, awaitsChild, childFails, fails, leavesChild = 0, 1, 2, 3, 4, 5
	x := newTracedHosts(t)
	c := x.startWorkflow(func(w *flow.Workflow, mode int) (int, error) {
		w.Undo("void", func(*flow.Context) error { return nil })
		switch mode {
		case awaitsSignal:
			return flow.Signal[int](w, "go", time.Hour)
		case sleeps:
			w.Sleep("nap", time.Hour)
		case awaitsChild:
			return flow.Child[int](w, "kid", "in", sleeps).Wait()
		case childFails:
			return flow.Child[int](w, "kid", "in", fails).Wait()
		case fails:
			return flow.Step(w, "ship", func(*flow.Context) (int, error) { return 0, errors.New("no") }, flow.Attempts(1))
		case leavesChild:
			flow.Child[int](w, "kid", "in", sleeps)
			w.Sleep("nap", time.Millisecond)
		}
		return 0, nil
	})
	cases := []struct {
		mode int
		ends broker.JobStatus
		want string
	}{
		{awaitsSignal, broker.JobCancelled, "signal go=cancelled, workflow cancelled=cancelled"},
		{sleeps, broker.JobCancelled, "sleep nap=cancelled, workflow cancelled=cancelled"},
		{awaitsChild, broker.JobCancelled, "child kid=cancelled, workflow cancelled=cancelled"},
		{childFails, broker.JobFailed, "child kid=failed (error), workflow failed=failed (error)"},
		{leavesChild, broker.JobCompleted, "child kid=cancelled, sleep nap=completed, workflow completed=completed"},
	}
	for _, tc := range cases {
		id := fmt.Sprint(tc.mode)
		x.send(id, id, nil)
		if tc.ends == broker.JobCancelled {
			x.await(id, broker.JobWaiting, "")
			must(inclient.Store(c).CancelJob(t.Context(), "in", id, ""))
		}
		x.await(id, tc.ends, "")
	}
	x.stop()
	spans := map[string][]string{}
	for _, s := range x.named("") {
		id, state := attributeOf(s, "messaging.message.id"), attributeOf(s, "parley.state")
		if s.Status.Code == codes.Error {
			state += " (error)"
		}
		if state != "" {
			spans[id] = append(spans[id], s.Name+"="+state)
		}
	}
	for _, tc := range cases {
		if got := strings.Join(slices.Sorted(slices.Values(spans[fmt.Sprint(tc.mode)])), ", "); got != tc.want {
			t.Errorf("got %q, want %q", got, tc.want)
		}
	}
}

func TestTheSpanOfACrashNamesItsStep(t *testing.T) {
	t.Parallel()
	const step = `slow & "odd", 100%`
	x, ctx := newTracedHosts(t), t.Context()
	b := inclient.Store(x.start("queues: [{name: in, jobs: {}}]").Client())
	x.send("a", "0", nil)
	dying := must(b.OpenReader(ctx, "in", model.ReaderOptions{Slots: 1, Lease: 2 * time.Second}))
	take := func() *model.Unit {
		var units []*model.Unit
		redistest.Eventually(t, "a delivery", func() bool {
			units = must(dying.Turn(ctx, model.TurnRequest{Free: []int{0}, Empty: 1, Top: 1})).Units
			return len(units) > 0
		})
		return units[0]
	}
	commit := model.Effect{Kind: model.EffectJournal, Journal: &model.JournalCommit{
		Page: []byte("page"), Pages: 1, Digest: "v1", Wake: time.UnixMilli(1), WaitsFor: fmt.Sprintf("step %q, 2 children", step),
	}}
	must(dying.Turn(ctx, model.TurnRequest{Settle: []model.Settlement{{Unit: take(), Effects: []model.Effect{commit}}}}))
	take()
	redistest.Eventually(t, "the span of the crash", func() bool { return len(x.named("process in")) > 0 })
	s := x.named("process in")[0]
	got := []string{s.Name, attributeOf(s, "parley.workflow.step"), attributeOf(s, "error.type")}
	if want := []string{`process in: step slow & "odd", *%`, step, model.ReasonHostCrash}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestACrashIsAnErrorOnlyInTheLastAttemptOfAStep(t *testing.T) {
	t.Parallel()
	for attempts, want := range map[int]codes.Code{1: codes.Error, 2: codes.Unset} {
		t.Run(fmt.Sprint(attempts), func(t *testing.T) {
			t.Parallel()
			const queues = "queues: [{name: in, jobs: {}}]"
			x, ctx, inStep := newTracedHosts(t), t.Context(), make(chan struct{}, 1)
			blocks := func(w *flow.Workflow, _ int) (int, error) {
				return flow.Step(w, "ship", func(s *flow.Context) (int, error) {
					inStep <- struct{}{}
					<-s.Done()
					return 0, s.Err()
				}, flow.Attempts(attempts))
			}
			x.start("host: {drain: 1s}\n"+queues, server.Handler{Queue: "in", Handler: parley.Workflow(blocks)})
			x.send("a", "0", nil)
			<-inStep
			x.stop() // releases the step uncounted

			b := inclient.Store(x.start(queues).Client())
			dying := must(b.OpenReader(ctx, "in", model.ReaderOptions{Slots: 1, Lease: 2 * time.Second}))
			redistest.Eventually(t, "a delivery", func() bool {
				return len(must(dying.Turn(ctx, model.TurnRequest{Free: []int{0}, Empty: 1, Top: 1})).Units) > 0
			})
			var got codes.Code
			redistest.Eventually(t, "the span of the crash", func() bool {
				for _, s := range x.named("process in: step ship") {
					if got = s.Status.Code; attributeOf(s, "error.type") == model.ReasonHostCrash {
						return true
					}
				}
				return false
			})
			if got != want {
				t.Errorf("the status is %v, want %v", got, want)
			}
		})
	}
}
