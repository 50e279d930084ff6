package hosttest

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley"
	"parley/broker"
	"parley/internal/testkit/cputime"
	"parley/internal/testkit/redistest"
	"parley/sdk/flow"
)

func benchRig(b *testing.B) (*rig, redistest.Client) {
	server := redistest.Start(b)
	x := rigOn(b, parley.Options{URL: server.URL()})
	pluginHost(x, 'A')
	return x, server.Client(b)
}

func redisInfo(x *rig, c redistest.Client, fields string) (sum float64) {
	for _, found := range regexp.MustCompile(`(?m)^(?:`+fields+`):([\d.]+)`).FindAllStringSubmatch(c.Info(x.ctx).Val(), -1) {
		n, _ := strconv.ParseFloat(found[1], 64)
		sum += n
	}
	return sum
}

// BenchmarkLongJournal compares the CPU time of a step, host and Redis together, in one job of 5,000 steps and in 100 jobs of 50. The limit is 2.
func BenchmarkLongJournal(b *testing.B) {
	x, c := benchRig(b)
	perStep := func(steps int) float64 {
		cpu := func() float64 { return cputime.Used(b).Seconds() + redisInfo(x, c, "used_cpu_sys|used_cpu_user") }
		before := cpu()
		for range 5000 / steps {
			job, err := x.client.StartJob(x.ctx, "in", parley.Outgoing{Body: fmt.Appendf(nil, "steps %d", steps)})
			x.check(err)
			job, err = x.client.WaitJob(x.ctx, job.JobRef)
			if x.check(err); job.Status != broker.JobCompleted {
				b.Fatal(job.Error)
			}
		}
		return (cpu() - before) / 5000 * 1e6
	}
	var short, long float64
	for b.Loop() {
		short, long = short+perStep(50), long+perStep(5000)
	}
	b.ReportMetric(short/float64(b.N), "µs/step-of-50")
	b.ReportMetric(long/short, "ratio")
}

// cpuPerWake signals polling jobs in turn, and returns the host's CPU time for each wake in µs. A first round warms the caches.
func cpuPerWake(x *rig, jobs int) float64 {
	const wakes = 3000
	round := func() {
		for i := range jobs {
			x.signal(strconv.Itoa(i), "go", "true")
		}
		x.eventually("all to wait", func() bool { return x.jobs("in", broker.JobWaiting) == int64(jobs) })
	}
	round()
	rounds := wakes / jobs
	return float64(cputime.Of(x.TB, func() {
		for range rounds {
			round()
		}
	}).Microseconds()) / float64(rounds*jobs)
}

// benchWakes measures a wake at each size, and fails if one costs over twice as much as at the first.
func benchWakes(b *testing.B, sizes []int, prepare func(x *rig, size int) (jobs int)) {
	var least float64
	for _, size := range sizes {
		b.Run(strconv.Itoa(size), func(b *testing.B) {
			x := rigOn(b, parley.Options{URL: redistest.Start(b).URL()})
			cost := cpuPerWake(x, prepare(x, size))
			least = cmp.Or(least, cost)
			b.ReportMetric(cost, "µs/wake")
			if b.ReportMetric(cost/least, "ratio"); cost > 2*least {
				b.Errorf("a wake costs %.0f µs, against %.0f µs among %d", cost, least, sizes[0])
			}
		})
	}
}

// BenchmarkPinnedVersions wakes 100 jobs that are pinned to earlier versions of a Go plugin, never the same twice in a row.
func BenchmarkPinnedVersions(b *testing.B) {
	const jobs = 100
	benchWakes(b, []int{2, 10, 100}, func(x *rig, versions int) int {
		pluginHost(x, 0)
		for version := range versions {
			for i := version; i < jobs; i += versions {
				waiting(x, strconv.Itoa(i), "poll 0")
			}
			deploy(x, byte(version+1))
		}
		return jobs
	})
}

// BenchmarkPollingJobs wakes jobs that share one instance.
func BenchmarkPollingJobs(b *testing.B) {
	benchWakes(b, []int{50, 80, 500}, func(x *rig, jobs int) int {
		startPolling(x, jobs, 0)
		return jobs
	})
}

