package hosttest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/sdk/flow"
)

// treePlan returns the steps of children in the plan of job a, and its warnings.
func (x *rig) treePlan(ctx context.Context, from string) (steps, warnings string) {
	x.Helper()
	plan, err := admin.New(x.client).PlanRerun(ctx, jobA, api.RerunOptions{From: from})
	x.check(err)
	var lines []string
	for _, step := range plan.ChildSteps {
		line := strings.Join(step.Path, ">") + " " + step.Name
		if step.UndoRan {
			line += " (undo)"
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, ", "), strings.Join(plan.Warnings, "\n")
}

func (x *rig) withSteps(ctx context.Context, ref api.JobRef) api.Job {
	x.Helper()
	job, err := admin.New(x.client).JobWithSteps(ctx, ref)
	x.check(err)
	return job
}

func TestARerunNamesTheCommittedStepsOfFailedAndCancelledChildren(t *testing.T) {
	for name, newRig := range map[string]func(*testing.T) *rig{"redis": newRig, "embedded": newEmbeddedRig} {
		t.Run(name, func(t *testing.T) {
			x := newRig(t)
			x.host(parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
				first := flow.Child[string](w, "row", "kids", 0)
				for i := range 3 {
					flow.Child[string](w, "row", "kids", i+1)
				}
				return first.Wait()
			}), parley.Workflow(func(w *flow.Workflow, row int) (string, error) {
				if row == 3 {
					x.undo(w, "delete")
				}
				x.step(w, "insert")
				return "", errors.New(awaitSignal(w, "fail"))
			}))
			x.start("a", "")
			x.eventually("all children wait", func() bool { return x.withSteps(x.ctx, jobA).Children["waiting"] == 4 })
			scoped := admin.WithPrincipal(x.ctx, api.Principal{Role: api.RoleOperate, Scopes: []string{"in"}})
			x.equal("children out of scope", x.withSteps(scoped, jobA).Children, map[string]int{"unfinished": 4})
			children := x.withSteps(x.ctx, jobA).Steps
			_, err := x.client.SignalJob(x.ctx, *children[0].Child, api.Signal{Name: "fail", Body: []byte(`"bad row"`)})
			x.check(err)
			x.await("a", "bad row")

			steps, warnings := x.treePlan(x.ctx, "row#1")
			x.equal("steps", steps, "row#1 insert, row#2 insert, row#3 insert, row#4 insert (undo)")
			x.mentions(warnings, `not undone, with new idempotency keys: step "insert" of 3 children ("row#1", "row#2", "row#3")`,
				`check that those undid step "insert" of child "row#4"`)

			steps, warnings = x.treePlan(scoped, "")
			x.equal("steps out of scope", fmt.Sprint(steps, strings.Contains(warnings, "insert")), "false")
			x.mentions(warnings, `4 children ("row#1"`, `queue "kids" is outside the scope`)

			_, err = admin.New(x.client).ForgetJob(x.ctx, *children[1].Child)
			x.check(err)
			_, err = x.client.RerunJob(x.ctx, *children[2].Child, api.RerunOptions{From: "fail"})
			x.check(err)
			steps, warnings = x.treePlan(x.ctx, "")
			x.equal("steps with a forgotten and a rerun child", steps, "row#1 insert, row#3 insert, row#4 insert (undo)")
			x.mentions(warnings, `child "row#2", which the plan cannot list: no record is stored`, `beside child "row#3", still unfinished`)
			job, err := admin.New(x.client).RerunJob(x.ctx, jobA, api.RerunOptions{})
			x.check(err)
			x.equal("the rerun's warnings", strings.Join(job.Warnings, "\n"), warnings)
		})
	}
}

func TestARerunNamesGrandchildrenAndLeavesOutKeptChildren(t *testing.T) {
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, depth int) (string, error) {
		if x.step(w, fmt.Sprint("level ", depth)); depth == 2 {
			_, _ = flow.Child[any](w, "mail", "kids", nil).Wait()
			return "", errors.New("deep")
		}
		if depth == 0 {
			_, _ = flow.Child[any](w, "early", "in", 2).Wait()
		}
		return flow.Child[string](w, "sub", "in", depth+1).Wait()
	}), parley.HandlerFunc(func(context.Context, *parley.Message) error { return nil }))
	x.start("a", "0")
	x.await("a", "deep")
	steps, warnings := x.treePlan(x.ctx, "sub")
	x.equal("steps", steps, "sub level 1, sub>sub level 2, sub>sub>mail mail")
	x.mentions(warnings, `step "level 2" of child "sub" > "sub"; the whole job of child "sub" > "sub" > "mail"`)
}

func TestThousandsOfChildrenAreCountedAndBoundAPlan(t *testing.T) {
	const children = 1200
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
		for range children {
			flow.Child[string](w, "row", "kids", nil)
		}
		return awaitSignal(w, "never"), nil
	}))
	x.start("a", "")
	x.eventually("all children are queued", func() bool { return x.jobs("kids", broker.JobQueued) == children })
	_, err := x.Receive(x.ctx, "kids", model.ReceiveOptions{Max: 1, Top: 1})
	x.check(err)

	var list string
	x.eventually("a search counts the children within its time limit", func() bool {
		found, err := admin.New(x.client).SearchJobs(x.ctx, api.JobSearchRequest{TopLevelFirst: true, Max: 10})
		x.check(err)
		list = fmt.Sprint(found.Jobs[0].ID, found.Jobs[0].Children, len(found.Jobs), found.MoreChildren)
		return found.Jobs[0].Children["queued"] > 0
	})
	x.equal("the list", list, "amap[queued:1199 running:1] 10 1191")

	_, err = x.client.ForceCancelJob(x.ctx, jobA)
	x.check(err)
	x.await("a", "cancelled")
	_, warnings := x.treePlan(x.ctx, "")
	x.mentions(warnings, `of 200 children ("row#1001"`, "it reads at most 1,000 children")
}
