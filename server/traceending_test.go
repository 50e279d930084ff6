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
	"parley/host/native"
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
			_, err := x.admin.Client().Broker().Resubmit(t.Context(), "q", 1)
			noError(t, err)
			awaitTrace(t, x.admin, "dies", "message dies on q "+c.ending+"; "+died+"; resubmitted, was dead letter 1; attempt 1 committed")
		})
	}
}

func TestAMessageThatLeftAfterAFailureIsNotDrawnAsFailing(t *testing.T) {
	t.Parallel()
	x := startActivityRig(t, redistest.Borrow(t).URL(), "queues: [{name: q}]")
	failed := broker.Step{Kind: broker.StepAttempt, At: time.Now(), Queue: "q", MessageID: "m", Number: 7, Attempt: 1, Outcome: "dead_lettered", Reason: "Trap"}
	noError(t, x.admin.Client().Broker().KeepSteps(t.Context(), []broker.Step{failed}))
	awaitTrace(t, x.admin, "m", "message m on q gone; attempt 1 dead_lettered")
	x.send("m", "") // as by a resubmit, it waits under another number
	awaitTrace(t, x.admin, "m", "message m on q ready; attempt 1 dead_lettered")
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
			_, err := x.admin.Client().Broker().Send(t.Context(), "q", batch...)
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
		attempt := steps[slices.IndexFunc(steps, func(s api.TraceStep) bool { return s.Step == broker.StepAttempt })]
		if (attempt.Loading > 0) != hasWaited || attempt.Loading+attempt.SinceLoad > attempt.Wait+1e-6 {
			t.Errorf("%s waited for %v s, and for the load %v s until %v s before its attempt", id, attempt.Wait, attempt.Loading, attempt.SinceLoad)
		}
	}
}
