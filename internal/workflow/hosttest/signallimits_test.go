package hosttest

import (
	"errors"
	"strings"
	"testing"

	"parley"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

// flood sends signals named noise until one is rejected, and returns how many were not.
func (x *rig) flood(id, body string, want error) (accepted int) {
	x.Helper()
	for ; accepted <= model.MaxUnreadSignals; accepted++ {
		if _, err := x.SignalJob(x.ctx, "in", id, "", broker.JobSignal{Name: "noise", Body: []byte(body)}); err != nil {
			if !errors.Is(err, want) {
				x.Fatalf("signal %d: %v, want %v", accepted, err, want)
			}
			break
		}
	}
	return accepted
}

func jsonText(size int) string { return `"` + strings.Repeat("x", size-2) + `"` }

func TestUnreadSignalsDoNotKeepOutTheAwaitedOne(t *testing.T) {
	tier.Slow(t)
	for name, body := range map[string]string{"many": "", "large": jsonText(200_000)} {
		t.Run(name, func(t *testing.T) {
			x := newRig(t)
			x.host(parley.Workflow(func(w *flow.Workflow, _ any) (int, error) {
				return len(awaitSignal(w, `approve "it"`)), nil
			}))
			x.start("o", "")
			x.await("o", "waiting")
			x.flood("o", body, broker.ErrJobDataSize)
			x.await("o", "waiting")
			x.signal("o", `approve "it"`, jsonText(200_000))
			x.await("o", "completed: 199998")
		})
	}
}

func TestUnreadSignalsCountTowardsMaxSize(t *testing.T) {
	x, do := damageable(t, false)
	x.config = strings.Replace(queues, "max_delivery_count: 3", "max_delivery_count: 3, max_size: 10KiB, max_message_size: 2KiB", 1)
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
		awaitSignal(w, "read")
		for range 10 {
			_, _ = flow.Signal[string](w, "noise", flow.Forever)
		}
		return awaitSignal(w, "end"), nil
	}))
	used := func() int64 {
		info, err := x.Queue(x.ctx, "in")
		x.check(err)
		return info.QuotaBytes
	}
	fill := func() {
		x.Helper()
		x.equal("signals that fit", x.flood("o", jsonText(1000), broker.ErrQuota), 10)
		x.equal("bytes", used(), 10*len("noise"+jsonText(1000)))
		x.await("o", "waiting")
	}
	x.start("o", "")
	x.await("o", "waiting")
	fill()
	if _, err := x.Send(x.ctx, "in", broker.Outgoing{Body: []byte(jsonText(1000))}); !errors.Is(err, broker.ErrQuota) {
		t.Errorf("a start on the full queue: %v", err)
	}
	x.signal("o", "read", jsonText(1000))
	x.await("o", `waiting: signal "end"`)
	x.equal("bytes once they are read", used(), 0)
	fill()
	x.cancel("o")
	x.await("o", "cancelled")
	x.equal("bytes after the end", used(), 0)

	do("HSET", "{default/in}:jobs:signals", "1", 10240, "total", 10240) // as when a host of an earlier release ends the job
	x.start("next", jsonText(1000))
}

// The description of a workflow names only its first three waits, so it cannot say which signals are awaited.
func TestAFullQueueAcceptsEverySignalOfARace(t *testing.T) {
	names := []string{"a", "b", "c", "d", "e, f"}
	x, do := damageable(t, false)
	x.config = strings.Replace(queues, "max_delivery_count: 3", "max_delivery_count: 3, max_size: 10KiB, max_message_size: 2KiB", 1)
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (winner string, err error) {
		var cases []flow.Case
		for _, name := range names {
			cases = append(cases, flow.OnSignal(name, func(any) error { winner = name; return nil }))
		}
		err = w.Select(cases...)
		return winner, err
	}))
	for _, id := range append([]string{"filler", "older"}, names...) {
		x.start(id, "")
		x.await(id, "waiting")
	}
	x.flood("filler", jsonText(1000), broker.ErrQuota)
	wantFull := func(id, name string) {
		t.Helper()
		if _, err := x.SignalJob(x.ctx, "in", id, "", broker.JobSignal{Name: name, Body: []byte(jsonText(1000))}); !errors.Is(err, broker.ErrQuota) {
			t.Errorf("signal %q to job %q, which does not await it: %v", name, id, err)
		}
	}
	for _, name := range names {
		wantFull(name, "e")
		x.signal(name, name, jsonText(1000))
		x.await(name, `completed: "`+name+`"`)
	}

	// An older host commits a step. It writes only these two fields, and leaves the others stale.
	do(setJob, "{default/in}:job:"+x.number("older"), "flow", ",,0,0,0,100,1,position.", "waits", `signal%20"z"`)
	wantFull("older", "a")
	x.signal("older", "z", jsonText(1000))
}

// number returns the number of a job, which begins its uid.
func (x *rig) number(id string) string {
	job, err := x.Job(x.ctx, "in", id, "")
	x.check(err)
	number, _, _ := strings.Cut(job.UID, "-")
	return number
}
