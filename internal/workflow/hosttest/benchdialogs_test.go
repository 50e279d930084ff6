package hosttest

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"parley"
	"parley/broker"
	"parley/internal/testkit/cputime"
	"parley/internal/testkit/redistest"
	"parley/sdk/flow"
)

const redisCPU = "used_cpu_user|used_cpu_sys"

func (x *rig) startMany(queue string, count int, body string) {
	batch := make([]broker.Outgoing, count)
	for i := range batch {
		batch[i] = broker.Outgoing{Body: []byte(body)}
	}
	_, err := x.Send(x.ctx, queue, batch...)
	x.check(err)
}

// BenchmarkDialogs measures Redis's CPU time for a workflow with one request, with one send, and with ten steps and no dialog.
func BenchmarkDialogs(b *testing.B) {
	const jobs = 1000
	for _, kind := range []string{"request", "send", "steps"} {
		b.Run(kind, func(b *testing.B) {
			server := redistest.Start(b)
			x, client := rigOn(b, parley.Options{URL: server.URL()}), server.Client(b)
			var ended atomic.Int64
			x.config = warehouseConfig
			x.host(parley.Workflow(func(w *flow.Workflow, _ string) (_ string, err error) {
				switch kind {
				case "request":
					_, err = stock(w).Request("", "lamp", flow.Forever)
				case "send":
					err = stock(w).Send("", "silence")
				default:
					for i := range 10 {
						_, err = flow.Step(w, fmt.Sprint(i), func(*flow.Context) (int, error) { return i, nil })
					}
					ended.Add(1)
				}
				return "", err
			}), parley.HandlerFunc(func(ctx context.Context, m *parley.Message) error {
				if m.Kind == broker.KindEndDialog {
					ended.Add(1)
					return nil
				}
				return x.warehouse().Handle(ctx, m)
			}))
			run := func() {
				ended.Store(0)
				x.startMany("in", jobs, `""`)
				x.eventually("all to end", func() bool { return ended.Load() >= jobs })
			}
			run() // loads the scripts
			before := redisInfo(x, client, redisCPU)
			for b.Loop() {
				run()
			}
			b.ReportMetric((redisInfo(x, client, redisCPU)-before)*1e6/float64(b.N*jobs), "redis-µs/job")
		})
	}
}

// BenchmarkFlushingJobs measures the CPU time of host and Redis while 500 workflows wait for a paused service, and while none does.
func BenchmarkFlushingJobs(b *testing.B) {
	const jobs, watched = 500, 30 * time.Second
	server := redistest.Start(b)
	x, client := rigOn(b, parley.Options{URL: server.URL()}), server.Client(b)
	x.config = warehouseConfig
	x.host(parley.Workflow(func(w *flow.Workflow, _ string) (string, error) { return "", stock(w).Send("", "silence") }))
	x.check(x.SetStatus(x.ctx, "kids", broker.QueueDisabled))
	used := func() float64 { return cputime.Used(b).Seconds() + redisInfo(x, client, redisCPU) }
	idle := func() float64 {
		before := used()
		<-time.After(watched)
		return (used() - before) / watched.Minutes()
	}
	b.ReportMetric(idle(), "cpu-s/min-without")
	x.startMany("in", jobs, `""`)
	x.eventually("all to send", func() bool { info, err := x.Queue(x.ctx, "in"); return err == nil && info.Counts.Transmission == jobs })
	b.ReportMetric(idle(), "cpu-s/min-with")
}
