package tracing

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/instrumentation"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"

	"parley/internal/model"
)

// Some counters live in Redis. They are older than the host that exports them, and every host reads the same values.

// totalNames are the metrics of those counters.
var totalNames = map[string]bool{
	metricNames.QueueArrivals: true, metricNames.QueueExpired: true, metricNames.DeadAdded: true, metricNames.DeadReasons: true,
	metricNames.JobsEvicted: true, metricNames.UnsentRuns: true, metricNames.Unrouted: true,
}

// totalsOf returns a queue's values, each under the name of its metric, a space and its parley.reason.
func totalsOf(q *model.QueueMeasures) map[string]int64 {
	totals := map[string]int64{metricNames.QueueArrivals + " ": q.Arrived, metricNames.QueueExpired + " ": q.Expired, metricNames.Unrouted + " ": q.Unrouted}
	for _, r := range q.DeadReasons {
		totals[metricNames.DeadAdded+" "] += r.Ever
		totals[metricNames.DeadReasons+" "+r.Reason] += r.Ever
	}
	for cause, n := range q.FinishedJobs.EvictedEarly {
		totals[metricNames.JobsEvicted+" "+cause] = n
	}
	for reason, n := range q.UnsentRuns {
		totals[metricNames.UnsentRuns+" "+reason] = n
	}
	return totals
}

// queueTotals corrects those counters for OTLP. Under cumulative temporality they start when their queue was created. Under delta temporality
// each host counts only the increases that it has claimed in Redis.
type queueTotals struct {
	g      *gauges
	claims bool
	begun  sync.Once
	start  time.Time // of the host, from which it counts for groups

	mu           sync.Mutex                  // guards the rest
	asked        map[string]map[string]int64 // by queue: the totals of its last claim
	claimed      map[totalKey]*claimedTotal
	descriptions map[string]string // by metric
}

// totalKey has the labels of a series.
type totalKey struct{ metric, queue, reason string }

type claimedTotal struct {
	value int64
	start time.Time
}

const concurrentClaims = 8

// claim claims the increases of the queues whose totals have changed.
func (qt *queueTotals) claim(ctx context.Context) {
	if !qt.claims {
		return
	}
	queues := qt.g.lastReading().Queues
	qt.mu.Lock()
	asked := qt.asked
	qt.asked = map[string]map[string]int64{}
	qt.mu.Unlock()
	var running sync.WaitGroup
	for part := range slices.Chunk(queues, 1+len(queues)/concurrentClaims) {
		running.Go(func() {
			for i := range part {
				qt.claimQueue(ctx, &part[i], asked[part[i].Name])
			}
		})
	}
	running.Wait()
}

func (qt *queueTotals) claimQueue(ctx context.Context, q *model.QueueMeasures, asked map[string]int64) {
	totals := totalsOf(q)
	var increases map[string]int64
	if !maps.Equal(totals, asked) {
		var err error
		if increases, err = qt.g.t.opt.ClaimIncreases(ctx, &q.QueueInfo, totals); err != nil {
			qt.g.t.trouble.say("the increases of the queues' counters could not be read", err)
			return
		}
	}
	qt.mu.Lock()
	defer qt.mu.Unlock()
	qt.asked[q.Name] = totals
	queue := qt.g.m.groups.queue(q.Name)
	for name, increase := range increases {
		if increase == 0 {
			continue
		}
		metric, reason, _ := strings.Cut(name, " ")
		if metric == metricNames.DeadReasons {
			reason = qt.g.m.reasons.label(queue, reason)
		}
		qt.total(totalKey{metric, label(queue), reason}).value += increase
	}
}

// total adds the series if it is new. The caller holds mu.
func (qt *queueTotals) total(k totalKey) *claimedTotal {
	if qt.claimed[k] == nil {
		qt.claimed[k] = &claimedTotal{start: time.Now()}
	}
	return qt.claimed[k]
}

// begin makes the host's first claim, so that nothing that it does is taken for history.
func (qt *queueTotals) begin(ctx context.Context) {
	if qt == nil || !qt.claims {
		return
	}
	qt.begun.Do(func() {
		ctx, cancel := context.WithTimeout(ctx, 2*measureLimit)
		defer cancel()
		_, _ = qt.g.t.opt.ClaimIncreases(ctx, nil, nil) // there may be no queue yet. The next call reports an error
		qt.g.measure(ctx)
		qt.claim(ctx)
	})
}

// correct returns a collection with the right values and start times.
func (qt *queueTotals) correct(collected *metricdata.ResourceMetrics) *metricdata.ResourceMetrics {
	known := qt.g.lastReading()
	created := qt.creationTimes(known.Queues)
	qt.mu.Lock()
	defer qt.mu.Unlock()
	corrected := mapMetrics(collected, func(of instrumentation.Scope, m *metricdata.Metrics) metricdata.Aggregation {
		sum, isSum := m.Data.(metricdata.Sum[int64])
		if !isSum || of.Name != scope || !totalNames[m.Name] {
			return m.Data
		}
		points := sum.DataPoints
		sum.DataPoints, qt.descriptions[m.Name] = nil, m.Description
		for _, p := range points {
			k := totalKey{m.Name, textIn(p.Attributes, attr.Destination), textIn(p.Attributes, attr.Reason)}
			if qt.claims {
				qt.total(k)
				continue
			}
			p.StartTime = slices.MinFunc([]time.Time{created[k.queue], p.Time}, time.Time.Compare) // Redis's clock may be ahead
			sum.DataPoints = append(sum.DataPoints, p)
		}
		return sum
	})
	corrected.ScopeMetrics = append(corrected.ScopeMetrics, qt.claimedMetrics())
	maps.DeleteFunc(qt.claimed, func(k totalKey, _ *claimedTotal) bool {
		_, exists := created[k.queue]
		return !exists && !known.partial
	})
	return corrected
}

// claimedMetrics also has the series that a reading lacks during an outage, which deltas would forget and then count again. The caller holds mu.
func (qt *queueTotals) claimedMetrics() metricdata.ScopeMetrics {
	points := map[string][]metricdata.DataPoint[int64]{}
	for k, total := range qt.claimed {
		set := attribute.NewSet(present(attr.Destination.String(k.queue), attr.Reason.String(k.reason))...)
		points[k.metric] = append(points[k.metric], metricdata.DataPoint[int64]{Attributes: set, StartTime: total.start, Time: time.Now(), Value: total.value})
	}
	all := metricdata.ScopeMetrics{Scope: instrumentation.Scope{Name: scope}}
	for name, series := range points {
		sum := metricdata.Sum[int64]{Temporality: metricdata.CumulativeTemporality, IsMonotonic: true, DataPoints: series}
		all.Metrics = append(all.Metrics, metricdata.Metrics{Name: name, Description: qt.descriptions[name], Data: sum})
	}
	return all
}

func textIn(set attribute.Set, key attribute.Key) string {
	value, _ := set.Value(key)
	return value.AsString()
}

// creationTimes returns when the series of each label began. Where an early release has recorded none it is the zero time, which OTLP
// exports as unknown.
func (qt *queueTotals) creationTimes(queues []model.QueueMeasures) map[string]time.Time {
	created := map[string]time.Time{}
	for i := range queues {
		name, start := qt.g.m.groups.queue(queues[i].Name), queues[i].Created
		if name != queues[i].Name {
			start = qt.start
		}
		created[label(name)] = start
	}
	return created
}
