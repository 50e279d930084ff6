package test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"parley"
	"parley/broker"
	"parley/host/postgres"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/testformat"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

// A second job would find its message in the inbox, and complete without a result.
func TestAnEvictedChildGivesNoEmptyResultAfterItsParentsNodeWentBack(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	ctx, cluster := t.Context(), redistest.StartCluster(t, redistest.Persistent())
	pg := pgtest.Start(t).NewDatabase(t, "CREATE TABLE log (n serial)")
	c := must(parley.Open(ctx, parley.Options{URL: "redis-cluster://" + strings.Join(cluster.Addrs(), ",")}))
	t.Cleanup(func() { _ = c.Close() })
	b, namespace := c.Broker(), c.Namespace()
	testformat.Set(t, b)
	must(postgres.Migrate(ctx, pg.OwnerURL, namespace, pg.Name, false))
	parents, node := queueOnAnotherNode(t, cluster, namespace, "{"+namespace+"}", "{"+namespace+"/kids}")
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: fmt.Sprintf(`
databases: [{name: shop, url: "file:%s"}]
queues: [{name: %s, jobs: {}}, {name: kids, jobs: {max_finished: 1}}]`, fileWith(t, pg.URL), parents)})
	s.Handle(parents, parley.Workflow(func(w *flow.Workflow, _ struct{}) (string, error) {
		result, err := flow.Child[string](w, "pay", "kids", nil).Wait()
		if err != nil {
			return err.Error(), nil
		}
		return result, nil
	}))
	s.HandleFunc("kids", func(ctx context.Context, m *parley.Message) error {
		if _, err := m.Tx().Exec(ctx, "INSERT INTO log DEFAULT VALUES"); err != nil {
			return err
		}
		return m.SetResult([]byte(`"paid"`))
	}, parley.Database("shop"))
	check(s.Start(ctx))
	t.Cleanup(func() { check(s.Shutdown(context.Background())) })

	runParent := func() string {
		redistest.Eventually(t, "the queue to be enabled", func() bool { return b.SetStatus(ctx, parents, broker.QueueActive) == nil })
		var parent broker.Job
		redistest.Eventually(t, "the parent to complete", func() bool {
			parent, _ = b.Job(ctx, parents, "order", "")
			return parent.Status == broker.JobCompleted
		})
		return string(parent.Result)
	}
	check(b.SetStatus(ctx, parents, broker.QueueReceiveDisabled))
	must(b.Send(ctx, parents, broker.Outgoing{MessageID: "order", Body: []byte("{}")}))
	written := node.Written(t)
	if got := runParent(); got != `"paid"` {
		t.Fatalf("the parent's first result is %s", got)
	}
	child := must(b.ListJobs(ctx, "kids", "", "", 1)).Jobs[0]
	must(b.Send(ctx, "kids", broker.Outgoing{MessageID: "evicts it"}))
	redistest.Eventually(t, "the child's eviction", func() bool {
		_, err := b.Job(ctx, "kids", child.ID, "")
		return errors.Is(err, broker.ErrUnknownJob)
	})

	node.Lose(t, written)
	cluster.AwaitUsable(t)
	if got := runParent(); !strings.Contains(got, "has committed in its database") {
		t.Errorf("the parent was told %s", got)
	}
	if rows := pgtest.Exec(t, pg.OwnerURL, "SELECT count(*) FROM log"); rows != "2" {
		t.Errorf("two jobs have written %s rows", rows)
	}
}
