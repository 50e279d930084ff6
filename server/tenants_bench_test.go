package server

import (
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/redistest"
)

// BenchmarkFailingTenants reports the deliveries per second of 900 healthy tenants that share a queue and an origin with 100 others, and their
// share of the rate that they get when the others are healthy too. Each run starts cold, and lasts two timeouts or until most of the backlog is gone.
func BenchmarkFailingTenants(b *testing.B) {
	var baseline float64
	for _, c := range []struct {
		name   string
		status int
	}{{"healthy", 200}, {"429", 429}, {"hang", 0}} {
		b.Run(c.name, func(b *testing.B) {
			rate := healthyTenantsRate(b, c.status)
			if c.status == 200 {
				baseline = rate
			}
			b.ReportMetric(rate, "healthy-msgs/s")
			if baseline > 0 {
				b.ReportMetric(100*rate/baseline, "%-of-baseline")
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}

func healthyTenantsRate(b *testing.B, failingStatus int) float64 {
	const tenants, each, span, latency = 1000, 250, 20 * time.Second, 50 * time.Millisecond
	var delivered atomic.Int64
	x := newPushRig(b, `
queues: [{name: q, fairness: {key: tenant, max_concurrency: 2}}]
plugins: [{name: p, queue: q, max_queue_readers: 0, capabilities: ["http:URL"], push: {url_property: url}}]`, func(body string, _ http.Header) int {
		<-time.After(latency)
		if tenant, _ := strconv.Atoi(body); tenant%10 == 0 {
			return failingStatus
		}
		delivered.Add(1)
		return 200
	})
	round := make([]broker.Outgoing, tenants)
	for range each {
		for i := range round {
			round[i] = x.messageOf(strconv.Itoa(i))
		}
		if _, err := x.Client().Broker().Send(b.Context(), "q", round...); err != nil {
			b.Fatal(err)
		}
	}
	if err := x.Host().SetMaxReaders("q", 2000); err != nil {
		b.Fatal(err)
	}
	began := time.Now()
	redistest.Eventually(b, "the end of the run", func() bool { return time.Since(began) >= span || delivered.Load() >= tenants*each*8/10 })
	return float64(delivered.Load()) / time.Since(began).Seconds()
}
