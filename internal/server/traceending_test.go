package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/host"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/runner/native"
	"parley/internal/testkit/redistest"
)

// awaitTrace waits until the messages and attempts in the trace of an id read like want.
func awaitTrace(t testing.TB, a *admin.Admin, id, want string) (steps []api.TraceStep) {
	t.Helper()
	var got string
	defer func() {
		if got != want {
			t.Logf("the trace of %s is %q", id, got)
		}
	}()
	redistest.Eventually(t, want, func() bool {
		var rows []string
		steps, _ = a.Trace(t.Context(), api.TraceRequest{ID: id}, nil)
		for _, s := range steps {
			rows = append(rows, strings.TrimSpace(s.Summary+" "+s.Outcome+s.Status))
		}
		got = strings.Join(rows, "; ")
		return got == want
	})
	return steps
}

// failsUntilResubmitted fails each message once, and those whose body is "dead" until they are resubmitted.
func failsUntilResubmitted(_ context.Context, m *native.Message) error {
	if m.Resubmitted == 0 && (m.DeliveryCount < 1 || string(m.Body) == "dead") {
		return errors.New("no")
	}
	return nil
}

func TestAnUnsampledTraceEndsWithTheCommitThatFollowsAFailure(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ host, queue, ending string }{
		"unobserved":   {"", "", "committed"},
		"with metrics": {"host: {telemetry: {prometheus: '127.0.0.1:0'}}\n", "", "committed"},
		"a job":        {"", ", jobs: {}", "completed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			yaml := c.host + "queues: [{name: q, max_delivery_count: 2, retry: {initial: 1ms}" + c.queue + "}]"
			x := startActivityRig(t, redistest.Borrow(t).URL(), yaml, Handler{Queue: "q", Handler: native.HandlerFunc(failsUntilResubmitted)})
			x.send("dies", "dead")
			x.send("recovers", "")
			steps := awaitTrace(t, x.admin, "recovers", "message recovers on q "+c.ending+"; attempt 1 rolled_back; attempt 2 committed")
			if steps[2].Duration <= 0 {
				t.Errorf("the commit has no duration: %+v", steps[2])
			}
			const died = "attempt 1 rolled_back; attempt 2 dead_lettered"
			awaitTrace(t, x.admin, "dies", "message dies on q dead; "+died)
			_, err := inclient.Store(x.admin.Client()).Resubmit(t.Context(), "q", 1)
			noError(t, err)
			awaitTrace(t, x.admin, "dies", "message dies on q "+c.ending+"; "+died+"; resubmitted, was dead letter 1; attempt 1 committed")
		})
	}
}

func TestAMessageThatLeftAfterAFailureIsNotDrawnAsFailing(t *testing.T) {
	t.Parallel()
	x := startActivityRig(t, redistest.Borrow(t).URL(), "queues: [{name: q}]")
	failed := broker.Step{Kind: model.StepAttempt, At: time.Now(), Queue: "q", MessageID: "m", Number: 7, Attempt: 1, Outcome: "dead_lettered", Reason: "Trap"}
	noError(t, inclient.Store(x.admin.Client()).KeepSteps(t.Context(), []broker.Step{failed}))
	awaitTrace(t, x.admin, "m", "message m on q unknown; attempt 1 dead_lettered")
}

func TestAnIDThatIsUsedAgainHasARowForEachMessage(t *testing.T) {
	t.Parallel()
	x := startActivityRig(t, redistest.Borrow(t).URL(), "queues: [{name: q}]")
	committed := broker.Step{Kind: model.StepAttempt, At: time.Now(), Queue: "q", MessageID: "m", Number: 7, Attempt: 1, Outcome: "committed"}
	noError(t, inclient.Store(x.admin.Client()).KeepSteps(t.Context(), []broker.Step{committed}))
	x.send("m", "")
	awaitTrace(t, x.admin, "m", "message m on q committed; attempt 1 committed; message m on q ready")
}

func TestTheStepsOfAWorkflowShareOneRow(t *testing.T) {
	t.Parallel()
	x := startActivityRig(t, redistest.Borrow(t).URL(), "queues: [{name: q}]")
	var steps []broker.Step
	for i, step := range []string{"step a", "step b (workflow completed)", "workflow completed"} {
		steps = append(steps, broker.Step{
			Kind: model.StepAttempt, At: time.Now().Add(time.Duration(i)), Queue: "q", MessageID: "w", Number: int64(7 + i), Attempt: 1, Outcome: "committed", WorkflowStep: step,
		})
	}
	noError(t, inclient.Store(x.admin.Client()).KeepSteps(t.Context(), steps))
	awaitTrace(t, x.admin, "w", "message w on q committed; step a committed; step b (workflow completed) committed; message w on q committed; workflow completed committed")
}

func TestALaterJobDoesNotEndAnEarlierOneOfItsID(t *testing.T) {
	t.Parallel()
	yaml := "queues: [{name: q, max_delivery_count: 1, jobs: {}}]"
	x := startActivityRig(t, redistest.Borrow(t).URL(), yaml, Handler{Queue: "q", Handler: native.HandlerFunc(func(_ context.Context, m *native.Message) error {
		if string(m.Body) == "bad" {
			return errors.New("no")
		}
		return nil
	})})
	x.send("j", "bad")
	awaitTrace(t, x.admin, "j", "message j on q dead; attempt 1 dead_lettered")
	_, err := x.admin.Client().CancelJob(t.Context(), api.JobRef{Queue: "q", ID: "j"})
	noError(t, err)
	x.send("j", "")
	awaitTrace(t, x.admin, "j", "message j on q cancelled; attempt 1 dead_lettered; job j on q completed")
}

