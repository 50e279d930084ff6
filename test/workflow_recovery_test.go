package test

import (
	"context"
	"fmt"
	"testing"

	"parley"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/runner/postgres"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

func logStep(w *flow.Workflow, name string) error {
	_, err := flow.Step(w, name, func(step *flow.Context) (any, error) {
		_, err := parley.MessageOf(step).Tx().Exec(step, "INSERT INTO log (entry) VALUES ($1)", name)
		return nil, err
	})
	return err
}

func order(w *flow.Workflow, _ any) (string, error) {
	if err := logStep(w, "charge"); err != nil {
		return "", err
	}
	return flow.Child[string](w, "parcel", "parcels", nil).Wait()
}

func parcel(w *flow.Workflow, _ any) (string, error) {
	if err := logStep(w, "pack"); err != nil {
		return "", err
	}
	if _, err := flow.Signal[any](w, "collected", flow.Forever); err != nil {
		return "", err
	}
	return "tracking number", logStep(w, "ship")
}

func TestAWorkflowAndItsChildGoOnAfterRedisLosesTheirStarts(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	ctx, redis := t.Context(), redistest.Start(t, redistest.Persistent())
	pg := pgtest.Start(t).NewDatabase(t, "CREATE TABLE log (n serial, entry text)")
	c := must(parley.Open(ctx, parley.Options{URL: redis.URL()}))
	t.Cleanup(func() { _ = c.Close() })
	must(postgres.Migrate(ctx, pg.OwnerURL, c.Namespace(), pg.Name, false))
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: fmt.Sprintf(`
databases: [{name: shop, url: "file:%s"}]
queues: [{name: orders, jobs: {}}, {name: parcels, jobs: {}}]`, fileWith(t, pg.URL))})
	s.Handle("orders", parley.Workflow(order), parley.Database("shop"))
	s.Handle("parcels", parley.Workflow(parcel), parley.Database("shop"))
	check(s.Start(ctx))
	t.Cleanup(func() { check(s.Shutdown(context.Background())) })

	b := inclient.Store(c)
	await := func(queue string, status broker.JobStatus) (job broker.Job) {
		t.Helper()
		redistest.Eventually(t, fmt.Sprintf("a job of %s to be %s", queue, status), func() bool {
			page, _ := b.ListJobs(ctx, queue, status, "", 1) // Redis may be restarting
			if len(page.Jobs) > 0 {
				job = page.Jobs[0]
			}
			return len(page.Jobs) > 0
		})
		return job
	}
	const id = "o,~%|&é"
	written := redis.Written(t)
	must(b.Send(ctx, "orders", broker.Outgoing{MessageID: id, Body: []byte("null")}))
	await("parcels", broker.JobWaiting)
	redis.Lose(t, written)

	child := await("parcels", broker.JobWaiting)
	if child.ParentID != id {
		t.Errorf("the child's parent is %q", child.ParentID)
	}
	redistest.Eventually(t, "the fence to let a signal through", func() bool {
		_, err := b.SignalJob(ctx, "parcels", child.ID, "", broker.JobSignal{Name: "collected", Body: []byte("{}"), Key: "once"})
		return err == nil
	})
	await("orders", broker.JobCompleted)
	if result := must(b.Job(ctx, "orders", id, "")).Result; string(result) != `"tracking number"` {
		t.Errorf("the order's result is %s", result)
	}
	if got := pgtest.Exec(t, pg.URL, "SELECT entry FROM log ORDER BY n"); got != "charge pack ship" {
		t.Errorf("the table has %q", got)
	}
	if report := must(b.Audit(ctx)); len(report.Differences) > 0 {
		t.Errorf("audit: %+v", report.Differences)
	}
}
