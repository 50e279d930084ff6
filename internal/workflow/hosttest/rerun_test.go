package hosttest

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"parley"
	"parley/api"
	"parley/broker"
	"parley/sdk/flow"
)

func (x *rig) rerun(uid, from string) error {
	_, err := x.client.RerunJob(x.ctx, api.JobRef{Queue: "in", ID: "a", UID: uid}, api.RerunOptions{From: from})
	return err
}

func (x *rig) rejects(err error, want string) {
	x.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		x.Errorf("got %v, want an error with %q", err, want)
	}
}

func TestARerunKeepsEarlierStepsAndRenewsLaterKeys(t *testing.T) {
	for name, newRig := range map[string]func(*testing.T) *rig{"real": newRig, "embedded": newEmbeddedRig} {
		t.Run(name, func(t *testing.T) {
			x := newRig(t)
			var fixed atomic.Bool
			keys := make(chan string, 4)
			x.host(parley.Workflow(func(w *flow.Workflow, input string) (string, error) {
				drawn := w.Random().Int32()
				charged, _ := flow.Step(w, "charge", func(*flow.Context) (int32, error) {
					x.note("charge")
					return drawn, nil
				})
				approval := awaitSignal(w, "approve")
				_, err := flow.Step(w, "ship", func(s *flow.Context) (any, error) {
					if keys <- s.Key(); !fixed.Load() {
						return nil, errors.New("no truck")
					}
					return nil, nil
				}, flow.Attempts(1))
				return fmt.Sprint(len(input), charged == drawn, approval), err
			}))
			x.start("a", `"`+strings.Repeat("x", 2000)+`"`)
			x.await("a", "waiting")
			x.rejects(x.rerun("", ""), "is waiting")
			x.signal("a", "approve", `"yes"`)
			first := x.await("a", "failed: ")
			x.rejects(x.rerun("", "shop"), "it has: charge, approve, ship")

			x.check(x.rerun("", "ship"))
			second := x.await("a", "failed: ")
			x.rejects(x.rerun(first.UID, "ship"), "started again since")
			fixed.Store(true)
			x.check(x.rerun("", "ship"))
			third := x.await("a", "2000 trueyes")
			x.equal("links", []string{second.RerunOf, third.RerunOf, third.RerunFrom}, []string{first.UID, second.UID, "ship"})
			x.equal("steps that ran", x.noted(), "charge")
			x.equal("distinct keys", len(map[string]bool{<-keys: true, <-keys: true, <-keys: true}), 3)

			x.check(x.rerun("", ""))
			x.signal("a", "approve", `"again"`)
			x.await("a", "2000 trueagain")
			x.equal("steps after a whole rerun", x.noted(), "charge charge")
		})
	}
}

func TestARerunNeedsANewSignalEvenIfTheOldOneCameEarly(t *testing.T) {
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, _ string) (string, error) {
		return fmt.Sprint(awaitSignal(w, "draft"), awaitSignal(w, "approve")), nil
	}))
	x.start("a", `""`)
	x.await("a", "waiting")
	x.signal("a", "approve", `"old"`)
	x.signal("a", "draft", `"text-"`)
	x.await("a", "text-old")
	x.check(x.rerun("", "approve"))
	x.await("a", "waiting")
	x.signal("a", "approve", `"new"`)
	x.await("a", "text-new")
}

func TestARerunKeepsNoStepThatWasUndone(t *testing.T) {
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
		x.step(w, "look")
		x.step(w, "look")
		x.undo(w, "refund")
		x.step(w, "charge")
		x.step(w, "ship")
		return nil, errors.New("lost")
	}))
	x.start("a", "")
	x.await("a", "failed: ")
	x.rejects(x.rerun("", "ship"), `undo "refund" has run`)
	x.rejects(x.rerun("", "look"), "from look#1 to look#2")
	for _, from := range []string{"refund", "look#2"} {
		x.note("|")
		x.check(x.rerun("", from))
		x.await("a", "failed: ")
	}
	x.equal("steps", x.noted(), "look look charge ship refund | charge ship refund | look charge ship refund")
}

func TestARerunStartsOnlyTheChildrenWithoutAResult(t *testing.T) {
	x := newRig(t)
	var fixed atomic.Bool
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
		good, bad := flow.Child[string](w, "good", "kids", "good"), flow.Child[string](w, "bad", "kids", "bad")
		x.step(w, "beside")
		first, _ := good.Wait()
		second, err := bad.Wait()
		return first + second, err
	}), parley.Workflow(func(_ *flow.Workflow, name string) (string, error) {
		if name == "bad" && !fixed.Load() {
			return "", errors.New("broken")
		}
		return name, nil
	}))
	x.start("a", "")
	x.await("a", "failed: ")
	fixed.Store(true)
	x.check(x.rerun("", "beside"))
	x.await("a", "goodbad")
	x.equal("completed children", x.jobs("kids", broker.JobCompleted), 2)
}