// BenchmarkSleepingJobs measures 100,000 jobs that sleep after a step. The limits are 2 KB each, and the CPU time of an idle host.
func BenchmarkSleepingJobs(b *testing.B) {
	const jobs, watched = 100_000, 10 * time.Second
	x, c := benchRig(b)
	idle := func() float64 {
		before := cputime.Used(b)
		<-time.After(watched)
		return float64(cputime.Used(b)-before) / float64(watched) * 100
	}
	b.ReportMetric(idle(), "%cpu-without")
	before := redisInfo(x, c, "used_memory")
	for first := 0; first < jobs; first += 1000 {
		batch := make([]broker.Outgoing, 1000)
		for i := range batch {
			batch[i] = broker.Outgoing{MessageID: fmt.Sprint("order-", first+i), Body: []byte("sleep " + strings.Repeat("x", 94))}
		}
		_, err := x.Send(x.ctx, "in", batch...)
		x.check(err)
	}
	x.eventually("all to sleep", func() bool { <-time.After(time.Second); return x.jobs("in", broker.JobWaiting) == jobs })
	b.ReportMetric((redisInfo(x, c, "used_memory")-before)/jobs, "B/job")
	b.ReportMetric(idle(), "%cpu-with")
}

// BenchmarkWakingTogether times jobs on another queue, from start to result, while many workflows wake at the same instant and end.
// The limit is 10 times the idle median, until all have woken and until all have ended.
func BenchmarkWakingTogether(b *testing.B) {
	for _, workflows := range []int{5000, 50_000} {
		b.Run(fmt.Sprint(workflows), func(b *testing.B) {
			server := redistest.Start(b)
			x, c := rigOn(b, parley.Options{URL: server.URL()}), server.Client(b)
			wake := time.Now().Add(5*time.Second + time.Duration(workflows)*time.Millisecond)
			x.host(parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
				w.SleepUntil("morning", wake)
				return nil, nil
			}), parley.HandlerFunc(func(context.Context, *parley.Message) error { return nil }))
			for range workflows / 1000 {
				_, err := x.Send(x.ctx, "in", slices.Repeat([]broker.Outgoing{{Body: []byte("0")}}, 1000)...)
				x.check(err)
			}
			count := func(index string) int { return int(c.ZCard(x.ctx, "{"+x.Namespace()+"/in}:jobs:"+index).Val()) }
			x.eventually("all to sleep", func() bool { return count("waiting") == workflows || time.Now().After(wake) })
			if time.Until(wake) < time.Second {
				b.Fatal("the machine is too busy: the workflows were not asleep in time")
			}
			// Each sample stands for the time that it took, so that one long stall outweighs a few quick jobs.
			sample := func(while func() bool) (took []time.Duration) {
				for while() {
					start := time.Now()
					job, err := x.client.StartJob(x.ctx, "kids", parley.Outgoing{})
					x.check(err)
					_, err = x.client.WaitJob(x.ctx, job.JobRef)
					x.check(err)
					const every = 10 * time.Millisecond
					elapsed := time.Since(start)
					took = append(took, slices.Repeat([]time.Duration{elapsed}, 1+int(elapsed/every))...)
					<-time.After(every - elapsed%every)
				}
				return took
			}
			median := func(all []time.Duration) float64 { return slices.Sorted(slices.Values(all))[len(all)/2].Seconds() }
			<-time.After(time.Until(wake) - 2*time.Second)
			idle := median(sample(func() bool { return time.Now().Before(wake) }))
			before, commands := redisInfo(x, c, "used_cpu_sys|used_cpu_user"), redisInfo(x, c, "total_commands_processed")
			waking := sample(func() bool { return count("waiting") > 0 })
			b.ReportMetric(time.Since(wake).Seconds(), "s-to-wake")
			all := append(sample(func() bool { return count("completed") < workflows }), waking...)
			b.ReportMetric(time.Since(wake).Seconds(), "s-to-end")
			b.ReportMetric((redisInfo(x, c, "used_cpu_sys|used_cpu_user")-before)/float64(workflows)*1e6, "redis-µs/workflow")
			b.ReportMetric((redisInfo(x, c, "total_commands_processed")-commands)/float64(workflows), "commands/workflow")
			b.ReportMetric(idle*1000, "ms-idle")
			b.ReportMetric(median(waking)/idle, "ratio-waking")
			b.ReportMetric(median(all)/idle, "ratio")
			b.ReportMetric(0, "ns/op")
		})
	}
}