func TestAMessageThatACommitSetsApartHasItsOwnOutcome(t *testing.T) {
	t.Parallel()
	for name, telemetry := range map[string]string{"unobserved": "", "with metrics": "host: {telemetry: {prometheus: '127.0.0.1:0'}}\n"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := startActivityRig(t, redistest.Borrow(t).URL(), telemetry+"queues: [{name: q}]", Handler{Queue: "q", Handler: native.HandlerFunc(func(_ context.Context, m *native.Message) error {
				if m.MessageID == "dead" {
					return m.DeadLetter("Invalid", "set apart")
				}
				return m.Defer()
			})})
			x.send("dead", "")
			x.send("later", "")
			awaitTrace(t, x.admin, "dead", "message dead on q dead; attempt 1 dead_lettered")
			awaitTrace(t, x.admin, "later", "message later on q deferred; attempt 1 deferred")
		})
	}
}

func TestTheMessagesOfABatchEndDifferently(t *testing.T) {
	t.Parallel()
	x := startActivityRig(t, redistest.Borrow(t).URL(), "queues: [{name: q}]")
	var messages []broker.Message
	for n, id := range []string{"first", "ok", "dead", "later"} {
		messages = append(messages, broker.Message{MessageID: id, SequenceNumber: int64(n + 1)})
	}
	unit := &model.Unit{Messages: messages}
	effects := []model.Effect{
		{Kind: model.EffectDeadLetter, Index: 0, Reason: "Early"}, {Kind: model.EffectDeadLetter, Index: 2, Reason: "Invalid", Text: "set apart"}, {Kind: model.EffectDefer, Index: 3},
	}
	x.Telemetry().Recovered(&host.Attempt{Queue: "q", Number: 1, Unit: unit, Start: time.Now()},
		&model.Settlement{Verdict: model.VerdictCommit, Unit: unit, Effects: effects}, host.Settled{Consequence: model.Committed})
	for id, want := range map[string][3]string{
		"first": {"unknown", "dead_lettered", "Early"}, "ok": {"committed", "committed", ""},
		"dead": {"unknown", "dead_lettered", "Invalid: set apart"}, "later": {"unknown", "deferred", ""},
	} {
		steps := awaitTrace(t, x.admin, id, fmt.Sprintf("message %s on q %s; attempt 1, in a batch of 4 %s", id, want[0], want[1]))
		if steps[1].Text != want[2] {
			t.Errorf("%s has the error %q, want %q", id, steps[1].Text, want[2])
		}
	}
}

func TestEachMessageOfABatchHasItsAttempt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		ending  []byte
		sampler string
		isDev   bool
		want    string
	}{
		"failed":    {rollsBack, "", false, "message %s on q retrying; attempt 1, in a batch of 3 rolled_back"},
		"sampled":   {commits, "always_on", false, "message %s on q committed; attempt 1, in a batch of 3 committed"},
		"under dev": {commits, "", true, "message %s on q committed; attempt 1 committed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := &templateRig{redis: redistest.Borrow(t), reloadRig: newReloadRig(t)}
			x.connect(x.redis.URL())
			yaml := "queues: [{name: q, requires_session: on, retry: {initial: 1h, max: 1h}}]\n" +
				"plugins: [{name: p, queue: q, top: 3, source: '" + loggingModule(t, "", 0, c.ending) + "'}]"
			getenv := func(name string) string { return map[string]string{"OTEL_TRACES_SAMPLER": c.sampler}[name] }
			x.start(yaml, Options{Redis: client.Options{URL: x.redis.URL()}, Getenv: getenv, KeepAllAttempts: c.isDev})
			var batch []broker.Outgoing
			for _, id := range []string{"a", "b", "c"} {
				batch = append(batch, broker.Outgoing{MessageID: id, SessionID: "s"})
			}
			_, err := inclient.Store(x.admin.Client()).Send(t.Context(), "q", batch...)
			x.must(err)
			for _, m := range batch {
				awaitTrace(t, x.admin, m.MessageID, fmt.Sprintf(c.want, m.MessageID))
			}
		})
	}
}

func TestAnAttemptSaysHowLongItWaitedForItsPluginToLoad(t *testing.T) {
	t.Parallel()
	const yaml = `{name: f, plugin_templates: [{name: "t-*", queue: {max_delivery_count: 1}}]}`
	x := newTemplateRig(t, yaml)
	x.deploy("t-a", strings.Replace(module("fails"), "\x41\x00\x0b", "\x41\x01\x0b", 1))
	x.stop()
	x.send("t-a", broker.Outgoing{MessageID: "cold"})
	x.reloadRig = x.addHost("b", yaml)
	x.awaitDrained("t-a")
	x.send("t-a", broker.Outgoing{MessageID: "warm"})
	for id, hasWaited := range map[string]bool{"cold": true, "warm": false} {
		steps := awaitTrace(t, x.admin, id, "message "+id+" on t-a dead; attempt 1 dead_lettered")
		attempt := steps[slices.IndexFunc(steps, func(s api.TraceStep) bool { return s.Step == model.StepAttempt })]
		if (attempt.Loading > 0) != hasWaited || attempt.Loading+attempt.SinceLoad > attempt.Wait+1e-6 {
			t.Errorf("%s waited for %v s, and for the load %v s until %v s before its attempt", id, attempt.Wait, attempt.Loading, attempt.SinceLoad)
		}
	}
}
