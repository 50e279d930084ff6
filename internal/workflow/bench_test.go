package workflow_test

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"parley"
	"parley/broker"
	"parley/internal/cputime"
	"parley/internal/testkit/redistest"
)

func benchRig(b *testing.B) (*rig, *redis.Client) {
	server := redistest.Start(b)
	x := rigOn(b, parley.Options{URL: server.URL()})
	pluginHost(x, 'A')
	return x, server.Client(b)
}

func redisInfo(x *rig, c *redis.Client, fields string) (sum float64) {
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
