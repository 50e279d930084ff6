package demo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func TestTheShopRunsIntoTrouble(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	c, err := client.OpenEmbedded(t.Context(), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ready, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- Run(ctx, c, t.Output(), compiled.Dir(), func() { close(ready) }) }()
	select {
	case <-ready:
	case err := <-ended:
		t.Fatal(err)
	}
	a := admin.New(c)
	for id, want := range map[string]string{
		"order-1001": "waiting: signal approved waiting",
		"order-1002": "waiting: child ship waiting",
		"order-1003": "failed: undo refund completed",
		"order-1004": "failed: step book failed",
		"order-1005": "completed: step book completed",
	} {
		redistest.Eventually(t, id+" to be "+want, func() bool {
			job, err := a.JobWithSteps(ctx, api.JobRef{Queue: "checkouts", ID: id})
			if err != nil || len(job.Steps) == 0 {
				return false
			}
			last := job.Steps[len(job.Steps)-1]
			return fmt.Sprintf("%s: %s %s %s", job.Status, last.Kind, last.Name, last.Status) == want
		})
	}
	redistest.Eventually(t, "the poison message", func() bool {
		q, err := a.Queue(ctx, "inventory")
		return err == nil && q.Info.Status == broker.QueueOff
	})
	redistest.Eventually(t, "the canary to get work", func() bool {
		trial, err := a.PluginTrial(ctx, "github-triage")
		return err == nil && trial.Units > 0
	})
	redistest.Eventually(t, "the host to record traffic", func() bool {
		history, err := a.History(ctx, api.HistoryRequest{Span: 15 * time.Minute})
		return err == nil && slices.ContainsFunc(history.Total, func(t broker.Traffic) bool { return t.Enqueued > 0 && t.Committed > 0 })
	})
	stop()
	if err := <-ended; err != nil && !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}
