package hosttest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"parley"
	"parley/sdk/flow"
)

func TestACaseThatLostConsumesNothing(t *testing.T) {
	x := newRig(t)
	review := func(w *flow.Workflow, _ any) (heard []string, err error) {
		hear := func(text string) error {
			heard = append(heard, text)
			return nil
		}
		cases := []flow.Case{flow.OnSignal("approve", hear), flow.OnSignal("comment", hear), flow.OnSleep("deadline", time.Hour, nil)}
		for len(heard) < 3 && err == nil {
			if err = w.Select(cases...); len(heard) == 1 {
				awaitSignal(w, "go on")
			}
		}
		return heard, err
	}
	stop := x.host(parley.Workflow(review))
	x.start("j", "")
	x.await("j", `signal "approve", signal "comment", sleep "deadline"`)
	x.signal("j", "comment", `"first"`)
	x.equal("waits", x.await("j", `signal "go on"`).WaitsFor, `signal "go on"`)
	x.equal("timeline", x.timeline("j"), `signal approve cancelled; signal comment completed "first"; sleep deadline cancelled; signal go on waiting`)
	stop()
	x.signal("j", "comment", `"second"`)
	x.signal("j", "approve", `"yes"`)
	x.signal("j", "go on", "")
	x.host(parley.Workflow(review))
	x.await("j", `completed: ["first","second","yes"]`)
}

func TestSelectGoesByWhenThingsHappened(t *testing.T) {
	x := newRig(t)
	parent := func(w *flow.Workflow, _ any) (order []string, err error) {
		child := flow.OnChild(flow.Children[any](w, "kid", "kids", []int{1, 2}), func(_ []any, err error) error {
			order = append(order, "children")
			return err
		})
		signal := flow.OnSignal("stop", func(any) error {
			order = append(order, "signal")
			return nil
		})
		err = errors.Join(w.Select(child, signal), w.Select(child, signal), w.Select(signal, child))
		return order, err
	}
	stop := x.host(parley.Workflow(parent))
	x.start("j", "")
	x.await("j", "2 children")
	stop()
	x.signal("j", "stop", "")
	x.host(nil, parley.HandlerFunc(func(context.Context, *parley.Message) error { return nil }))
	x.eventually("the children end", func() bool { return x.jobs("kids", "completed") == 2 })
	x.host(parley.Workflow(parent))
	x.await("j", `waiting: signal "stop"`)
	x.signal("j", "stop", "")
	x.await("j", `completed: ["signal","children","signal"]`)
}

func TestASleepKeepsItsDeadlineInALoop(t *testing.T) {
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
		deadline := flow.OnSleep("deadline", 200*time.Millisecond, func() error { return errors.New("expired") })
		for range 5 {
			if err := w.Select(deadline, flow.OnSleep("tick", 80*time.Millisecond, nil)); err != nil {
				return nil, err
			}
		}
		return nil, nil
	}))
	x.start("j", "")
	x.await("j", "failed: expired")
}

func TestASignalThatIsNeverAwaitedBecomesADeadLetter(t *testing.T) {
	x := newRig(t)
	const deadLetters = "in/$Transfer/$DeadLetterQueue"
	x.host(parley.Workflow(func(w *flow.Workflow, listens bool) (any, error) {
		if listens {
			return awaitSignal(w, "add") + awaitSignal(w, "add"), nil
		}
		x.signal("j", "add", `"from a client"`)
		for i := range 3 { // the first signal reaches the journal, and the last only the mail
			_, _ = flow.Step(w, "signal", func(s *flow.Context) (any, error) {
				if i == 1 {
					return nil, nil
				}
				return nil, parley.MessageOf(s).Signal("in", "j", "add", []byte(`"lamp "`))
			})
		}
		return nil, nil
	}))
	x.start("j", "false")
	x.await("j", "completed")
	letters, err := x.Peek(x.ctx, deadLetters, 0, 10)
	x.check(err)
	for _, m := range letters {
		x.note(fmt.Sprint(m.MessageID, m.Properties["parley.signal"], string(m.Body), m.Dead.Reason))
	}
	x.equal("dead letters", x.noted(), `jadd"lamp "JobEnded jadd"lamp "JobEnded`)
	x.start("j", "true")
	for _, m := range letters {
		_, err := x.Resubmit(x.ctx, deadLetters, m.SequenceNumber)
		x.check(err)
	}
	x.await("j", `completed: "lamp lamp "`)
}

// While a child is open, any mail interrupts the backoff of a step.
func TestAnInterruptedBackoffKeepsItsAttemptsAndItsEnd(t *testing.T) {
	t.Parallel()
	for name, rigOf := range map[string]func(*testing.T) *rig{"real": newRig, "embedded": newEmbeddedRig} {
		t.Run(name, func(t *testing.T) {
			x := rigOf(t)
			x.host(parley.Workflow(func(w *flow.Workflow, backoff time.Duration) (any, error) {
				flow.Child[any](w, "unserved", "kids", nil)
				return flow.StepWith(w, "flaky", flow.StepOptions{Backoff: flow.Backoff{Initial: backoff}}, func(s *flow.Context) (any, error) {
					x.note(fmt.Sprint(w.ID(), parley.MessageOf(s).Attempt))
					if w.ID() == "short" {
						x.signal("short", "noise", "")
					}
					return nil, errors.New("down")
				})
			}))
			x.start("long", fmt.Sprint(int64(time.Hour)))
			x.await("long", "retrying")
			x.signal("long", "noise", "")
			x.await("long", `a retry of step "flaky"`)
			x.equal("timeline", x.timeline("long"), "child unserved waiting; step flaky retrying; signal noise unread")
			x.cancel("long")
			x.await("long", "cancelled")

			x.start("short", fmt.Sprint(int64(30*time.Millisecond)))
			x.await("short", `failed: HandlerError: step "flaky": down`)
			x.equal("attempts", x.noted(), "long1 short1 short2 short3")
		})
	}
}

