package redisbroker

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// historyRig is two clients of one namespace with a shared fake clock, which starts at the top of an hour.
type historyRig struct {
	t     *testing.T
	a, b  *Broker
	clock atomic.Int64
}

func newHistoryRig(t *testing.T, url string) *historyRig {
	x := &historyRig{t: t}
	x.clock.Store(time.Now().Truncate(time.Hour).UnixMilli())
	opt := Options{URL: url, Namespace: redistest.Namespace(t), Now: x.clock.Load}
	for _, client := range []**Broker{&x.a, &x.b} {
		b, err := Open(t.Context(), opt)
		x.ok(err)
		t.Cleanup(func() { _ = b.Close() })
		*client = b
	}
	applyDefinitions(t, x.a, queuesNamed("orders", "idle"))
	return x
}

func (x *historyRig) ok(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

// sampleAfter lets both clients try to sample, each time in the other order.
func (x *historyRig) sampleAfter(d time.Duration) {
	x.t.Helper()
	x.clock.Add(d.Milliseconds())
	x.a, x.b = x.b, x.a
	x.ok(x.a.RecordHistory(x.t.Context()))
	x.ok(x.b.RecordHistory(x.t.Context()))
}

func (x *historyRig) send(n int) {
	x.t.Helper()
	_, err := x.a.Send(x.t.Context(), "orders", make([]broker.Outgoing, n)...)
	x.ok(err)
}

func (x *historyRig) heartbeat(committed, rolledBack int64) {
	x.t.Helper()
	monitors := []model.MonitorReport{{Queue: "orders", Committed: committed, RolledBack: rolledBack}}
	x.ok(x.a.PublishHost(x.t.Context(), model.HostReport{Name: "web1", Monitors: monitors}, time.Minute))
}

func (x *historyRig) want(step time.Duration, want ...broker.Traffic) broker.TrafficHistory {
	x.t.Helper()
	h, err := x.a.ReadHistory(x.t.Context(), model.HistoryResolution{Step: step, Points: len(want)}, "orders", "idle", "unknown")
	x.ok(err)
	if d := cmp.Diff(map[string][]broker.Traffic{"orders": want}, h.Queues) + cmp.Diff(want, h.Total); d != "" {
		x.t.Errorf("points of %v (-want +got):\n%s", step, d)
	}
	return h
}

func TestHistoryCountsTrafficOnce(t *testing.T) {
	const step = model.HistoryInterval
	for server, url := range map[string]string{"real": redistest.Shared(t).URL(), "embedded": redistest.StartEmbedded(t).URL()} {
		t.Run(server, func(t *testing.T) {
			x := newHistoryRig(t, url)
			x.send(2) // before the first sample, so it shows only as backlog
			x.heartbeat(100, 10)
			x.sampleAfter(0)

			x.send(5)
			x.heartbeat(104, 11)
			x.sampleAfter(step)
			x.ok(x.a.DeadLetterMessage(t.Context(), "orders", 1, "Bad", ""))
			x.ok(x.a.ForgetHost(t.Context(), "web1"))
			x.sampleAfter(step)
			x.heartbeat(106, 11) // it returns with its counters
			x.sampleAfter(step)
			x.heartbeat(1, 0) // it restarted
			x.sampleAfter(step)

			x.want(step, broker.Traffic{Enqueued: 5, Committed: 4, Failed: 1, Backlog: 7}, broker.Traffic{DeadLettered: 1, Backlog: 6},
				broker.Traffic{Committed: 2, Backlog: 6}, broker.Traffic{Committed: 1, Backlog: 6})
			minute := broker.Traffic{Enqueued: 5, Committed: 7, Failed: 1, DeadLettered: 1, Backlog: 7}
			if h := x.want(time.Minute, broker.Traffic{}, minute); h.Sampled[0] != 0 || h.Sampled[1] != time.Minute {
				t.Errorf("sampled %v, want nothing and a minute", h.Sampled)
			}

			x.send(1000) // while nobody records
			x.sampleAfter(5 * time.Minute)
			x.want(15*time.Minute, minute)
		})
	}
}

func TestHistoryCountsExternalAttempts(t *testing.T) {
	x := newHistoryRig(t, redistest.Shared(t).URL())
	x.send(3)
	x.sampleAfter(0)
	got, err := x.a.Receive(t.Context(), "orders", model.ReceiveOptions{Max: 3})
	x.ok(err)
	for i, verdict := range []model.Verdict{model.VerdictCommit, model.VerdictRollback, model.VerdictRelease} {
		_, err := x.a.Settle(t.Context(), "orders", got[i].Token, model.Settlement{Verdict: verdict})
		x.ok(err)
	}
	x.sampleAfter(model.HistoryInterval)
	x.sampleAfter(model.HistoryInterval)
	x.want(model.HistoryInterval, broker.Traffic{Committed: 1, Failed: 1, Backlog: 2}, broker.Traffic{Backlog: 2})
}

func TestHistoryIsBounded(t *testing.T) {
	x := newHistoryRig(t, redistest.Shared(t).URL())
	x.sampleAfter(0)
	x.send(3)
	x.sampleAfter(model.HistoryInterval)
	found := 0
	x.ok(x.a.conn.EachKey(t.Context(), x.a.conn.Keys().Key("history:"), func(keys []string) error {
		for _, key := range keys {
			found++
			if ttl := x.a.conn.Redis().PTTL(t.Context(), key).Val(); ttl <= 0 || ttl > 25*time.Hour {
				t.Errorf("%s expires in %v", key, ttl)
			}
		}
		return nil
	}))
	if found == 0 {
		t.Error("no history keys were found")
	}

	x.ok(x.a.DeleteQueue(t.Context(), "orders"))
	applyDefinitions(t, x.a, queuesNamed("orders"))
	if h, err := x.a.ReadHistory(t.Context(), model.HistoryResolutions()[0], "orders"); err != nil || len(h.Queues) != 0 {
		t.Errorf("a recreated queue has the history %v, %v", h.Queues, err)
	}
	if _, err := x.a.ReadHistory(t.Context(), model.HistoryResolution{Step: time.Minute, Points: 61}); !errors.Is(err, broker.ErrInvalid) {
		t.Errorf("more points than are kept: %v", err)
	}
}

func TestHistoryOnACluster(t *testing.T) {
	tier.Slow(t)
	x := newHistoryRig(t, "redis-cluster://"+redistest.StartCluster(t).Addrs()[0])
	x.sampleAfter(0)
	x.send(3)
	x.sampleAfter(model.HistoryInterval)
	x.want(model.HistoryInterval, broker.Traffic{Enqueued: 3, Backlog: 3})
}

func TestTheEmbeddedBrokerDropsOldHistory(t *testing.T) {
	var clock atomic.Int64
	clock.Store(time.Now().Truncate(time.Hour).UnixMilli())
	b, err := OpenEmbedded(t.Context(), Options{Now: clock.Load})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	const samples = 160
	for range samples {
		clock.Add(model.HistoryInterval.Milliseconds())
		if err := b.RecordHistory(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	// 61 points of 15 s, 40 of a minute and 3 of 15 minutes; 3 claims; the counters and the key that names them.
	if keys := b.conn.Redis().Keys(t.Context(), "*:history:*").Val(); len(keys) != 109 {
		t.Errorf("%d samples left %d keys, want 109", samples, len(keys))
	}
}

// largestCall is a hook that notes the most bytes of arguments in one command or transaction, and can fail the writes of counters.
type largestCall struct {
	mu           sync.Mutex // the broker's background calls pass here too
	bytes        int
	countersLeft int // writes that go through; negative: all
}

// note returns the most bytes so far.
func (l *largestCall) note(call string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.bytes = max(l.bytes, len(call))
	return l.bytes
}

func (*largestCall) DialHook(next redis.DialHook) redis.DialHook { return next }

func (l *largestCall) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		l.note(cmd.String())
		return next(ctx, cmd)
	}
}

func (l *largestCall) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		if text := fmt.Sprint(cmds); cmds[0].Name() == "multi" {
			l.note(text)
			if strings.Contains(text, "history:counters:") {
				if l.countersLeft--; l.countersLeft == -1 {
					return errors.New("cut short")
				}
			}
		}
		return next(ctx, cmds)
	}
}

