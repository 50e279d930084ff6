package livedemo

import (
	"context"
	"slices"
	"testing"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/client"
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
	go func() { ended <- Run(ctx, c, func() { close(ready) }) }()
	select {
	case <-ready:
	case err := <-ended:
		t.Fatal(err)
	}
	a := admin.New(c)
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
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
