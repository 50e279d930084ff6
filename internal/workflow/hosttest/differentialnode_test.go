//go:build sdks

package hosttest

import (
	"cmp"
	"context"
	"encoding/json"
	"math"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow"
	"parley/internal/workflow/journal"
)

// TestDifferentialOnTheNodeWorker runs programs whose steps overlap and race, with a warm function and with a replay in every delivery.
func TestDifferentialOnTheNodeWorker(t *testing.T) {
	t.Parallel()
	x := &rig{TB: t, ctx: t.Context()}
	dir, cases := generateCases(t, "parallel", *programs)
	module := filepath.Join(dir, "run.mjs")
	x.check(exec.CommandContext(x.ctx, "../../../sdk/typescript/node_modules/.bin/esbuild", "../../../clients/node/src/workflow/run.ts",
		"--bundle", "--format=esm", "--outfile="+module).Run())
	node := exec.CommandContext(x.ctx, "node", "worker.mjs", module)
	node.Dir, node.Stderr = dir, t.Output()
	in, err := node.StdinPipe()
	x.check(err)
	out, err := node.StdoutPipe()
	x.check(err)
	x.check(node.Start())
	t.Cleanup(func() { _ = node.Wait() })
	tasks, replies := json.NewEncoder(in), json.NewDecoder(out)
	for _, c := range cases {
		for _, cold := range []bool{false, true} {
			w := &simulatedWorker{x: x, tasks: tasks, replies: replies, ends: map[int]int64{}}
			w.now, w.started = time.UnixMilli(1_800_000_000_000), map[string]bool{}
			if got := w.run(&c, cold); !slices.Equal(got, c.Want) {
				t.Fatalf("seed %d, cold %v:\n%s\ngot:\n%s\nwant:\n%s", c.Seed, cold, c.Source, strings.Join(got, "\n"), strings.Join(c.Want, "\n"))
			}
		}
	}
}

// simulatedWorker has Node run the function, and ends its steps on the virtual clock.
type simulatedWorker struct {
	simulatedJob
	x       *rig
	tasks   *json.Encoder
	replies *json.Decoder
	stamp   string
	ends    map[int]int64 // by step
}

func (w *simulatedWorker) lease() workflow.Lease {
	if w.last != nil {
		w.unit.Messages[0].Journal = new(w.head())
	}
	return workflow.Lease{
		Queue: "in", Settings: &broker.QueueSettings{}, Unit: w.unit, Now: w.now,
		Check: func(context.Context, *model.Effect) error { return nil }, Authorize: func(string) error { return nil },
	}
}

func (w *simulatedWorker) run(c *generatedCase, cold bool) (result []string) {
	w.start(c)
	for engine := (&workflow.Engine{Store: w}); ; {
		round, err := engine.Task(w.x.ctx, w.lease(), 100)
		for err == nil && w.commit(round.Checkpoint) == nil && round.Settlement == nil {
			reply := w.answer(&round.Task)
			round, err = engine.Complete(w.x.ctx, w.lease(), reply)
		}
		w.x.check(err)
		if s := round.Settlement; s.Verdict != model.VerdictCommit && !s.HasOwnLimit {
			return []string{s.FailText + s.Description}
		}
		w.x.check(w.commit(round.Settlement.Effects))
		if w.last.Outcome != "" {
			w.x.check(json.Unmarshal(w.last.Result, &result))
			return result
		}
		if !w.awaitDelivery() {
			return nil
		}
		if cold {
			engine, w.stamp = &workflow.Engine{Store: w}, ""
		}
	}
}

func (w *simulatedWorker) answer(task *workflow.Task) *workflow.TaskReply {
	if task.Since != "" && task.Since != w.stamp {
		return &workflow.TaskReply{Stamp: w.stamp}
	}
	var said struct {
		workflow.TaskReply
		Results []workflow.TaskResult
	}
	w.x.check(w.tasks.Encode(task))
	w.x.check(w.replies.Decode(&said))
	w.stamp, said.Parallel = said.Stamp, 100
	next := int64(math.MaxInt64)
	for i := range said.Results {
		r := &said.Results[i]
		r.Time = cmp.Or(w.ends[r.Call], task.Time+r.Duration)
		if w.ends[r.Call] = r.Time; r.Time < next {
			said.Result, next = r, r.Time
		}
	}
	// Polling for mail through hours of a step would take long, so the clock jumps to the next thing that the test knows of.
	wake := int64(math.MaxInt64)
	if task.ReplyAfter != nil {
		wake = task.Time + *task.ReplyAfter
	}
	if wake > task.Time {
		wake = w.nextEvent()
	}
	if wake < next || len(said.Calls) > 0 {
		said.Result, next = nil, wake
	}
	w.now = time.UnixMilli(max(next, task.Time))
	return &said.TaskReply
}

// nextEvent returns the time of the next mail or deadline.
func (w *simulatedWorker) nextEvent() int64 {
	next := int64(math.MaxInt64)
	if len(w.mail) > 0 {
		next = w.mail[0].At.UnixMilli()
	}
	history, err := journal.Read(w.x.ctx, w, "in", "job", "1")
	w.x.check(err)
	for _, step := range history.Timeline(&broker.Job{}) {
		if due := time.Time(step.DueTime); step.Status == "waiting" && due.After(w.now) {
			next = min(next, due.UnixMilli())
		}
	}
	return next
}
