package hosttest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"parley"
	"parley/broker"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

func onBothTopologies(t *testing.T, test func(*rig)) {
	t.Run("one server", func(t *testing.T) { test(newRig(t)) })
	t.Run("cluster", func(t *testing.T) {
		t.Parallel()
		test(clusterRig(t))
	})
}

func clusterRig(t *testing.T) *rig {
	return rigOn(t, parley.Options{URL: "redis-cluster://" + redistest.StartCluster(t).Addrs()[0]})
}

func join(x *rig, children int) {
	x.config = strings.Replace(queues, "max_delivery_count: 1", "max_delivery_count: 1, max_size: 1024, max_message_size: 1024", 1)
	var runs atomic.Int64
	open := make(chan struct{})
	x.host(parley.Workflow(func(w *flow.Workflow, n int) (string, error) {
		inputs := make([]int, n)
		for i := range inputs {
			inputs[i] = i
		}
		doubles, err := flow.Children[int](w, "double", "kids", inputs).Wait()
		sum := 0
		for _, double := range doubles {
			sum += double
		}
		return fmt.Sprint(sum, strings.Count(err.Error(), `child "double" failed: HandlerError: out of paper`)), nil
	}), parley.HandlerFunc(func(_ context.Context, m *parley.Message) error {
		<-open
		var n int
		if runs.Add(1); m.JSON(&n) != nil || n%100 == 0 {
			return errors.New("out of paper")
		}
		return m.SetResult(fmt.Append(nil, 2*n))
	}))
	x.start("o", fmt.Sprint(children))
	x.await("o", "children (the queue kids is full")
	x.config = queues
	x.host()
	close(open)
	dead := children / 100
	x.await("o", fmt.Sprintf(`completed: "%d %d"`, children*(children-1)-100*dead*(dead-1), dead))
	x.eventually("an empty parent's queue", func() bool {
		info, err := x.Queue(x.ctx, "in")
		return err == nil && info.Counts == broker.Counts{}
	})
	x.equal("runs of children", runs.Load(), children)
}

func TestAJoinFinishesWhenChildrenDieAndTheirQueueIsFull(t *testing.T) {
	join(newRig(t), 1100)
}

func TestAJoinOf5000(t *testing.T) {
	tier.Slow(t)
	onBothTopologies(t, func(x *rig) { join(x, 5000) })
}

func familyHandlers(x *rig) []parley.Handler {
	return []parley.Handler{parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
		x.undo(w, "parent")
		flow.Children[any](w, "part", "kids", []int{1, 2})
		if awaitSignal(w, "end") == "throw" {
			return nil, errors.New("thrown")
		}
		_, err := flow.Step(w, "last", func(*flow.Context) (any, error) { return nil, parley.DeadLetter("Bug", "") })
		return nil, err
	}), parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
		x.undo(w, "child")
		return awaitSignal(w, "never"), nil
	})}
}

// family starts a parent with two child workflows, and returns when all three wait.
func family(x *rig) (stop func()) {
	stop = x.host(familyHandlers(x)...)
	x.start("o", "")
	x.await("o", `waiting: signal "end", 2 children`)
	x.eventually("waiting children", func() bool { return x.jobs("kids", broker.JobWaiting) == 2 })
	return stop
}

