package test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"parley"
	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

const (
	// crashingWorkerVariable makes the test binary a worker. It has the kind of worker, the URL of Redis and the namespace.
	crashingWorkerVariable = "PARLEY_TEST_CRASHING_WORKER"

	crashConfig      = "{host: {lease: 2s}, queues: [{name: in, jobs: {}, lock_duration: 2s}]}"
	crashConcurrency = 20
)

// runCrashingWorker exits at a job whose id starts with "crash". Other jobs take a hundred round trips, so that many are in flight.
func runCrashingWorker(kind, url, namespace string) {
	c := must(parley.Open(ctx, parley.Options{URL: url, Namespace: namespace}))
	handle := func(id string) {
		if strings.HasPrefix(id, "crash") {
			os.Exit(137)
		}
		for range 100 {
			check(c.Ping(ctx))
		}
	}
	if kind == "native" {
		s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: crashConfig})
		s.HandleFunc("in", func(_ context.Context, m *parley.Message) error { handle(m.MessageID); return nil }, parley.Concurrency(crashConcurrency))
		check(s.Run(ctx))
	}
	var loops sync.WaitGroup
	for range crashConcurrency {
		loops.Go(func() {
			for d, err := range c.Messages(ctx, "in") {
				check(err)
				handle(d.MessageID)
				_ = d.Complete(ctx) // a lost lock is one more attempt
			}
		})
	}
	loops.Wait()
}

func TestOnlyAJobThatKillsItsProcessIsDeadLettered(t *testing.T) {
	tier.Matrix(t)
	t.Parallel()
	for _, kind := range []string{"native", "Messages"} {
		for _, crashing := range [][]int{{45}, {45, 47}} {
			t.Run(fmt.Sprint(kind, len(crashing)), func(t *testing.T) {
				t.Parallel()
				options := parley.Options{URL: redistest.Shared(t).URL(), Namespace: redistest.Namespace(t)}
				c := must(parley.Open(ctx, options))
				t.Cleanup(func() { check(c.Close()) })
				startServer(t, parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: crashConfig}))
				var jobs []api.JobRef
				for i := range 200 {
					id := fmt.Sprint("job", i)
					if slices.Contains(crashing, i) {
						id = fmt.Sprint("crash", i)
					}
					jobs = append(jobs, must(c.StartJob(ctx, "in", api.Outgoing{MessageID: id})).JobRef)
				}
				superviseWorker(t, strings.Join([]string{kind, options.URL, options.Namespace}, " "))
				// A suspect can wait through several crashes of another, so those count as progress too.
				crashes := func() (attempts int) {
					for _, i := range crashing {
						attempts += must(c.Job(ctx, jobs[i])).Attempts
					}
					return attempts
				}
				for i, ref := range jobs {
					var job api.Job
					for before := -1; !job.Status.Done(); before = crashes() {
						redistest.Eventually(t, "the end of a job, or the next crash", func() bool {
							job = must(c.Job(ctx, ref))
							return job.Status.Done() || crashes() > before
						})
					}
					if completed := job.Status == broker.JobCompleted; completed == slices.Contains(crashing, i) {
						t.Errorf("job %d is %s", i, job.Status)
					}
				}
				for _, m := range must(inclient.Store(c).Peek(ctx, "in/$DeadLetterQueue", 0, 200)) {
					if m.DeliveryCount != broker.DefaultMaxDelivery || !strings.Contains(m.Dead.Description, "again after it was set apart") {
						t.Errorf("dead letter %s after %d deliveries: %s", m.MessageID, m.DeliveryCount, m.Dead.Description)
					}
				}
			})
		}
	}
}

// superviseWorker restarts the worker whenever it exits, until the test ends.
func superviseWorker(t *testing.T, arguments string) {
	var supervisor sync.WaitGroup
	t.Cleanup(supervisor.Wait)
	supervisor.Go(func() {
		for t.Context().Err() == nil {
			worker := exec.CommandContext(t.Context(), os.Args[0])
			worker.Env, worker.Stderr = append(os.Environ(), crashingWorkerVariable+"="+arguments), os.Stderr
			_ = worker.Run()
		}
	})
}
