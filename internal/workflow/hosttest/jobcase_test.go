package hosttest

import (
	"errors"
	"strings"
	"testing"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/hidden/inadmin"
	"parley/internal/plugin/cases"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

func TestAFinishedJobRunsAgainFromItsRecord(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	x.hostWithPluginOn("in", nil, x.warehouse())
	_, err := x.Apply(x.ctx, broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("out", false)}}, false)
	x.check(err)
	a := admin.New(x.client)
	for _, job := range []struct{ id, input, end string }{
		{"signalled", "", `completed: "AA"`},
		{"failed", "fatal", "no such address"},
		{"parked", "bug", "in version A"},
		{"dialog", "hold same", `completed: "A"`},
		{"parent", "tree plain", `completed: "AA"`},
		{"cancelled", "", "cancelled"},
	} {
		x.start(job.id, job.input)
		x.await(job.id, `signal "go"`)
		if _, err := a.JobCase(x.ctx, api.JobRef{Queue: "in", ID: job.id}); !errors.Is(err, broker.ErrJobStatus) {
			t.Errorf("the case of an unfinished job: %v", err)
		}
		if job.id == "cancelled" {
			x.cancel(job.id)
		} else {
			x.signal(job.id, "go", "true")
		}
		x.await(job.id, job.end)
	}
	_, err = x.Send(x.ctx, "in", broker.Outgoing{MessageID: "plain", Type: "plain", Body: []byte("x")})
	x.check(err)
	x.await("plain", "completed")

	runner, err := cases.Open(module(x, 'A'), compiled.Dir(), func(*config.Plugin) (guest.Options, error) { return guest.Options{}, nil })
	x.check(err)
	defer runner.Close()
	for _, id := range strings.Fields("signalled failed parked dialog parent cancelled plain") {
		text, err := a.JobCase(x.ctx, api.JobRef{Queue: "in", ID: id})
		x.check(err)
		f, err := cases.Parse(id, []byte(text))
		x.check(err)
		x.check(runner.Each(x.ctx, f, func(string) bool { return true }, func(r *cases.Result) {
			if want := r.Case.Steps[len(r.Case.Steps)-1].Want; len(r.Differences) > 0 || want == nil || !strings.HasPrefix(text, "# Not recorded:") {
				t.Errorf("got %+v from\n%s", r.Differences, text)
			}
		}))
	}

	other := inadmin.ReplayOptions{CacheDir: compiled.Dir(), Load: func(string) ([]byte, guest.Options, error) { return module(x, 'B'), guest.Options{}, nil }}
	for id, differs := range map[string]bool{"dialog": true, "plain": true, "signalled": false} { // the last has its result from steps
		replayed, err := inadmin.Of(a).ReplayWith(x.ctx, api.ReplayRequest{Path: "in", JobID: id}, other)
		if x.check(err); (len(replayed.Differences) > 0) != differs || differs && replayed.Result != `"B"` || len(replayed.NotRecorded) == 0 {
			t.Errorf("%s on another version: %+v", id, replayed.Replay)
		}
	}
}

func TestACaseHasAWorkflowsInputOnlyIfThatWasKept(t *testing.T) {
	t.Parallel()
	for keepInput, isKept := range map[string]bool{"on": true, "off": false} {
		t.Run(keepInput, func(t *testing.T) { checkInputOfCases(newRig(t), keepInput, isKept) })
	}
}

func checkInputOfCases(x *rig, keepInput string, isKept bool) {
	x.config = strings.ReplaceAll(queues, "jobs: {}", "jobs: {keep_input: "+keepInput+"}")
	x.host(parley.Workflow(func(w *flow.Workflow, input string) (any, error) {
		switch input {
		case "private restart":
			return nil, w.Restart("private")
		case "private bug":
			panic("parked")
		}
		return flow.Child[any](w, "part", "kids", input).Wait()
	}), parley.Workflow(func(*flow.Workflow, string) (any, error) { return nil, nil }))
	wantInput := func(ref api.JobRef) {
		text, err := admin.New(x.client).JobCase(x.ctx, ref)
		x.check(err)
		if strings.Contains(text, "private") != isKept || strings.Contains(text, "its input") == isKept {
			x.Errorf("%v with keep_input: %s:\n%s", ref, keepInput, text)
		}
	}
	for _, job := range []struct{ id, input, end string }{{"plain", "private", "completed"}, {"again", "private restart", "completed"}, {"bug", "private bug", "failed"}} {
		x.start(job.id, `"`+job.input+`"`)
		x.await(job.id, job.end)
		wantInput(api.JobRef{Queue: "in", ID: job.id})
		if job.id == "plain" {
			wantInput(api.JobRef{Queue: "kids", ID: x.onlyJob("kids", broker.JobCompleted).ID})
		}
	}
}