func TestARerunKeepsLaterCallsThatBeganBesideItsStep(t *testing.T) {
	x := newRig(t)
	var fixed atomic.Bool
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
		bad, good := flow.Child[string](w, "bad", "kids", "bad"), flow.Child[string](w, "good", "kids", "good")
		x.step(w, "beside")
		first, _ := good.Wait()
		second, err := bad.Wait()
		return first + second, err
	}), parley.Workflow(func(_ *flow.Workflow, name string) (string, error) {
		if name == "bad" && !fixed.Load() {
			return "", errors.New("broken")
		}
		return name, nil
	}))
	x.start("a", "")
	x.await("a", "failed: ")
	fixed.Store(true)
	x.check(x.rerun("", "bad"))
	x.await("a", "goodbad")
	x.equal("completed children", x.jobs("kids", broker.JobCompleted), 2)
	x.equal("steps", x.noted(), "beside")
}

func TestARerunRejectsRepeatingAParallelBranch(t *testing.T) {
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
		x.step(w, "prepare")
		ship := flow.Child[string](w, "ship", "kids", nil)
		awaitSignal(w, "approve")
		x.step(w, "charge")
		return ship.Wait()
	}), parley.Workflow(func(*flow.Workflow, any) (string, error) { return "shipped", nil }))
	x.start("a", "")
	x.eventually("the child has ended", func() bool { return x.jobs("kids", broker.JobCompleted) == 1 })
	x.signal("a", "approve", "")
	x.await("a", "shipped")
	x.rejects(x.rerun("", "ship"), `step "charge" has finished, perhaps in a branch parallel to "ship"`)
	x.rejects(x.rerun("", "ship"), `rerun from "ship+charge"`)
	x.rejects(x.rerun("", "ship+prepare"), "did not get to")
	summary, _ := x.plan(jobA, api.RerunOptions{From: "ship+charge"})
	x.equal("plan", summary, "prepare | ship approve charge | prepare ship+charge approve charge")
	x.check(x.rerun("", "ship+charge"))
	x.signal("a", "approve", "")
	x.await("a", "shipped")
	x.equal("steps", x.noted(), "prepare charge charge")
	x.check(x.rerun("", "prepare"))
}

func TestARerunKeepsABoundedHistory(t *testing.T) {
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
		for range 22 {
			_, _ = flow.Step(w, "load", func(*flow.Context) (string, error) { return strings.Repeat("x", 200_000), nil })
		}
		return "loaded", nil
	}))
	x.start("a", "")
	x.await("a", "loaded")
	x.rejects(x.rerun("", "load#22"), "at most 4 MiB")
	x.check(x.rerun("", "load#21"))
	x.await("a", "loaded")
}

func TestPriorityLastsThroughStepsAndPassesToChildren(t *testing.T) {
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
		for range 70 { // one of them goes to the tail of its lane
			x.step(w, "step")
		}
		awaitSignal(w, "go")
		flow.Child[any](w, "own", "kids", flow.Message{Priority: 2})
		return flow.Child[any](w, "heir", "kids", nil).Wait()
	}))
	_, err := x.Send(x.ctx, "in", broker.Outgoing{MessageID: "a", Priority: 9})
	x.check(err)
	x.await("a", "waiting")
	x.signal("a", "go", "")
	x.eventually("both children have started", func() bool { return x.jobs("kids", broker.JobQueued) == 2 })
	page, err := x.ListJobs(x.ctx, "kids", "", "", 2)
	x.check(err)
	x.equal("priorities", []int{page.Jobs[0].Priority, page.Jobs[1].Priority}, []int{9, 2})
}

func TestAWokenWorkflowWaitsAtItsPriority(t *testing.T) {
	x := newRig(t)
	x.options = append(x.options, parley.Concurrency(1))
	handler := parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
		if w.ID() == "low" || w.ID() == "high" {
			awaitSignal(w, "go")
		}
		x.note(w.ID())
		return nil, nil
	})
	stop := x.host(handler)
	_, err := x.Send(x.ctx, "in", broker.Outgoing{MessageID: "low", Priority: 1}, broker.Outgoing{MessageID: "high", Priority: 10})
	x.check(err)
	x.await("low", "waiting")
	x.await("high", "waiting")
	stop()
	_, err = x.Send(x.ctx, "in", broker.Outgoing{MessageID: "usual"}, broker.Outgoing{MessageID: "raised", Priority: 7})
	x.check(err)
	x.signal("low", "go", "")
	x.signal("high", "go", "")
	x.host(handler)
	x.eventually("all have ended", func() bool { return x.jobs("in", broker.JobCompleted) == 4 })
	x.equal("order", x.noted(), "high raised usual low")
}

func TestAWorkflowWithSlowStepsGivesWayToAnUrgentJob(t *testing.T) {
	x := newRig(t)
	x.options = append(x.options, parley.Concurrency(1))
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
		for i := 0; w.ID() == "long" && i < 25; i++ {
			_, _ = flow.Step(w, "work", func(*flow.Context) (any, error) {
				if i == 5 { // by now the reader knows that attempts are slow, and does not prefetch
					_, err := x.Send(x.ctx, "in", broker.Outgoing{MessageID: "urgent", Priority: 10})
					return nil, err
				}
				if x.noted() == "" {
					time.Sleep(100 * time.Millisecond)
				}
				return nil, nil
			})
		}
		x.note(w.ID())
		return nil, nil
	}))
	x.start("long", "")
	x.eventually("both have ended", func() bool { return x.jobs("in", broker.JobCompleted) == 2 })
	x.equal("order", x.noted(), "urgent long")
}
