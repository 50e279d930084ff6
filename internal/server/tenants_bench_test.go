package server

import (
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/redistest"
)

// BenchmarkFailingTenants reports the deliveries per second of 900 healthy tenants that share a queue, an origin and 1,000 workers with 100 others,
// and how much that is of their rate when the others are healthy too. A slow receiver makes workers the bottleneck, and a fast one the CPU.
func BenchmarkFailingTenants(b *testing.B) {
	for _, load := range []struct {
		name    string
		latency time.Duration
		each    int
	}{{"slow", time.Second, 25}, {"fast", 0, 50}} {
		var baseline float64
		for _, others := range []struct {
			name   string
			status int
		}{{"healthy", 200}, {"429", 429}, {"hang", 0}} {
			b.Run(load.name+"/"+others.name, func(b *testing.B) {
				rate := healthyTenantsRate(b, load.latency, load.each, others.status)
				if others.status == 200 {
					baseline = rate
				}
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(rate, "healthy-msgs/s")
				if baseline > 0 {
					b.ReportMetric(100*rate/baseline, "%-of-baseline")
				}
			})
		}
	}
}

// healthyTenantsRate times a cold host, with no breaker open yet, until it has delivered nine tenths of the healthy tenants' backlog.
func healthyTenantsRate(b *testing.B, latency time.Duration, each, othersStatus int) float64 {
	const tenants, healthy = 1000, 900
	var delivered atomic.Int64
	x := newPushRig(b, `
queues: [{name: q, fairness: {key: tenant, max_concurrency: 2}}]
plugins: [{name: p, queue: q, max_queue_readers: 0, capabilities: ["http:URL"], push: {url_property: url}}]`, func(body string, _ http.Header) int {
		<-time.After(latency)
		if tenant, _ := strconv.Atoi(body); tenant%10 == 0 {
			return othersStatus
		}
		delivered.Add(1)
		return 200
	})
	round := make([]broker.Outgoing, tenants)
	for range each {
		for i := range round {
			round[i] = x.messageOf(strconv.Itoa(i))
		}
		if _, err := inclient.Store(x.Client()).Send(b.Context(), "q", round...); err != nil {
			b.Fatal(err)
		}
	}
	if err := x.Host().SetMaxReaders("q", 1000); err != nil {
		b.Fatal(err)
	}
	began := time.Now()
	redistest.Eventually(b, "the healthy tenants' deliveries", func() bool { return delivered.Load() >= int64(healthy*each*9/10) })
	return float64(delivered.Load()) / time.Since(began).Seconds()
}
