package console_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/diagnose/jobview"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

// call is one of a random workflow: a wait for a signal, or a step that fails so often in each run. Two failures in a row park the job.
type call struct {
	Name     string
	IsSignal bool
	Failures int
}

// randomWorkflows runs workflows whose input is their calls, and counts what really ran.
type randomWorkflows struct {
	*testing.T
	admin *admin.Admin

	mu   sync.Mutex
	runs map[string]int // of a step's body in the latest run of a job, by the job's id and the step's name
}

func (x *randomWorkflows) ok(err error) {
	x.Helper()
	if err != nil {
		x.Fatal(err)
	}
}

func (x *randomWorkflows) count(id, step string, more int) int {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.runs[id+" "+step] += more
	return x.runs[id+" "+step]
}

func (x *randomWorkflows) function(w *flow.Workflow, calls []call) (any, error) {
	for _, c := range calls {
		if c.IsSignal {
			_, _ = flow.Signal[any](w, c.Name, flow.Forever)
			continue
		}
		_, _ = flow.Step(w, c.Name, func(step *flow.Context) (any, error) {
			if x.count(parley.MessageOf(step).MessageID, c.Name, 1) <= c.Failures {
				return nil, errors.New("not yet")
			}
			return nil, nil
		})
	}
	return nil, nil
}

func TestTraceAndTimelineAgreeWithTheRecordOfRandomWorkflows(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	x := &randomWorkflows{T: t, runs: map[string]int{}}
	c, err := parley.Open(t.Context(), parley.Options{URL: redistest.Borrow(t).URL()})
	x.ok(err)
	t.Cleanup(func() { _ = c.Close() })
	const config = "queues: [{name: q, jobs: {}, max_delivery_count: 2, retry: {initial: 1ms, max: 2ms}}]"
	host := parley.NewServer(c, parley.ServerOptions{Logger: slog.New(slog.DiscardHandler), Config: config})
	host.Handle("q", parley.Workflow(x.function))
	x.ok(host.Start(t.Context()))
	t.Cleanup(func() { _ = host.Shutdown(context.Background()) })
	x.admin = admin.New(c)
	for seed := range uint64(8) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			x.drive(t, fmt.Sprint("job-", seed), rand.New(rand.NewPCG(seed, 1)))
		})
	}
}

// drive signals, retries, cancels and reruns one workflow, and compares wherever it rests.
func (x *randomWorkflows) drive(t *testing.T, id string, dice *rand.Rand) {
	ok := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	calls := make([]call, 2+dice.IntN(3))
	for i := range calls {
		calls[i] = call{fmt.Sprint("c", i), dice.IntN(3) == 0, dice.IntN(4)}
	}
	body, _ := json.Marshal(calls)
	ctx, c := t.Context(), x.admin.Client()
	job, err := c.StartJob(ctx, "q", api.Outgoing{MessageID: id, Body: body})
	ok(nil, err)
	var ended []string // the uid and the status of each earlier run
	for reruns := dice.IntN(3); ; {
		redistest.Eventually(t, "the job to rest", func() bool {
			job, err = x.admin.JobWithSteps(ctx, job.JobRef)
			return err == nil && !job.Cancelling && (job.Status.Done() || job.Status == broker.JobWaiting)
		})
		status := string(job.Status)
		if job.Stored.DeadLettered {
			status = "dead"
		}
		x.compare(t, &job, append(slices.Clone(ended), job.UID+" "+status))
		switch {
		case (job.Status == broker.JobWaiting || job.Stored.DeadLettered) && dice.IntN(8) == 0:
			ok(c.CancelJob(ctx, job.JobRef))
		case job.Status == broker.JobWaiting:
			waitsFor := job.WaitsFor
			ok(c.SignalJob(ctx, job.JobRef, api.Signal{Name: job.Steps[len(job.Steps)-1].Name}))
			redistest.Eventually(t, "the signal", func() bool { now, _ := c.Job(ctx, job.JobRef); return now.WaitsFor != waitsFor })
		case job.Stored.DeadLettered:
			ok(c.RetryJob(ctx, job.JobRef))
		case reruns == 0:
			return
		default:
			for _, step := range calls {
				x.count(id, step.Name, -x.count(id, step.Name, 0))
			}
			reruns, ended = reruns-1, append(ended, job.UID+" "+status)
			job, err = c.RerunJob(ctx, job.JobRef, api.RerunOptions{})
			ok(nil, err)
		}
	}
}

// compare waits, since a host stores its attempts in the background.
func (x *randomWorkflows) compare(t *testing.T, job *api.Job, wantRows []string) {
	t.Helper()
	want := slices.Clone(wantRows)
	for _, step := range job.Steps {
		if runs := x.count(job.ID, step.Name, 0); runs > 1 {
			failures := runs
			if step.Status == "completed" {
				failures--
			}
			want = append(want, fmt.Sprint(step.Name, " ran ", runs, " times, and failed ", failures))
		}
	}
	var got []string
	defer func() {
		if !slices.Equal(got, want) {
			t.Logf("got  %q\nwant %q", got, want)
		}
	}()
	redistest.Eventually(t, "the trace and the timeline to agree with the record", func() bool {
		got = nil
		rows, _ := x.admin.Trace(t.Context(), api.TraceRequest{ID: job.ID}, nil)
		for _, row := range rows {
			if row.Step == "message" {
				got = append(got, row.JobUID+" "+row.Outcome+row.Status)
			}
		}
		attempts, _ := x.admin.JobAttempts(t.Context(), job.JobRef)
		runs := jobview.Runs(job.Steps, attempts)
		for i, step := range job.Steps {
			if r := runs[i]; r.Attempts > 1 && r.Ran > 0 {
				got = append(got, fmt.Sprint(step.Name, " ran ", r.Attempts, " times, and failed ", r.Failures))
			}
		}
		return slices.Equal(got, want)
	})
}