func TestEveryEndOfAParentCancelsItsChildren(t *testing.T) {
	purge := func(x *rig, path string) {
		_, err := x.Purge(x.ctx, path)
		x.check(err)
	}
	for name, c := range map[string]struct {
		end            func(*rig)
		status, undone string
	}{
		"cancel": {func(x *rig) { x.cancel("o") }, "cancelled", "child child parent"},
		"error":  {func(x *rig) { x.signal("o", "end", `"throw"`) }, "failed: thrown", "child child parent"},
		"force":  {func(x *rig) { _, _ = x.ForceCancelJob(x.ctx, "in", "o", "") }, "cancelled", "child child"},
		"force, while their queue is disabled": {func(x *rig) {
			x.check(x.SetStatus(x.ctx, "kids", broker.QueueDisabled))
			_, _ = x.ForceCancelJob(x.ctx, "in", "o", "")
			x.await("o", "cancelled")
			x.check(x.SetStatus(x.ctx, "kids", broker.QueueActive))
		}, "cancelled", "child child"},
		"purge": {func(x *rig) { purge(x, "in") }, "cancelled", "child child"},
		"purge of its dead letter": {func(x *rig) {
			x.signal("o", "end", "")
			x.await("o", "failed")
			x.equal("children of a parked job", x.jobs("kids", broker.JobWaiting), 2)
			purge(x, "in/$deadletterqueue")
		}, "failed: Bug", "child child"},
	} {
		t.Run(name, func(t *testing.T) {
			x := newRig(t)
			family(x)
			c.end(x)
			x.eventually("cancelled children", func() bool { return x.jobs("kids", broker.JobCancelled) == 2 })
			x.await("o", c.status)
			x.equal("undo steps", x.noted(), c.undone)
		})
	}
}

func TestEveryEndOfAChildReachesItsParent(t *testing.T) {
	tier.Slow(t)
	onBothTopologies(t, func(x *rig) {
		var fixed atomic.Bool
		x.host(parley.Workflow(func(w *flow.Workflow, input string) (string, error) {
			return flow.Child[string](w, "part", "kids", input, flow.AwaitRetry).Wait()
		}), parley.HandlerFunc(func(_ context.Context, m *parley.Message) error {
			if string(m.Body) == `"stuck"` {
				return parley.Postpone(time.Hour)
			}
			if !fixed.Load() {
				return errors.New("a bug")
			}
			return m.SetResult([]byte("text of " + m.Properties["tenant"]))
		}))
		child := func(parent, input string, status broker.JobStatus) (job broker.Job) {
			_, err := x.Send(x.ctx, "in", broker.Outgoing{MessageID: parent, Body: []byte(input), Properties: map[string]string{"tenant": "a|b"}})
			x.check(err)
			x.eventually("the child of "+parent, func() bool {
				page, err := x.ListJobs(x.ctx, "kids", status, "", 1)
				x.check(err)
				if len(page.Jobs) > 0 {
					job = page.Jobs[0]
				}
				return job.ParentID == parent && job.ParentQueue == "in"
			})
			return job
		}
		_, err := x.CancelJob(x.ctx, "kids", child("a, b&c", "stuck", broker.JobRetrying).ID, "")
		x.check(err)
		x.await("a, b&c", `failed: child "part" failed: it was cancelled`)

		child("purged", "", broker.JobFailed)
		_, err = x.Purge(x.ctx, "kids/$deadletterqueue")
		x.check(err)
		x.await("purged", `failed: child "part" failed: HandlerError: a bug`)

		dead := child("retried", "", broker.JobFailed)
		fixed.Store(true)
		_, err = x.RetryJob(x.ctx, "kids", dead.ID, "")
		x.check(err)
		x.await("retried", `completed: "text of a|b"`)
	})
}

func TestAParentRepeatsWhatWasLost(t *testing.T) {
	tier.Slow(t) // it waits for the first repeat
	x := newRig(t)
	var runs atomic.Int64
	open := make(chan struct{})
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
		return flow.Child[string](w, "part", "kids", nil).Wait()
	}), parley.HandlerFunc(func(_ context.Context, m *parley.Message) error {
		runs.Add(1)
		<-open
		return m.SetResult([]byte("done"))
	}))
	x.start("o", "")
	x.eventually("the child", func() bool { return runs.Load() == 1 })
	x.await("o", "waiting")
	x.check(x.SetStatus(x.ctx, "in", broker.QueueDisabled)) // which drops the answer
	close(open)
	x.eventually("its end", func() bool { return x.jobs("kids", broker.JobCompleted) == 1 })
	x.check(x.SetStatus(x.ctx, "in", broker.QueueActive))
	x.await("o", `completed: "done"`)
	x.equal("runs", runs.Load(), 1)
}
