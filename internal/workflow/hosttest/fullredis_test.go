package hosttest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/redistest"
	"parley/internal/workflow"
	"parley/sdk/flow"
)

// smallRig has a Redis whose limit the test sets.
type smallRig struct {
	*rig
	rdb redistest.Client
}

func newSmallRig(t *testing.T) smallRig {
	t.Parallel()
	server := redistest.Start(t)
	x := smallRig{rigOn(t, parley.Options{URL: server.URL()}), server.Client(t)}
	x.host()() // it applies the config
	t.Cleanup(func() { x.rdb.ConfigSet(x.ctx, "maxmemory", "0") })
	return x
}

func (x smallRig) setLimit(bytes int64) {
	x.check(x.rdb.ConfigSet(x.ctx, "maxmemory", fmt.Sprint(bytes)).Err())
}

func (x smallRig) counts() broker.Counts {
	q, err := x.Queue(x.ctx, "in")
	x.check(err)
	return q.Counts
}

func build(w *flow.Workflow, size int) {
	_, _ = flow.Step(w, "build", func(*flow.Context) (string, error) { return strings.Repeat("x", size), nil })
}

func TestAFullRedisBeginsNoNewWorkflow(t *testing.T) {
	const workflows, journalBytes = 150, 200_000
	x := newSmallRig(t)
	x.options = append(x.options, parley.Concurrency(1)) // what it has prefetched begins
	for i := range workflows {
		x.start(fmt.Sprint(i), "false")
	}
	x.setLimit(1)
	x.host(parley.Workflow(func(w *flow.Workflow, isChild bool) (any, error) {
		if isChild {
			x.note("child")
			return nil, nil
		}
		build(w, journalBytes)
		if _, err := flow.Child[any](w, "child", "in", true).Wait(); err != nil {
			return nil, err
		}
		x.step(w, "after its child")
		w.Sleep("a day", 24*time.Hour)
		return nil, nil
	}))
	hasGoneOn := func() int64 { return int64(strings.Count(x.noted(), "after its child")) }
	x.eventually("all that began have got past their children", func() bool {
		counts := x.counts()
		return counts.Ready+counts.Locked == 0 && hasGoneOn() > 0 && hasGoneOn()+counts.Retrying == workflows
	})
	if begun := hasGoneOn(); begun > workflows*2/3 {
		t.Errorf("%d of %d workflows have begun on a full Redis", begun, workflows)
	}
	var events []broker.Event
	x.check(x.Events(x.ctx, broker.EventQuery{}, func(e broker.Event) bool {
		events = append(events, e)
		return true
	}))
	if !slices.ContainsFunc(events, func(e broker.Event) bool { return e.Type == "held_back" && e.Fields["reason"] == "redis_full" }) {
		t.Errorf("the events are %+v", events)
	}
	x.setLimit(0)
	x.eventually("the others have run", func() bool { return hasGoneOn() == workflows })
	x.equal("dead letters", x.counts().DeadLetter, 0)
}

func TestWorkflowsThatEndDrainAFullRedis(t *testing.T) {
	x := newSmallRig(t)
	for i := range 100 {
		x.start(fmt.Sprint(i), "null")
	}
	x.setLimit(1)
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
		build(w, 30_000)
		x.step(w, "end")
		return nil, nil
	}))
	x.eventually("all have ended", func() bool { return x.counts().Total == 0 })
	x.equal("ended", strings.Count(x.noted(), "end"), 100)
}

func TestAFullRedisGivesAWorkerNoNewWorkflow(t *testing.T) {
	const workflows = 20
	x := newSmallRig(t)
	for i := range workflows {
		x.start(fmt.Sprint(i), "null")
	}
	x.setLimit(1)
	worker, begun := inclient.Of(x.client).WorkflowTasks(), 0
	reply := func(token string, reply workflow.TaskReply) workflow.Task {
		task, err := worker.Reply(x.ctx, "in", token, &reply, func(string) error { return nil })
		x.check(err)
		return task
	}
	for x.counts().Ready > 0 {
		tasks, _, err := worker.Receive(x.ctx, "in", "", 1, 1, 0)
		x.check(err)
		for _, first := range tasks {
			task := reply(first.LockToken, workflow.TaskReply{Stamp: first.Stamp, Calls: []workflow.TaskCall{{Kind: "step", Name: "build"}}})
			result := &workflow.TaskResult{Call: task.Steps[0].Call, Attempt: 1, Time: task.Time, Fed: true, Data: strconv.Quote(strings.Repeat("x", 200_000))}
			task = reply(first.LockToken, workflow.TaskReply{Stamp: task.Stamp, Result: result, Calls: []workflow.TaskCall{{Kind: "step", Name: "next"}}})
			result = &workflow.TaskResult{Call: task.Steps[0].Call, Attempt: 1, Time: task.Time, Fed: true}
			reply(first.LockToken, workflow.TaskReply{Stamp: task.Stamp, Result: result, Calls: []workflow.TaskCall{{Kind: "signal", Name: "go", Number: -1}}})
			begun++
		}
	}
	if begun == 0 || begun > workflows/2 {
		t.Errorf("%d of %d workflows have begun on a full Redis", begun, workflows)
	}
}
