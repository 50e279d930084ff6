package test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/codes"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"

	"parley/internal/hidden/inclient"
	"parley/internal/workflow"
)

func TestAWorkersWorkflowIsOneTraceAcrossHosts(t *testing.T) {
	t.Parallel()
	testWorkflowSpans(t, newTracedHosts(t), 2)
}

func TestAWorkersStepsHaveTheSpansOfATracerProvider(t *testing.T) {
	t.Parallel()
	x := newTracedHosts(t)
	x.telemetry.Exporter, x.telemetry.TracerProvider = nil, sdktrace.NewTracerProvider(sdktrace.WithSyncer(x))
	testWorkflowSpans(t, x, 1)
}

func testWorkflowSpans(t *testing.T, x *tracedHosts, hostCount int) {
	const queues = "queues: [{name: in, jobs: {}, retry: {initial: 0s}}, {name: out}]"
	var hosts []*workflow.Dispatcher
	for range hostCount {
		hosts = append(hosts, inclient.Of(x.start(queues).Client()).WorkflowTasks())
	}
	x.send("order", "", nil)
	failure, send := &workflow.TaskFailure{Kind: "error", Message: "declined"}, workflow.TaskEffect{Kind: "send", Queue: "out", Message: []byte("{}")}
	task, token := workflow.Task{Done: true}, ""
	var given []string // the traceparents of the steps that the worker ran
	for i, reply := range []workflow.TaskReply{
		{Calls: []workflow.TaskCall{{Kind: "sleep", Name: "nap", Number: 1}}},
		{Calls: []workflow.TaskCall{{Kind: "step", Name: "book"}, {Kind: "step", Name: "charge", Number: 2}}},
		{Result: &workflow.TaskResult{Call: 2, Attempt: 1, Fed: true, Effects: []workflow.TaskEffect{send}}},
		{Result: &workflow.TaskResult{Call: 3, Attempt: 1, Failure: failure}},
		{Result: &workflow.TaskResult{Call: 3, Attempt: 2, Failure: failure}},
		{Calls: []workflow.TaskCall{{Kind: "throw", Data: "declined"}}},
	} {
		if task.Done {
			tasks, _, err := hosts[0].Receive(t.Context(), "in", "", 1, 2, time.Minute)
			check(err)
			task, token = tasks[0], tasks[0].LockToken
		}
		for _, step := range task.Steps {
			if reply.Result != nil && reply.Result.Call == step.Call {
				given = append(given, step.Traceparent)
			}
		}
		reply.Stamp = task.Stamp
		task = must(hosts[i%hostCount].Reply(t.Context(), "in", token, &reply, func(string) error { return nil }))
	}
	if failed, all := x.count("parley_workflow_steps_total", "failed"), x.count("parley_workflow_steps_total", ""); failed != 2 || all != 3 {
		t.Errorf("%d of %d steps count as failed, want 2 of 3", failed, all)
	}
	x.stop()
	var story []string
	spans := x.named("")
	for _, s := range spans {
		if s.SpanContext.TraceID() != spans[0].SpanContext.TraceID() {
			t.Errorf("%s is in another trace", s.Name)
		}
		isGiven := func(traceparent string) bool { return strings.Contains(traceparent, s.SpanContext.SpanID().String()) }
		if strings.HasPrefix(s.Name, "step ") && !slices.ContainsFunc(given, isGiven) {
			t.Errorf("%s is not among the parents that the worker was given: %q", s.Name, given)
		}
		if s.Status.Code == codes.Error {
			s.Name += "!"
		}
		if !strings.Contains(s.Name, " in") {
			story = append(story, s.Name)
		}
	}
	slices.Sort(story)
	if got, want := strings.Join(story, ", "), "send out, sleep nap, step book, step charge, step charge!, workflow failed!"; got != want {
		t.Errorf("got the spans %s, want %s", got, want)
	}
}
