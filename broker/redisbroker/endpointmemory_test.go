package redisbroker

import (
	"testing"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// BenchmarkEndpointMemory reports what Redis keeps for each side of a dialog whose request has been handled, and for a closed target.
func BenchmarkEndpointMemory(b *testing.B) {
	const dialogs = 10_000
	check := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	server, ctx := redistest.Start(b), b.Context()
	br, err := Open(ctx, Options{URL: server.URL()})
	check(err)
	defer br.Close()
	_, err = br.Apply(ctx, broker.Definitions{
		Queues:   []broker.QueueSettings{broker.DefaultQueue("q", true)},
		Services: []broker.Service{{Name: "//shop/Stock", Queue: "q", Contracts: []string{broker.ContractDefault}}},
	}, false)
	check(err)
	client := server.Client(b)
	used := func() (bytes float64) {
		for _, key := range []string{"ep", "ed", "cv", "dc", "gr", "lt", "cl"} {
			bytes += float64(client.MemoryUsage(ctx, "{default/q}:"+key, 0).Val())
		}
		return bytes
	}
	var sides []broker.Endpoint
	for range dialogs {
		e, err := br.Begin(ctx, broker.Dialog{From: "//shop/Stock", To: "//shop/Stock"})
		check(err)
		_, err = br.SendOn(ctx, e.Handle, broker.Outgoing{})
		check(err)
		sides = append(sides, e)
	}
	drain := func() {
		for more := true; more; {
			deliveries, err := br.Receive(ctx, "q", model.ReceiveOptions{Max: 100})
			check(err)
			for _, d := range deliveries {
				_, err := br.Settle(ctx, "q", d.Token, model.Settlement{})
				check(err)
			}
			more = len(deliveries) > 0
		}
	}
	drain()
	b.ReportMetric(used()/(2*dialogs), "B/open")
	for _, e := range sides {
		check(br.End(ctx, record.Handle(e.Handle[:8], e.Handle, record.Target), model.Ending{}, 0))
	}
	drain()
	for _, e := range sides {
		check(br.End(ctx, e.Handle, model.Ending{}, 0))
	}
	b.ReportMetric(used()/dialogs, "B/closed")
}
