package timeseries

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

const (
	// maxGap is the longest time between two samples whose difference is recorded. After a longer one the traffic would show as a false spike.
	maxGap = 3 * model.HistoryInterval
	// hostMemory is how long the counters of a silent host are remembered, so that they are not counted again if it returns.
	hostMemory = 10 * time.Minute
	// queuesPerTrip is how many queues are read in one round trip.
	queuesPerTrip = 500
)

// RecordHistory implements model.History.
func (h *History) RecordHistory(ctx context.Context) error {
	now, err := h.now(ctx)
	if err != nil {
		return err
	}
	if won, err := h.claim(ctx, now); err != nil || !won {
		return err
	}
	previous, err := h.previous(ctx)
	if err != nil {
		return err
	}
	current := newCounters(now.UnixMilli())
	current.Tokens[""] = [2]int64{} // so that it is never empty
	sample := map[string]broker.Traffic{}
	if err := h.sampleQueues(ctx, &previous, &current, sample); err != nil {
		return err
	}
	if err := h.sampleHosts(ctx, &previous, &current, sample); err != nil {
		return err
	}
	// The counters are stored first: a failure in between leaves a gap, where the other order would count traffic twice.
	if err := h.replaceCounters(ctx, previous.At, &current); err != nil {
		return h.conn.Fault("record the traffic history", err)
	}
	covered := now.Sub(time.UnixMilli(previous.At))
	if covered <= 0 || covered > maxGap {
		return nil
	}
	return h.addToPoints(ctx, now, covered, sample)
}

// claim reports whether this client is the first to ask for the sample of the current interval.
func (h *History) claim(ctx context.Context, now time.Time) (bool, error) {
	interval := now.Truncate(model.HistoryInterval).Unix()
	if h.lastTried.Swap(interval) == interval {
		return false, nil
	}
	won, err := h.conn.Redis().SetNX(ctx, h.claimKey(now), 1, maxGap).Result()
	return won, h.conn.Fault("record the traffic history", err)
}

func (h *History) claimKey(at time.Time) string {
	return h.key("claim:" + strconv.FormatInt(at.Truncate(model.HistoryInterval).Unix(), 10))
}

// sampleQueues adds the traffic from the queues' own counters to sample.
func (h *History) sampleQueues(ctx context.Context, previous, current *counters, sample map[string]broker.Traffic) error {
	names, err := h.dir.QueueNames(ctx)
	if err != nil {
		return err
	}
	for chunk := range slices.Chunk(names, queuesPerTrip) {
		metas, err := h.conn.PipeEach(ctx, h.conn.Keys().Prefixes(chunk), func(pipe redis.Pipeliner, prefix string) [3]*redis.SliceCmd {
			return [3]*redis.SliceCmd{
				pipe.HMGet(ctx, prefix+"meta", "seq", "ready", "locked", "retrying", "tokens_committed", "tokens_failed"),
				pipe.HMGet(ctx, prefix+"d:meta", "seq"), pipe.HMGet(ctx, prefix+"t:meta", "seq"),
			}
		})
		if err != nil {
			return h.conn.Fault("sample the traffic of queues", err)
		}
		for i, name := range chunk {
			field := func(meta, n int) int64 { return record.Int(conn.ToStrings(metas[i][meta].Val())[n]) }
			number := h.dir.Now().NumberOf(name)
			was, is := previous.Queues[number], [2]int64{field(0, 0), field(1, 0) + field(2, 0)}
			if is != [2]int64{} {
				current.Queues[number] = is
			}
			// A counter goes down when Redis loses writes.
			h.add(sample, name, broker.Traffic{
				Enqueued: max(is[0]-was[0], 0), DeadLettered: max(is[1]-was[1], 0), Backlog: field(0, 1) + field(0, 2) + field(0, 3),
			})
			was, is = previous.Tokens[number], [2]int64{field(0, 4), field(0, 5)}
			if is != [2]int64{} {
				current.Tokens[number] = is
			}
			if len(previous.Tokens) > 0 {
				h.add(sample, name, broker.Traffic{Committed: max(is[0]-was[0], 0), Failed: max(is[1]-was[1], 0)})
			}
		}
	}
	return nil
}

// sampleHosts adds the traffic from the hosts' heartbeats to sample.
func (h *History) sampleHosts(ctx context.Context, previous, current *counters, sample map[string]broker.Traffic) error {
	reports, err := h.hosts.ListHosts(ctx)
	if err != nil {
		return err
	}
	for name, host := range previous.Hosts {
		if current.At-host.Seen < hostMemory.Milliseconds() {
			current.Hosts[name] = host
		}
	}
	for _, report := range reports {
		queues := previous.Hosts[report.Name].Queues
		if queues == nil {
			queues = map[string][2]int64{}
		}
		for _, m := range report.Monitors {
			was, is := queues[m.Queue], [2]int64{m.Committed, m.RolledBack + m.DeadLettered}
			if is == was {
				continue
			}
			if is[0] < was[0] || is[1] < was[1] {
				was = [2]int64{} // the host restarted under the same name
			}
			queues[m.Queue] = is
			h.add(sample, broker.ParsePath(m.Queue).Entity, broker.Traffic{Committed: is[0] - was[0], Failed: is[1] - was[1]})
		}
		current.Hosts[report.Name] = hostCounters{Seen: current.At, Queues: queues}
	}
	return nil
}

// add counts traffic for a queue and in the total. Topics are left out of the total, because their subscriptions count the same messages.
func (h *History) add(sample map[string]broker.Traffic, queue string, t broker.Traffic) {
	known := h.dir.Now()
	number := known.NumberOf(queue)
	if number == "" || t == (broker.Traffic{}) {
		return
	}
	sample[number] = sum(sample[number], t)
	if !known.Topics.Is(queue) {
		sample[totalField] = sum(sample[totalField], t)
	}
}
