package test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"parley"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

func TestAnEvictedChildDoesNotRunAgainAfterItsParentsNodeWentBack(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for name, hasDatabase := range map[string]bool{"with a database": true, "without": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			loseAnEvictedChildsOutcome(t, hasDatabase)
		})
	}
}

func loseAnEvictedChildsOutcome(t *testing.T, hasDatabase bool) {
	ctx, n := t.Context(), newSplitNamespace(t)
	b, parents := inclient.Store(n), n.sender
	config := fmt.Sprintf("queues: [{name: %s, jobs: {}}, {name: jobs, jobs: {max_finished: 1}}]", parents)
	var options []parley.HandlerOption
	if hasDatabase {
		config, options = n.addDatabase(t)+config, append(options, parley.Database("shop"))
	}
	s := parley.NewServer(n.Client, parley.ServerOptions{Logger: quiet, Config: config})
	s.Handle(parents, parley.Workflow(func(w *flow.Workflow, _ struct{}) (string, error) {
		result, err := flow.Child[string](w, "pay", "jobs", nil).Wait()
		if err != nil {
			return err.Error(), nil
		}
		return result, nil
	}))
	var runs atomic.Int64
	s.HandleFunc("jobs", func(ctx context.Context, m *parley.Message) error {
		if runs.Add(1); hasDatabase {
			if _, err := m.Tx().Exec(ctx, "INSERT INTO log DEFAULT VALUES"); err != nil {
				return err
			}
		}
		return m.SetResult([]byte(`"paid"`))
	}, options...)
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
	written := n.node.Written(t)
	if got := runParent(); got != `"paid"` {
		t.Fatalf("the parent's first result is %s", got)
	}
	child := must(b.ListJobs(ctx, "jobs", "", "", 1)).Jobs[0]
	must(b.Send(ctx, "jobs", broker.Outgoing{MessageID: "evicts it"}))
	redistest.Eventually(t, "the child's eviction, and the word that its answer was heard", func() bool {
		_, err := b.Job(ctx, "jobs", child.ID, "")
		return errors.Is(err, broker.ErrUnknownJob) && must(b.Queue(ctx, parents)).Counts == broker.Counts{}
	})

	runsBefore := runs.Load()
	n.takeSenderBack(t, written)
	if got := runParent(); !strings.Contains(got, "the child has ended") {
		t.Errorf("the parent was told %s", got)
	}
	if again := runs.Load() - runsBefore; again > 0 {
		t.Errorf("the child ran %d more times", again)
	}
	if hasDatabase {
		if rows := pgtest.Exec(t, n.database.OwnerURL, "SELECT count(*) FROM log"); rows != "2" {
			t.Errorf("two jobs have written %s rows", rows)
		}
	}
}
