package hosttest

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"

	"parley"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/sdk/flow"
)

// onlyJob returns the one job of a queue that has the status, once there is one.
func (x *rig) onlyJob(queue string, status broker.JobStatus) broker.Job {
	x.Helper()
	var page model.JobPage
	x.eventually(fmt.Sprintf("a %s job on %s", status, queue), func() bool {
		var err error
		page, err = x.ListJobs(x.ctx, queue, status, "", 2)
		x.check(err)
		return len(page.Jobs) == 1
	})
	return page.Jobs[0]
}

// resubmitAll resubmits the dead letters of a queue, and waits until it is empty.
func (x *rig) resubmitAll(queue string) {
	x.Helper()
	letters, err := x.Peek(x.ctx, queue+"/$deadletterqueue", 0, 250)
	x.check(err)
	for _, letter := range letters {
		_, err := x.Resubmit(x.ctx, queue, letter.SequenceNumber)
		x.check(err)
	}
	x.eventually("an empty queue "+queue, func() bool {
		info, err := x.Queue(x.ctx, queue)
		return err == nil && info.Counts == broker.Counts{}
	})
}

// order charges, and has a child ship. With goOn it catches the child's error.
func order(x *rig, goOn bool) parley.Handler {
	return parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
		x.undo(w, "refund")
		x.step(w, "charge")
		_, err := flow.Child[any](w, "ship", "kids", nil).Wait()
		if err != nil && goOn {
			x.step(w, "apologize")
			return err.Error(), nil
		}
		return "", err
	})
}

// shipping reserves, and then fails as fault says.
func shipping(x *rig, fault func() error) parley.Handler {
	return parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
		x.undo(w, "release")
		x.step(w, "reserve")
		return flow.Step(w, "ship", func(*flow.Context) (any, error) {
			err := fault()
			if err == nil {
				x.note("ship")
			}
			return nil, err
		})
	})
}

func TestADeadLetteredChildIsUndoneBeforeItsParentGoesOn(t *testing.T) {
	plain := func(x *rig, fault func() error) parley.Handler {
		return parley.HandlerFunc(func(context.Context, *parley.Message) error {
			err := fault()
			if err == nil {
				x.note("ship")
			}
			return err
		})
	}
	noTruck, noRoad := errors.New("no truck"), parley.DeadLetter("NoRoad", "it is closed")
	for name, c := range map[string]struct {
		child     func(*rig, func() error) parley.Handler
		fault     error
		goOn      bool
		why, want string
	}{
		"a step reaches the limit":  {shipping, noTruck, false, `HandlerError: step "ship": no truck`, "charge reserve release refund"},
		"a step dead-letters":       {shipping, noRoad, false, `NoRoad: step "ship": it is closed`, "charge reserve release refund"},
		"the parent catches":        {shipping, noTruck, true, `HandlerError: step "ship": no truck`, "charge reserve release apologize"},
		"a plain job":               {plain, noTruck, false, "HandlerError: no truck", "charge refund"},
		"a plain job that's caught": {plain, noRoad, true, "NoRoad: it is closed", "charge apologize"},
	} {
		t.Run(name, func(t *testing.T) {
			x := newRig(t)
			var fixed atomic.Bool
			x.host(order(x, c.goOn), c.child(x, func() error {
				if fixed.Load() {
					return nil
				}
				return c.fault
			}))
			x.start("o", "")
			if c.goOn {
				x.await("o", "completed: "+fmt.Sprintf("%q", `child "ship" failed: `+c.why))
			} else {
				x.await("o", `failed: child "ship" failed: `+c.why)
			}
			fixed.Store(true)
			child := x.onlyJob("kids", broker.JobFailed)
			x.equal("the child's error", child.Error, c.why)
			if _, err := x.RetryJob(x.ctx, "kids", child.ID, ""); !errors.Is(err, broker.ErrJobStatus) {
				t.Errorf("a retry of the child: %v", err)
			}
			x.resubmitAll("kids")
			x.equal("steps", x.noted(), c.want)
		})
	}
}

func TestADeadLetteredChildCancelsItsOwnChildrenFirst(t *testing.T) {
	onBothTopologies(t, func(x *rig) {
		x.host(order(x, false), parley.Workflow(func(w *flow.Workflow, role string) (any, error) {
			if role == "driver" {
				x.undo(w, "dismiss")
				return awaitSignal(w, "never"), nil
			}
			x.undo(w, "release")
			flow.Child[any](w, "drive", "kids", "driver")
			awaitSignal(w, "go")
			return flow.Step(w, "ship", func(*flow.Context) (any, error) { return nil, errors.New("no truck") })
		}))
		x.start("o", "")
		x.eventually("a child and a grandchild", func() bool { return x.jobs("kids", broker.JobWaiting) == 2 })
		page, err := x.ListJobs(x.ctx, "kids", "", "", 2)
		x.check(err)
		_, err = x.SignalJob(x.ctx, "kids", page.Jobs[1].ID, "", broker.JobSignal{Name: "go"})
		x.check(err)
		x.await("o", "no truck")
		x.equal("steps", x.noted(), "charge dismiss release refund")
	})
}

func TestAParentWaitsForTheParkedUndoOfItsChild(t *testing.T) {
	x := newRig(t)
	var fixed atomic.Bool
	x.host(order(x, false), parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
		w.Undo("release", func(*flow.Context) error {
			if !fixed.Load() {
				return parley.DeadLetter("Locked", "")
			}
			x.note("release")
			return nil
		})
		return flow.Step(w, "ship", func(*flow.Context) (any, error) { return nil, errors.New("no truck") })
	}))
	x.start("o", "")
	x.eventually("a parked undo step", func() bool { return x.onlyJob("kids", broker.JobFailed).Reason == "Locked" })
	fixed.Store(true)
	x.resubmitAll("kids")
	x.await("o", `failed: child "ship" failed: HandlerError: step "ship": no truck`)
	x.equal("steps", x.noted(), "charge release refund")
}

// Earlier releases told the parent of a child's dead letter and left it in the DLQ.
func TestAResubmitOnlyUndoesAChildThatAnEarlierReleaseLeft(t *testing.T) {
	t.Parallel()
	server := redistest.Borrow(t)
	x := rigOn(t, parley.Options{URL: server.URL()})
	var fixed atomic.Bool
	x.host(order(x, false), shipping(x, func() error {
		if fixed.Load() {
			return nil
		}
		return errors.New("no truck")
	}))
	_, err := x.Send(x.ctx, "kids", broker.Outgoing{MessageID: "child"})
	x.check(err)
	x.onlyJob("kids", broker.JobFailed)
	redistest.SetJobFields(t, server.Client(t), "{default/kids}:job:1", "parent", "start,in,gone")
	fixed.Store(true)
	x.resubmitAll("kids")
	x.equal("steps", x.noted(), "reserve release")
	x.equal("its error", x.onlyJob("kids", broker.JobFailed).Error, `HandlerError: step "ship": no truck`)
}
