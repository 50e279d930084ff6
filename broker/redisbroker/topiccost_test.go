package redisbroker

import (
	"crypto/rand"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

const burstSize = 600

var commandStats = regexp.MustCompile(`cmdstat_(\S+):calls=(\d+)`)

// topicRig has the topic t with three subscriptions, which select by a rule.
func topicRig(t testing.TB, dialect, rule string) *rig {
	x := newRig(t, nil)
	defs := broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultTopic("t")}}
	defs.Queues[0].Topic.FilterDialect = dialect
	for _, name := range []string{"a", "b", "c"} {
		subscription := broker.DefaultSubscription("t", name)
		subscription.Subscription.Rules[0].SQL = rule
		defs.Queues = append(defs.Queues, subscription)
	}
	applyDefinitions(t, x.b, defs)
	return x
}

// sendAtOnce sends each message from a goroutine of its own.
func (x *rig) sendAtOnce(count int, hasKeys bool) {
	var senders sync.WaitGroup
	for range count {
		senders.Go(func() {
			var options broker.SendOptions
			if hasKeys {
				options = keyed(rand.Text())
			}
			if _, err := x.b.SendWith(x.t.Context(), "t", options, broker.Outgoing{Body: make([]byte, 200)}); err != nil {
				x.t.Error(err)
			}
		})
	}
	senders.Wait()
}

// commandsPerSend includes the commands of scripts.
func (x *rig) commandsPerSend(count int) float64 {
	x.ok(x.server().ConfigResetStat(x.t.Context()).Err())
	x.sendAtOnce(count, true)
	var commands int64
	for _, found := range commandStats.FindAllStringSubmatch(x.server().Info(x.t.Context(), "commandstats").Val(), -1) {
		commands += record.Int(found[2])
	}
	return float64(commands) / float64(count)
}

func TestAKeyedSendToATopicCostsNoMoreInABurst(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ dialect, rule string }{
		"fanned out at once":        {"", "1 = 1"},
		"stored at the topic first": {model.DialectAzure, "sys.SequenceNumber > 0"},
	} {
		t.Run(name, func(t *testing.T) {
			x := topicRig(t, c.dialect, c.rule)
			x.sendAtOnce(1, true) // loads the scripts
			alone, inBurst := x.commandsPerSend(1), x.commandsPerSend(burstSize)
			if t.Logf("%.0f commands alone, %.1f in a burst", alone, inBurst); inBurst > 2*alone {
				t.Error("a send in a burst costs more than twice as much")
			}
			wantReadyCount(t, x.b, "t/Subscriptions/a", burstSize+2)
		})
	}
}

// BenchmarkKeyedBurstToATopic compares the CPU time of Redis for 600 keyed and 600 unkeyed sends at once. The target is a ratio of at most 2.
func BenchmarkKeyedBurstToATopic(b *testing.B) {
	x := topicRig(b, "", "1 = 1")
	redisSeconds := func() float64 {
		info := x.server().(*redis.Client).InfoMap(b.Context(), "cpu")
		user, _ := strconv.ParseFloat(info.Item("CPU", "used_cpu_user"), 64)
		system, _ := strconv.ParseFloat(info.Item("CPU", "used_cpu_sys"), 64)
		return user + system
	}
	microseconds := func(hasKeys bool) float64 {
		before := redisSeconds()
		x.sendAtOnce(burstSize, hasKeys)
		return (redisSeconds() - before) * 1e6 / burstSize
	}
	microseconds(true) // loads the scripts
	var plain, withKeys, ratios []float64
	for b.Loop() {
		one, other := microseconds(false), microseconds(true)
		plain, withKeys, ratios = append(plain, one), append(withKeys, other), append(ratios, other/one)
	}
	for unit, values := range map[string][]float64{"unkeyed-µs/send": plain, "keyed-µs/send": withKeys, "keyed/unkeyed": ratios} {
		slices.Sort(values)
		b.ReportMetric(values[len(values)/2], unit)
	}
}
