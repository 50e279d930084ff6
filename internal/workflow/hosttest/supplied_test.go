package hosttest

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/sdk/flow"
)

func TestAnOperatorSuppliesTheResultOfAStepThatRan(t *testing.T) {
	x := newRig(t)
	x.config = strings.Replace(queues, "{name: in, ", "{name: in, max_message_size: 1024, ", 1)
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
		charged, err := flow.Step(w, "charge", func(s *flow.Context) (any, error) {
			switch x.note(w.ID()); w.ID() {
			case "large":
				return strings.Repeat("x", 2000), nil
			case "sends":
				return math.NaN(), parley.MessageOf(s).Send("out", parley.Outgoing{})
			case "fails":
				return nil, errors.New("declined")
			case "returns":
				return 1, nil
			}
			return math.NaN(), nil
		})
		if w.ID() == "returns" {
			return math.NaN(), nil
		}
		return charged, err
	}))
	a := admin.New(x.client)
	supply := func(role api.Role, id, result string) error {
		_, err := a.SupplyStepResult(admin.WithPrincipal(x.ctx, api.Principal{Role: role}), api.JobRef{Queue: "in", ID: id}, []byte(result))
		return err
	}
	for id, words := range map[string]string{"nan": "its calls have had their effect", "large": "has 2002 bytes", "sends": "messages were rolled back"} {
		x.start(id, "")
		x.mentions(x.await(id, "failed: InvalidResult").Error, "The step's body ran", words, "parley job retry in "+id+" --result JSON")
		for result, want := range map[string]error{"ch_1": broker.ErrInvalid, "": broker.ErrInvalid, `"` + strings.Repeat("x", 2000) + `"`: broker.ErrJobDataSize} {
			if err := supply(api.RoleManage, id, result); !errors.Is(err, want) {
				t.Errorf("the result %.10q: got %v, want %v", result, err, want)
			}
		}
		if supply(api.RoleOperate, id, "1") == nil {
			t.Error("the role operate has supplied a result")
		}
		x.signal(id, "other", "") // the result must not wait behind other mail
		err := supply(api.RoleManage, id, "\uFEFF\"ch_1\"\r\n")
		if id == "sends" {
			x.mentions(fmt.Sprint(err), `without what was rolled back: sends to "out";`)
			_, err = a.ForceStepResult(x.ctx, api.JobRef{Queue: "in", ID: id}, []byte(`"ch_1"`))
		}
		x.check(err)
		x.await(id, `completed: "ch_1"`)
		x.equal("runs of the step", strings.Count(x.noted(), id), 1)
	}
	for _, id := range []string{"fails", "returns"} {
		x.start(id, "")
		x.await(id, "failed")
	}
	for _, id := range []string{"fails", "returns", "nan"} {
		if err := supply(api.RoleManage, id, "1"); !errors.Is(err, broker.ErrJobStatus) {
			t.Errorf("job %s: got %v", id, err)
		}
	}
}

func TestNothingRepeatsAStepThatRanWithoutAWarning(t *testing.T) {
	x := newRig(t)
	charge := func(w *flow.Workflow, attempts int) (any, error) {
		return flow.StepWith(w, "charge", flow.StepOptions{Attempts: flow.Attempts(attempts)}, func(*flow.Context) (any, error) { return math.NaN(), nil })
	}
	x.host(parley.Workflow(func(w *flow.Workflow, attempts *int) (any, error) {
		if attempts == nil {
			return flow.Child[any](w, "kid", "kids", 0).Wait()
		}
		return charge(w, *attempts)
	}), parley.Workflow(charge))
	a := admin.New(x.client)

	x.start("a", "0")
	x.await("a", "failed: InvalidResult")
	preview, err := a.PreviewBulkJobs(x.ctx, "in", api.BulkJobsRequest{Action: api.JobsRetry})
	x.check(err)
	x.mentions(strings.Join(preview.Warnings, ""), "a step whose body has run in 1 job")
	_, err = x.client.CancelJob(x.ctx, jobA)
	x.check(err)
	x.await("a", "cancelled")

	x.start("a", "1")
	x.await("a", "failed")
	_, warnings := x.treePlan(x.ctx, "charge")
	x.mentions(warnings, `with new idempotency keys: step "charge"`)

	x.start("a", "null")
	if text := x.await("a", "The step's body ran").Error; strings.Contains(text, "--result") {
		t.Errorf("the parent's error offers what its child no longer takes: %s", text)
	}
	_, warnings = x.treePlan(x.ctx, "kid")
	x.mentions(warnings, `step "charge" of child "kid"`)
	_, err = a.SupplyStepResult(x.ctx, *x.withSteps(x.ctx, jobA).Steps[0].Child, []byte("1"))
	x.mentions(fmt.Sprint(err), "awaitRetry")
}

func TestARerunAsAWholeWarnsOfItsSignals(t *testing.T) {
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (any, error) { return nil, errors.New(awaitSignal(w, "add")) }))
	x.start("a", "")
	x.signal("a", "add", `"item"`)
	x.await("a", "item")
	_, warnings := x.treePlan(x.ctx, "")
	x.mentions(warnings, `keeps no signal, so it lacks`, `"add"`)
}
