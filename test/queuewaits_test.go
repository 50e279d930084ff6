package test

import (
	"testing"
	"time"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/internal/hidden/inclient"
	"parley/internal/server"
	"parley/internal/testkit/redistest"
	"parley/tracing"
)

func TestTheConsolesWaitsCoverHandlersAndWorkersWithoutTelemetry(t *testing.T) {
	t.Parallel()
	x, ctx := newTracedHosts(t), t.Context()
	x.telemetry = tracing.PipelineOptions{}
	c := x.start("queues: [{name: in}, {name: manual}]", server.Handler{Name: "p", Queue: "in", Handler: parley.HandlerFunc(commit)}).Client()
	x.work(3, 0)
	must(inclient.Store(c).Send(ctx, "manual", api.Outgoing{}, api.Outgoing{}))
	const leastWait = 20 * time.Millisecond
	redistest.Eventually(t, "the messages to have waited", func() bool {
		q := must(inclient.Store(c).Queue(ctx, "manual"))
		return q.LongestWait() >= 2*leastWait
	})
	must(c.Receive(ctx, api.ReceiveRequest{Path: "manual"}))
	waits := func(queue string) api.WaitStats {
		return must(admin.New(c).QueueWaits(ctx, queue, []string{"p"}, time.Hour)).Total
	}
	redistest.Eventually(t, "the waits to be recorded", func() bool { return waits("in").Messages == 3 && waits("manual").Messages == 1 })
	if got := waits("manual"); got.P50 < leastWait || got.P95 != got.P50 {
		t.Errorf("got %+v, want at least %v", got, leastWait)
	}
}
