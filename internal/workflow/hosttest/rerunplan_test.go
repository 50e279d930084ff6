package hosttest

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/sdk/flow"
)

var jobA = api.JobRef{Queue: "in", ID: "a"}

// plan returns the plan of a rerun as "kept | repeated | starting points", and its warnings.
func (x *rig) plan(ref api.JobRef, opt api.RerunOptions) (summary, warnings string) {
	x.Helper()
	plan, err := admin.New(x.client).PlanRerun(x.ctx, ref, opt)
	x.check(err)
	names := func(steps []api.JobStep) (text string) {
		for _, step := range steps {
			text += step.Name + " "
		}
		return text
	}
	return names(plan.Kept) + "| " + names(plan.Repeated) + "| " + strings.Join(plan.StartingPoints, " "), strings.Join(plan.Warnings, "\n")
}

func (x *rig) mentions(text string, wanted ...string) {
	x.Helper()
	for _, want := range wanted {
		if !strings.Contains(text, want) {
			x.Errorf("%q lacks %q", text, want)
		}
	}
}

func TestARerunWarnsOfAKeptStepThatMayHaveBeenUndone(t *testing.T) {
	x := newRig(t)
	var fixed atomic.Bool
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
		x.step(w, "look")
		x.step(w, "look")
		x.step(w, "charge")
		x.undo(w, "refund")
		x.step(w, "ship")
		if !fixed.Load() {
			return "", errors.New("lost")
		}
		return "shipped", nil
	}))
	x.start("a", "")
	first := jobA
	first.UID = x.await("a", "failed: ").UID
	summary, warnings := x.plan(jobA, api.RerunOptions{From: "refund"})
	x.equal("plan", summary, "look#1 look#2 charge | ship | look#1 look#2 charge refund")
	x.mentions(warnings, `undo "refund" has run and may have undone step "charge"`, `new idempotency keys: step "ship"`)
	summary, warnings = x.plan(jobA, api.RerunOptions{})
	x.equal("the whole plan", summary, "| look#1 look#2 charge ship | look#1 look#2 charge refund")
	x.equal("warns of an undo", strings.Contains(warnings, "undone"), false)

	fixed.Store(true)
	job, err := admin.New(x.client).RerunJob(x.ctx, jobA, api.RerunOptions{From: "refund"})
	x.check(err)
	x.mentions(fmt.Sprint(job.Warnings), `may have undone step "charge"`)
	x.await("a", "shipped")
	summary, warnings = x.plan(first, api.RerunOptions{})
	x.equal("the plan of an earlier job", summary, "| look#1 look#2 charge ship | ")
	x.mentions(warnings, "rerun before, and that rerun (uid "+job.UID+") has completed")
	_, warnings = x.plan(jobA, api.RerunOptions{})
	x.mentions(warnings, "is itself a rerun and has completed")
}

func TestARerunKeepsTheSignalOfAKeptStep(t *testing.T) {
	for _, between := range []string{"", "pack"} {
		t.Run("before "+between, func(t *testing.T) {
			x := newRig(t)
			var fixed atomic.Bool
			x.host(parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
				signal := func(step, name string) {
					_, _ = flow.Step(w, step, func(s *flow.Context) (any, error) {
						return nil, parley.MessageOf(s).Signal("in", "a", name, fmt.Appendf(nil, `"%s %v;"`, name, fixed.Load()))
					})
				}
				if signal("ask", "asked"); between != "" {
					x.step(w, between)
				}
				signal("ship", "shipped")
				if x.step(w, "check"); !fixed.Load() {
					return "", errors.New("lost")
				}
				return awaitSignal(w, "asked") + awaitSignal(w, "shipped"), nil
			}))
			x.start("a", "")
			x.await("a", "failed: ")
			summary, _ := x.plan(jobA, api.RerunOptions{From: "ship"})
			if !strings.Contains(summary, "asked | ship check") {
				t.Fatalf("the plan is %q", summary)
			}
			fixed.Store(true)
			for range 2 {
				x.check(x.rerun("", "ship"))
				x.await("a", "asked false;shipped true;")
			}
			_, warnings := x.plan(jobA, api.RerunOptions{From: "shipped"})
			x.mentions(warnings, `waits again for signal "shipped"`)
		})
	}
}