func TestALargeSampleIsWrittenInParts(t *testing.T) {
	x := newHistoryRig(t, redistest.Shared(t).URL())
	report := func(committed int64) {
		monitors := []model.MonitorReport{{Queue: "orders", Committed: committed}}
		for i := range 500 {
			monitors = append(monitors, model.MonitorReport{Queue: fmt.Sprint("other|", i), Committed: committed})
		}
		for host := range 10 {
			x.ok(x.a.PublishHost(t.Context(), model.HostReport{Name: fmt.Sprint("web|", host), Monitors: monitors}, time.Minute))
		}
	}
	sampler, calls := x.b, &largestCall{countersLeft: -1}
	sampler.conn.Redis().AddHook(calls)
	sample := func() error {
		x.clock.Add(model.HistoryInterval.Milliseconds())
		return sampler.RecordHistory(t.Context())
	}
	report(100)
	x.ok(sample())
	report(101)
	x.ok(sample())
	report(103)
	if calls.countersLeft = 2; sample() == nil {
		t.Fatal("5,000 counters took fewer than three calls")
	}
	report(107)
	x.ok(sample())
	x.want(model.HistoryInterval, broker.Traffic{Committed: 10}, broker.Traffic{}, broker.Traffic{Committed: 60})
	if most := calls.note(""); most > 40_000 {
		t.Errorf("one call had %d bytes", most)
	}
}
