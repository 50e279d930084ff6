package hosttest

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"parley"
	"parley/broker"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

// untilRepeat is longer than a parent waits before it first repeats a start.
const untilRepeat = 10*time.Second + 200*time.Millisecond

func (x *rig) stepFor(w *flow.Workflow, name string, d time.Duration) {
	_, _ = flow.Step(w, name, func(*flow.Context) (any, error) {
		for began := time.Now(); time.Since(began) < d && x.pause(); {
		}
		return nil, nil
	})
}

// countedChild ends when open is closed.
func countedChild(runs *atomic.Int64, open chan struct{}) parley.Handler {
	return parley.HandlerFunc(func(_ context.Context, m *parley.Message) error {
		if m.MessageID == "filler" {
			return nil
		}
		runs.Add(1)
		<-open
		return m.SetResult([]byte("done"))
	})
}

// evict has the next finished job push out the record of a child.
func (x *rig) evict(child string) {
	x.Helper()
	x.onlyJob("kids", broker.JobCompleted)
	_, err := x.Send(x.ctx, "kids", broker.Outgoing{MessageID: "filler"})
	x.check(err)
	x.eventually("the eviction", func() bool {
		_, err := x.Job(x.ctx, "kids", child, "")
		return errors.Is(err, broker.ErrUnknownJob)
	})
}

func (x *rig) recreate(queue string) {
	x.Helper()
	x.check(x.DeleteQueue(x.ctx, queue))
	x.host()
}

// settled waits until nothing is on its way between the parent's queue and the child's.
func (x *rig) settled() {
	x.Helper()
	x.eventually("empty queues", func() bool {
		for _, queue := range []string{"in", "kids"} {
			if info, err := x.Queue(x.ctx, queue); err != nil || info.Counts != (broker.Counts{}) {
				return false
			}
		}
		return true
	})
}

var keepsOneChild = strings.Replace(queues, "jobs: {}, max_delivery_count: 1", "jobs: {max_finished: 1}, max_delivery_count: 1", 1)

func TestAChildThatEndsDuringASlowStepRunsOnce(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for name, forget := range map[string]func(x *rig, child string){
		"evicted": (*rig).evict,
		"its queue is recreated": func(x *rig, _ string) {
			x.onlyJob("kids", broker.JobCompleted)
			x.eventually("the outcome", func() bool {
				part, err := x.ReadJournal(x.ctx, "in", x.await("o", "running").UID, 0, true)
				return err == nil && len(part.Mail) > 0
			})
			x.recreate("kids")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onBothTopologies(t, func(x *rig) {
				x.config = keepsOneChild
				var runs atomic.Int64
				inSlowStep, forgotten := make(chan struct{}), make(chan struct{})
				x.host(parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
					child := flow.Child[string](w, "part", "kids", nil)
					x.stepFor(w, "short", 5*time.Millisecond) // a commit in the child's own millisecond puts the repeat off
					x.stepFor(w, "long", untilRepeat)
					_, _ = flow.Step(w, "slow", func(*flow.Context) (any, error) { close(inSlowStep); <-forgotten; return nil, nil })
					x.step(w, "after")
					return child.Wait()
				}), countedChild(&runs, inSlowStep))
				x.start("o", "")
				forget(x, x.onlyJob("kids", broker.JobRunning).ID)
				close(forgotten)
				x.await("o", `completed: "done"`)
				x.settled()
				x.equal("runs", runs.Load(), 1)
			})
		})
	}
}

func TestAnOutcomeThatTheParentMissedOutlivesTheChildsRecord(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	onBothTopologies(t, func(x *rig) {
		x.config = keepsOneChild
		var runs atomic.Int64
		open := make(chan struct{})
		x.host(parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
			return flow.Child[string](w, "part", "kids", nil).Wait()
		}), countedChild(&runs, open))
		x.start("o", "")
		child := x.onlyJob("kids", broker.JobRunning)
		x.check(x.SetStatus(x.ctx, "in", broker.QueueDisabled)) // which drops the answer
		close(open)
		x.evict(child.ID)
		x.check(x.SetStatus(x.ctx, "in", broker.QueueActive))
		x.await("o", `completed: "done"`)
		x.settled()
		x.equal("runs", runs.Load(), 1)
	})
}

func TestAChildIsNotStartedAgainOnARecreatedQueue(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	onBothTopologies(t, func(x *rig) {
		x.host(order(x, false), parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
			x.step(w, "ship")
			w.Sleep("on the road", 5*time.Second)
			return "", nil
		}))
		x.start("o", "")
		x.onlyJob("kids", broker.JobWaiting)
		x.recreate("kids")
		x.await("o", `failed: child "ship" failed: MessageLost: the queue kids was deleted`)
		x.equal("steps", x.noted(), "charge ship refund")
	})
}
