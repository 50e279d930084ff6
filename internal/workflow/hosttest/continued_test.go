package hosttest

import (
	"fmt"
	"strings"
	"testing"

	"parley"
	"parley/broker"
	"parley/internal/testkit/redistest"
	"parley/sdk/flow"
)

func TestConsecutiveStepsBypassTheBacklog(t *testing.T) {
	t.Parallel()
	const steps = 40
	server := redistest.Borrow(t)
	x := rigOn(t, parley.Options{URL: server.URL()})
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
		for range steps {
			x.step(w, "s")
		}
		return "done", nil
	}))
	x.start("o", "0")
	x.await("o", `completed: "done"`)
	x.equal("steps", len(strings.Fields(x.noted())), steps)

	stats, err := server.Client(t).InfoMap(x.ctx, "commandstats").Result()
	x.check(err)
	calls := func(command string) (n int) {
		_, _ = fmt.Sscanf(stats["Commandstats"]["cmdstat_"+command], "calls=%d", &n) // 0 if it was never called
		return n
	}
	if calls("xadd") > steps/2 || calls("lpush") > steps/4 {
		t.Errorf("%d steps took %d XADD and %d LPUSH", steps, calls("xadd"), calls("lpush"))
	}
}

func TestAStepThatCommitsOnAPausedQueueLeavesTheNextOneWaiting(t *testing.T) {
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
		_, err := flow.Step(w, "pause", func(*flow.Context) (any, error) {
			x.note("pause")
			return nil, x.SetStatus(x.ctx, "in", broker.QueueReceiveDisabled)
		})
		x.step(w, "next")
		return "done", err
	}))
	x.start("o", "0")
	x.eventually("the next step waits", func() bool {
		job, err := x.Job(x.ctx, "in", "o", "")
		return err == nil && job.Status == broker.JobQueued && strings.Contains(job.WaitsFor, "next")
	})
	x.equal("steps", x.noted(), "pause")
	x.check(x.SetStatus(x.ctx, "in", broker.QueueActive))
	x.await("o", `completed: "done"`)
	x.equal("steps", x.noted(), "pause next")
}
