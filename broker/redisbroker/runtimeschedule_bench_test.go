package redisbroker

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"parley/broker"
)

// BenchmarkSetSchedule compares adding a schedule to an empty namespace and to one with 100,000, in alternating calls, and fails above
// twice the cost. It also times a page of the list, and the 100,000 runs when all are due at once. Use -benchtime 1x.
func BenchmarkSetSchedule(b *testing.B) {
	const many, samples = 100_000, 1001
	empty, large := newRig(b, nil), newRig(b, nil)
	daily := func(i int) broker.RuntimeSchedule {
		return broker.RuntimeSchedule{
			Name: fmt.Sprint("customer-", i), Cron: "0 9 * * *", Zone: "Europe/Stockholm", Queue: "q", Body: `{"report":"daily"}`, Properties: map[string]string{"tenant": fmt.Sprint(i)},
		}
	}
	for i := range many - 1 {
		large.setSchedule(daily(i))
	}
	timed := func(f func()) time.Duration {
		start := time.Now()
		f()
		return time.Since(start)
	}
	var costs [2][]time.Duration
	for range samples {
		for i, x := range []*rig{empty, large} {
			costs[i] = append(costs[i], timed(func() { x.setSchedule(daily(many)) }))
			x.ok(x.b.DeleteSchedule(b.Context(), daily(many).Name, nil))
		}
	}
	median := func(all []time.Duration) float64 {
		return float64(slices.Sorted(slices.Values(all))[samples/2].Microseconds())
	}
	first, last := median(costs[0]), median(costs[1])
	b.ReportMetric(first, "µs/first")
	b.ReportMetric(last, "µs/100,000th")
	b.ReportMetric(last/first, "ratio")
	if last > 2*first {
		b.Errorf("the 100,000th schedule costs %.1f times the first", last/first)
	}
	b.ReportMetric(timed(func() {
		_, _, err := large.b.SchedulePage(b.Context(), "customer-5", 100, nil)
		large.ok(err)
	}).Seconds()*1000, "ms/page")
	large.setSchedule(daily(many))
	b.ReportMetric(timed(func() { large.after(24 * time.Hour) }).Seconds(), "s/burst")
	if ready := large.info("q").Counts.Ready; ready != many {
		b.Errorf("%d of %d schedules ran", ready, many)
	}
	b.ReportMetric(0, "ns/op")
}
