package contenders

import (
	"context"
	"strconv"
	"time"

	"parley/bench/measure"
	"parley/broker"
)

// Names of the workloads of fair queues.
const (
	ParleyFair100     = "parley-fair-100"
	ParleyFair100000  = "parley-fair-100000"
	ParleyFairLimited = "parley-fair-limited"
	ParleyRateLimited = "parley-rate-limited"
	fairnessProperty  = "tenant"
)

// unreachedRate costs what any rate does, and holds nothing back.
var unreachedRate = broker.RateLimit{Rate: broker.Rate{Count: broker.MaxRateCount, Per: time.Second}, Burst: broker.MaxRateCount}

// fillTenants sends to so many tenants in turn, on a queue with these limits.
func fillTenants(tenants int, fairness broker.Fairness, limit broker.RateLimit) fillFunc {
	return func(ctx context.Context, p *parley, n int) error {
		source := broker.DefaultQueue(parleySource, false)
		source.Fairness, source.RateLimit = fairness, limit
		queues := []broker.QueueSettings{source, broker.DefaultQueue(parleyTarget, false)}
		if _, err := p.broker.Apply(ctx, broker.Definitions{Queues: queues}, false); err != nil {
			return err
		}
		body := []byte(measure.Body())
		return p.sendEach(ctx, n, parleyFill, func(i int) broker.Outgoing {
			return broker.Outgoing{Body: body, Properties: map[string]string{fairnessProperty: strconv.Itoa(i % tenants)}}
		})
	}
}

var (
	fillFair100     = fillTenants(100, broker.Fairness{Key: fairnessProperty}, broker.RateLimit{})
	fillFair100000  = fillTenants(100_000, broker.Fairness{Key: fairnessProperty}, broker.RateLimit{})
	fillRateLimited = fillTenants(100, broker.Fairness{}, unreachedRate)
	fillFairLimited = fillTenants(100,
		broker.Fairness{Key: fairnessProperty, MaxConcurrency: 1000, Rate: unreachedRate.Rate, Burst: unreachedRate.Burst}, broker.RateLimit{})
)
