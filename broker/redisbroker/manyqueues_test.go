package redisbroker

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// scriptCalls returns how many scripts the server has run.
func (x *rig) scriptCalls() (sum int) {
	for _, found := range regexp.MustCompile(`cmdstat_(?:eval\w*|fcall):calls=(\d+)`).FindAllStringSubmatch(x.server().Info(x.t.Context(), "commandstats").Val(), -1) {
		n, _ := strconv.Atoi(found[1])
		sum += n
	}
	return sum
}

func manyQueues(n int) (defs broker.Definitions) {
	for i := range n {
		defs.Queues = append(defs.Queues, rigQueue(fmt.Sprint("many-", i)))
	}
	return defs
}

func TestAnApplyCostsCallsLinearInItsQueues(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	for _, when := range []string{"new", "existing"} {
		before := x.scriptCalls()
		applyDefinitions(t, x.b, manyQueues(50))
		if calls := x.scriptCalls() - before; calls > 4*50 {
			t.Errorf("applying 50 %s queues took %d script calls", when, calls)
		}
	}
}

func TestAQueueThatIsBeingCreatedIsNotReportedLost(t *testing.T) {
	t.Parallel()
	server := redistest.Borrow(t)
	proxy := redistest.NewProxy(t, server.Addr())
	_, applier := newHarness(t, proxy.URL(), nil)
	other, err := Open(t.Context(), Options{URL: server.URL(), Namespace: applier.b.Namespace(), Now: applier.clock.Load})
	x := &rig{applier, t}
	x.ok(err)
	t.Cleanup(func() { _ = other.Close() })
	lost := func(b *Broker) (queues []string) {
		report, err := b.Maintain(t.Context())
		x.ok(err)
		return report.Repaired
	}

	// The apply stops after its first queue, and maintenance runs in both clients.
	stopped := proxy.HoldReply(redistest.Nth(2, func(words []string) bool {
		return len(words) > 3 && words[3] == x.b.conn.Keys().Prefix("many-0")+"meta" && words[0][:4] == "eval"
	}))
	var applying sync.WaitGroup
	applying.Go(func() { applyDefinitions(t, x.b, manyQueues(5)) })
	stopped.Await(t)
	x.ok(x.b.Restore(t.Context()))
	if reported := append(lost(other), lost(x.b)...); len(reported) > 0 {
		t.Errorf("reported as lost: %v", reported)
	}
	stopped.Release()
	applying.Wait()

	x.ok(x.server().Del(t.Context(), x.b.conn.Keys().Prefix("many-3")+"meta").Err())
	if reported := lost(other); len(reported) != 1 {
		t.Errorf("a real loss was reported as %v", reported)
	}
}

func TestARunAfterASetThatWasOvertakenByItsFirstRunIsSent(t *testing.T) {
	t.Parallel()
	for _, late := range []int64{0, 3} {
		server := redistest.Borrow(t)
		x := newRigOn(t, server, nil)
		minute := time.UnixMilli(x.clock.Load()).Truncate(time.Minute).Add(time.Minute).UnixMilli()
		// The client reads the clock just before the minute, and the script runs just after it.
		setter, err := Open(t.Context(), Options{
			URL: server.URL(), Namespace: x.b.Namespace(), Now: func() int64 { return minute - 1 },
			PatchScript: func(name, source string) string {
				if name != "schedule_arm" {
					return source
				}
				return fmt.Sprintf("ARGV[1] = '%d'\n", minute+late) + source
			},
		})
		x.ok(err)
		t.Cleanup(func() { _ = setter.Close() })
		_, err = setter.SetSchedule(t.Context(), broker.RuntimeSchedule{Name: "a", Cron: "* * * * *", Queue: "q"}, nil)
		x.ok(err)
		x.clock.Store(minute)
		x.after(61 * time.Second)
		x.after(0)
		if planned := x.runs("q", 1)[0].Properties["parley.planned"]; planned != fmt.Sprint(minute+60_000) {
			t.Errorf("the run was planned for %s, and the schedule set at %d", planned, minute+late)
		}
	}
}