func TestARerunFromAStepTakesACorrectedInput(t *testing.T) {
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, city string) (string, error) {
		if city == "again" {
			return "", w.Restart("Rome")
		}
		charged, _ := flow.Step(w, "charge", func(*flow.Context) (string, error) { return city, nil })
		return flow.Step(w, "ship", func(*flow.Context) (string, error) { return charged + " to " + city, nil })
	}))
	x.start("a", `"Pariss"`)
	x.await("a", "Pariss to Pariss")
	correction := api.RerunOptions{From: "ship", Input: new([]byte(`"Paris"`))}
	_, warnings := x.plan(jobA, correction)
	x.mentions(warnings, `came from the old input: step "charge"`)
	_, err := x.client.RerunJob(x.ctx, jobA, correction)
	x.check(err)
	x.equal("result", string(x.await("a", "completed").Result), `"Pariss to Paris"`)

	_, err = x.client.RerunJob(x.ctx, jobA, api.RerunOptions{Input: new([]byte(`"again"`))})
	x.check(err)
	x.await("a", "Rome to Rome")
	_, err = x.client.RerunJob(x.ctx, jobA, correction)
	x.rejects(err, "it has restarted")
}

func TestARerunThatFailsBetweenStepsCanGoOnWithoutRepeatingOne(t *testing.T) {
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, city string) (string, error) {
		if x.step(w, "charge"); city == "" {
			return "", errors.New("no city")
		}
		return flow.Step(w, "ship", func(*flow.Context) (string, error) {
			if city != "Paris" {
				return "", errors.New("unknown city")
			}
			return "shipped", nil
		}, flow.Attempts(1))
	}))
	correct := func(from, city string) error {
		_, err := x.client.RerunJob(x.ctx, jobA, api.RerunOptions{From: from, Input: new(fmt.Appendf(nil, "%q", city))})
		return err
	}
	x.start("a", `""`)
	x.await("a", "failed: ")
	summary, warnings := x.plan(jobA, api.RerunOptions{From: "#end"})
	x.equal("plan", summary+warnings, "charge | | charge #end")
	x.rejects(correct("ship", "Pariss"), `"#end" keeps them all`)
	x.check(correct("#end", "Pariss"))
	x.await("a", "failed: ")
	x.rejects(correct("#end", "Paris"), `step "ship" did not succeed`)
	x.check(correct("ship", ""))
	x.await("a", "failed: ")
	x.check(correct("ship", "Paris"))
	x.await("a", "shipped")
	x.rejects(correct("#end", "Paris"), "has returned")
	x.equal("steps", x.noted(), "charge")
}

func TestACorrectionThatChangesKeptCallsNamesARemedyThatWorks(t *testing.T) {
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, items int) (string, error) {
		x.undo(w, "refund")
		x.step(w, "charge")
		for range items {
			x.step(w, "pick")
		}
		x.step(w, "ship")
		return fmt.Sprint("shipped ", items), nil
	}))
	x.start("a", "2")
	x.await("a", "shipped 2")
	correction := api.RerunOptions{From: "ship", Input: new([]byte("1"))}
	_, err := x.client.RerunJob(x.ctx, jobA, correction)
	x.check(err)
	x.mentions(x.await("a", "failed: ").Error, "Cancel the job with force, and rerun it from that step")
	correction.From = "pick#2"
	_, err = x.client.RerunJob(x.ctx, jobA, correction)
	x.rejects(err, "To correct its input, cancel it")
	_, err = x.client.ForceCancelJob(x.ctx, jobA)
	x.check(err)
	x.check(x.rerun("", "#end"))
	x.await("a", "failed: ")
	_, err = x.client.ForceCancelJob(x.ctx, jobA)
	x.check(err)
	x.check(x.rerun("", "pick#2"))
	x.await("a", "shipped 1")
	x.equal("steps", x.noted(), "charge pick pick ship ship")
}

func TestARerunWarnsOfAnUnreadSignalThatItDrops(t *testing.T) {
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
		x.step(w, "ship")
		return "", errors.New(awaitSignal(w, "stop"))
	}))
	x.start("a", "")
	x.await("a", "waiting")
	x.signal("a", "paid", "")
	x.signal("a", "stop", "")
	x.await("a", "failed: ")
	_, warnings := x.plan(jobA, api.RerunOptions{From: "ship"})
	x.mentions(warnings, `does not keep signal "paid"`)
	summary, warnings := x.plan(jobA, api.RerunOptions{From: "#end"})
	x.equal("plan", summary+warnings, "ship stop paid | | ship stop #end")
}

func TestForgettingAJobNamesItsRelatives(t *testing.T) {
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
		return flow.Child[string](w, "part", "kids", nil).Wait()
	}), parley.Workflow(func(*flow.Workflow, any) (string, error) { return "made", nil }))
	x.start("a", "")
	x.await("a", "made")
	x.check(x.rerun("", ""))
	x.await("a", "made")
	parent, err := admin.New(x.client).ForgetJob(x.ctx, jobA)
	if x.check(err); len(parent.Related) != 2 {
		t.Fatalf("two runs with a child each left %v", parent.Related)
	}
	child, err := admin.New(x.client).ForgetJob(x.ctx, parent.Related[0])
	x.check(err)
	x.equal("the child's relatives", child.Related, []api.JobRef{jobA})
}
