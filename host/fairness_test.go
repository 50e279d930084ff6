package host_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// countingHandler counts its starts, and reports the count at each message of the quiet tenant.
type countingHandler struct {
	greeter
	starts *atomic.Int64
	quiet  chan<- int64
}

func (h countingHandler) Run(_ context.Context, attempt *host.Invocation) host.Result {
	if n := h.starts.Add(1); attempt.Unit.Messages[0].Properties["tenant"] == "quiet" {
		h.quiet <- n
	}
	return host.Result{Settlement: model.Settlement{Unit: attempt.Unit, Verdict: model.VerdictCommit}}
}

// BenchmarkQuietTenant reports the most handler starts that came between the send of a quiet tenant's message and its own start, while a host
// works on another tenant's backlog of at least 100,000. It also reports the most messages that it saw in flight.
func BenchmarkQuietTenant(b *testing.B) {
	ctx, stop := context.WithCancel(b.Context())
	defer stop()
	must := func(_ any, err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	client, err := redisbroker.Open(ctx, redisbroker.Options{URL: redistest.Start(b).URL(), Namespace: "fair"})
	must(nil, err)
	defer client.Close()
	q := broker.DefaultQueue("q", false)
	q.Fairness.Key = "tenant"
	must(client.Apply(ctx, broker.Definitions{Queues: []broker.QueueSettings{q}}, false))
	of := func(tenant string, n int) []broker.Outgoing {
		return slices.Repeat([]broker.Outgoing{{Properties: map[string]string{"tenant": tenant}}}, n)
	}
	for range 300 {
		must(client.Send(ctx, "q", of("loud", 500)...))
	}
	var starts atomic.Int64
	quiet, ended := make(chan int64, 1), make(chan error)
	h, err := host.New(host.Config{
		Readers: client, Waker: client, Maintainer: client,
		Plugins: []host.PluginConfig{{Name: "p", Queue: "q", Runner: countingHandler{starts: &starts, quiet: quiet}, MaxReaders: 16}},
	})
	must(nil, err)
	go func() { ended <- h.Run(ctx) }()
	var ahead, inFlight int64
	for b.Loop() {
		info, err := client.Queue(ctx, "q")
		must(nil, err)
		if inFlight = max(inFlight, info.Counts.Locked); info.Counts.Ready < 100_000 {
			must(client.Send(ctx, "q", of("loud", 20_000)...))
		}
		must(client.Send(ctx, "q", of("quiet", 1)...))
		sent := starts.Load()
		ahead = max(ahead, <-quiet-sent)
	}
	b.ReportMetric(float64(ahead), "starts-ahead")
	b.ReportMetric(float64(inFlight), "in-flight")
	stop()
	must(nil, <-ended)
}