// idleWaiters starts n jobs, each with a waiter and a follower of its output. The channel gets the changes that the waiters see.
func (x *rig) idleWaiters(n int) <-chan broker.Job {
	x.configure("q", func(q *broker.QueueSettings) { q.Jobs, q.OnDeadLetter = broker.DefaultJobs(), "park" })
	x.send("q", n, broker.Outgoing{})
	ctx, cancel := context.WithCancel(x.t.Context())
	var waiters sync.WaitGroup
	x.t.Cleanup(func() { cancel(); waiters.Wait() })
	seen := make(chan broker.Job, 10*n)
	for _, id := range numbered(n) {
		waiters.Go(func() { _ = x.b.WatchJob(ctx, "q", id, "", func(j broker.Job) bool { seen <- j; return true }) })
		waiters.Go(func() { _, _ = x.b.JobOutput(ctx, model.JobOutputRead{Queue: "q", ID: id, Wait: time.Hour}) })
		<-seen
	}
	return seen
}

func TestIdleWaitersShareOnePoll(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	seen := x.idleWaiters(50)
	for tries := 1; ; tries++ { // each reads its job once more after the first poll
		before := x.scriptCalls()
		<-time.After(1100 * time.Millisecond)
		if calls := x.scriptCalls() - before; calls <= 3 {
			break
		} else if tries == 8 {
			t.Fatalf("100 idle waiters ran %d scripts in a second", calls)
		}
	}
	x.ok(x.server().HDel(t.Context(), x.b.conn.Keys().Prefix("q")+"meta", "jobwatch").Err()) // so nothing is published
	x.receive("q", model.ReceiveOptions{})
	if job := <-seen; job.ID != "0" || job.Status != broker.JobRunning {
		t.Errorf("a waiter saw %+v", job)
	}
	redistest.Eventually(t, "the poll to ask for notifications", func() bool {
		return x.server().HExists(t.Context(), x.b.conn.Keys().Prefix("q")+"meta", "jobwatch").Val()
	})
}

// BenchmarkIdleWaiters measures what waiters and output followers of jobs that do not change cost Redis.
func BenchmarkIdleWaiters(b *testing.B) {
	for _, n := range []int{100, 1000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			const watched = 5 * time.Second
			x := newRig(b, nil)
			x.idleWaiters(n / 2)
			<-time.After(3 * time.Second)
			x.ok(x.server().ConfigResetStat(b.Context()).Err())
			<-time.After(watched)
			stats, microseconds := x.server().Info(b.Context(), "commandstats").Val(), 0.0
			for _, spent := range regexp.MustCompile(`cmdstat_(?:evalsha|fcall):calls=\d+,usec=(\d+)`).FindAllStringSubmatch(stats, -1) {
				part, _ := strconv.ParseFloat(spent[1], 64)
				microseconds += part
			}
			b.ReportMetric(float64(x.scriptCalls())/watched.Seconds(), "scripts/s")
			b.ReportMetric(microseconds/1000/watched.Seconds(), "redis-ms/s")
			b.ReportMetric(0, "ns/op")
		})
	}
}

func TestABurstOfDueWorkComesInShorterCalls(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const burst = 1000
	// Each call on q is slow, as one that wakes workflows is, and records its limit.
	b, err := Open(t.Context(), Options{URL: redistest.Borrow(t).URL(), Namespace: "n", PatchScript: func(name, source string) string {
		if name != "due" {
			return source
		}
		return `if KEYS[1] == '{n/q}:meta' then
			redis.call('RPUSH', 'limits', ARGV[3])
			for _ = 1, 3000000 do end
		end
		` + source
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	x := &rig{&fixture{b: b}, t}
	applyDefinitions(t, b, broker.Definitions{Queues: []broker.QueueSettings{rigQueue("q")}})
	x.send("q", burst, broker.Outgoing{Delay: time.Millisecond})
	redistest.Eventually(t, "the burst to end", func() bool {
		_, err := b.Maintain(t.Context())
		return err == nil && x.server().HGet(t.Context(), "{n/q}:meta", "ready").Val() == fmt.Sprint(burst)
	})
	if limits := x.server().LRange(t.Context(), "limits", 0, -1).Val(); !slices.ContainsFunc(limits, func(limit string) bool { return limit != limits[0] }) {
		t.Errorf("slow calls kept their limits: %v", limits)
	}
}