func TestMailThatCannotBeCommittedSkipsOnlyOneBackoff(t *testing.T) {
	x := newRig(t)
	stop := x.host(parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
		flow.Child[any](w, "kid", "kids", nil)
		return flow.Step(w, "flaky", func(*flow.Context) (any, error) { return nil, parley.Postpone(time.Hour) })
	}))
	x.start("j", "")
	x.await("j", "retrying")
	stop()
	x.host(parley.HandlerFunc(func(context.Context, *parley.Message) error {
		x.note("delivery")
		return parley.Postpone(time.Hour)
	}), parley.HandlerFunc(func(context.Context, *parley.Message) error { return nil }))
	x.eventually("two deliveries", func() bool { return strings.Count(x.noted(), "delivery") >= 2 })
	x.await("j", "retrying")
	x.equal("deliveries", x.noted(), "delivery delivery")
}

func TestAStepHasATimeout(t *testing.T) {
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, timeout time.Duration) (any, error) {
		return flow.StepWith(w, "slow", flow.StepOptions{Attempts: 2, Timeout: timeout}, func(s *flow.Context) (any, error) {
			if x.note(w.ID()); w.ID() == "deaf" {
				<-x.ctx.Done()
			}
			<-s.Done()
			return nil, s.Err()
		})
	}))
	for _, id := range []string{"heeds", "deaf"} {
		x.start(id, fmt.Sprint(int64(20*time.Millisecond)))
		x.await(id, `failed: step "slow" failed: DeadlineExceeded: timed out after 20ms`)
	}
	x.start("beyond", fmt.Sprint(int64(time.Hour)))
	x.await("beyond", `InvalidWorkflow: step "slow" has a timeout of 1h0m0s, but every attempt ends after 30s`)
	x.equal("attempts", x.noted(), "heeds heeds deaf deaf")
}

func TestAChildHasATypeAndProperties(t *testing.T) {
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
		properties := map[string]any{"tenant": "ada", "rank": 2, "share": 1.0, "due": time.Unix(0, 0)}
		return flow.Child[any](w, "kid", "kids", flow.Message{Type: "ship", Properties: properties, Input: 7}).Wait()
	}), parley.HandlerFunc(func(_ context.Context, m *parley.Message) error {
		x.note(fmt.Sprintln(m.Type, string(m.Body), m.Properties["tenant"], m.Properties["share"], m.PropertyTypes))
		return nil
	}))
	x.start("j", "")
	x.await("j", "completed")
	x.equal("the child", x.noted(), "ship 7 ada 1.0 map[due:time rank:integer share:float]\n")
	x.equal("timeline", x.timeline("j"), "child kid completed")
}

func TestSleepUntil(t *testing.T) {
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (bool, error) {
		w.SleepUntil("past", w.Now().AddDate(-1, 0, 0))
		date := w.Now().Add(50 * time.Millisecond)
		w.SleepUntil("soon", date)
		return !w.Now().Before(date), nil
	}))
	x.start("j", "")
	x.await("j", "completed: true")
}

func TestWhatNoRetryHelpsIsADeadLetterAtOnce(t *testing.T) {
	x := newRig(t)
	huge := strings.Repeat("x", 1<<20)
	step := func(w *flow.Workflow, o flow.StepOptions, result string) error {
		_, err := flow.StepWith(w, "s", o, func(*flow.Context) (string, error) { return result, nil })
		return err
	}
	child := func(w *flow.Workflow, input any) error {
		_, err := flow.Child[any](w, "c", "kids", input).Wait()
		return err
	}
	faults := map[string]func(*flow.Workflow) error{
		"restart: ":    func(w *flow.Workflow) error { return w.Restart(huge) },
		`step "s": `:   func(w *flow.Workflow) error { return step(w, flow.StepOptions{}, huge) },
		`child "c" on`: func(w *flow.Workflow) error { return child(w, huge) },
		"parley.job": func(w *flow.Workflow) error {
			return child(w, flow.Message{Properties: map[string]any{"parley.job": "1"}})
		},
		"negative option": func(w *flow.Workflow) error { return step(w, flow.StepOptions{Attempts: -1}, "") },
		"24 hours": func(w *flow.Workflow) error {
			return step(w, flow.StepOptions{Backoff: flow.Backoff{Initial: 48 * time.Hour}}, "")
		},
		"initial delay": func(w *flow.Workflow) error {
			return step(w, flow.StepOptions{Backoff: flow.Backoff{Max: time.Hour}}, "")
		},
		"needs cases": func(w *flow.Workflow) error { return w.Select() },
		"0001-01-01": func(w *flow.Workflow) error {
			w.SleepUntil("unset", time.Time{})
			return nil
		},
		"corrected body": nil,
	}
	x.host(parley.Workflow(func(w *flow.Workflow, _ struct{}) (any, error) { return nil, faults[w.ID()](w) }))
	for want, fault := range faults {
		body := "\uFEFF{}"
		if fault == nil {
			body = "```json\n{}\n```"
		}
		x.start(want, body)
		if job := x.await(want, "failed: "); !strings.HasPrefix(job.Error, "Invalid") || !strings.Contains(job.Error, want) || job.Attempt != 1 {
			t.Errorf("got %s after %d attempts, want %s", job.Error, job.Attempt, want)
		}
	}
}
