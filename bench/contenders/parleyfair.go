package contenders

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"parley/bench/measure"
	"parley/broker"
	"parley/internal/model"
)

// Names of the workloads of fair queues.
const (
	ParleyFair100     = "parley-fair-100"
	ParleyRateLimited = "parley-rate-limited"
	ParleyTenantSends = "parley-tenant-sends"
	ParleyFairSends   = "parley-fair-sends"
	fairnessProperty  = "tenant"
)

// unreachedRate costs what any rate does, and holds nothing back.
var unreachedRate = broker.RateLimit{Rate: broker.Rate{Count: model.MaxRateCount, Per: time.Second}, Burst: model.MaxRateCount}

// fillTenants sends to so many tenants in turn, on a queue with these limits.
func fillTenants(tenants int, fairness broker.Fairness, limit broker.RateLimit) fillFunc {
	return func(ctx context.Context, p *parley, n int) error {
		source := broker.DefaultQueue(parleySource, false)
		source.Fairness, source.RateLimit = fairness, limit
		if err := p.defineSource(ctx, source, parleyTarget); err != nil {
			return err
		}
		body := []byte(measure.Body())
		return p.sendEach(ctx, n, parleyFill, func(i int) broker.Outgoing {
			return broker.Outgoing{Body: body, Properties: map[string]string{fairnessProperty: strconv.Itoa(i % tenants)}}
		})
	}
}

// parleyFairSends compare sending the same messages to a fair queue and to a plain one.
func parleyFairSends(messages int) []measure.Workload {
	sends := fmt.Sprintf("1 goroutine, Send of %d messages of 100 tenants a call, to a ", parleyFill)
	return []measure.Workload{
		{Name: ParleyTenantSends, Kind: measure.Rate, Count: messages, Open: openParleyFilling(fillUnfair100), Does: sends + "plain queue"},
		{Name: ParleyFairSends, Kind: measure.Rate, Count: messages, Open: openParleyFilling(fillFair100), Does: sends + "fair queue"},
	}
}

// parleyFilling times the fill.
type parleyFilling struct{ parleyWaiting }

func openParleyFilling(fill fillFunc) func(context.Context, string) (measure.Side, error) {
	return func(ctx context.Context, addr string) (measure.Side, error) {
		p, err := openParley(ctx, addr)
		return &parleyFilling{parleyWaiting{parley: p, fill: fill}}, err
	}
}

// Prepare implements measure.Side.
func (f *parleyFilling) Prepare(_ context.Context, n int) error {
	f.want = n
	return nil
}

// Run implements measure.Side.
func (f *parleyFilling) Run(ctx context.Context) error { return f.fill(ctx, f.parley, f.want) }

var (
	fillUnfair100   = fillTenants(100, broker.Fairness{}, broker.RateLimit{})
	fillFair100     = fillTenants(100, broker.Fairness{Key: fairnessProperty}, broker.RateLimit{})
	fillRateLimited = fillTenants(100, broker.Fairness{}, unreachedRate)
)
