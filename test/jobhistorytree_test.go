package test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

func TestAPlanAndAListReadChildrenFromTheHistory(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	d := newHistoryDesk(t, pgtest.Start(t), briefly)
	d.serve(parley.Workflow(func(w *flow.Workflow, isChild bool) (any, error) {
		if isChild {
			_, _ = flow.Step(w, "insert", func(*flow.Context) (any, error) { return nil, nil })
			return nil, errors.New("bad row")
		}
		_, err := flow.Child[any](w, "row", "in", true).Wait()
		_, _ = flow.Signal[any](w, "end", flow.Forever)
		return nil, err
	}))
	ref := d.start(parley.Outgoing{MessageID: "import", Body: []byte("false")})
	var parent api.Job
	redistest.Eventually(t, "the child's end", func() bool {
		parent = must(d.admin.JobWithSteps(d.ctx, ref))
		return parent.Children["failed"] == 1
	})
	d.awaitEviction(*parent.Steps[0].Child)
	must(d.admin.SignalJob(d.ctx, ref, api.Signal{Name: "end"}))
	d.awaitEviction(ref)

	plan := must(d.admin.PlanRerun(d.ctx, ref, api.RerunOptions{}))
	d.equal("the warning names the step", strings.Contains(fmt.Sprint(plan.Warnings), `step "insert" of child "row"`), true)
	found := must(d.admin.SearchJobs(d.ctx, api.JobSearchRequest{TopLevelFirst: true}))
	d.equal("the list", fmt.Sprintln(found.Jobs[0].ID, found.Jobs[0].Children, found.Jobs[1].Parent.ID), "import map[failed:1] import\n")

	d.configure(withHistory) // the next parent stays in Redis, and keeps the archived child
	next := must(d.admin.RerunJob(d.ctx, ref, api.RerunOptions{From: "end"}))
	must(d.admin.SignalJob(d.ctx, next.JobRef, api.Signal{Name: "end"}))
	redistest.Eventually(t, "the rerun's end", func() bool { return must(d.admin.Job(d.ctx, next.JobRef)).Status == broker.JobFailed })
	plan = must(admin.New(d.client).PlanRerun(d.ctx, next.JobRef, api.RerunOptions{}))
	d.equal("without the database's URL", strings.Contains(fmt.Sprint(plan.Warnings), `child "row", which the plan cannot list: queue "in" keeps its history`), true)
}
