package hosttest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parley"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

func TestAWorkflowGoesOnWhereAnotherHostLeftIt(t *testing.T) {
	x := newRig(t)
	order := func(w *flow.Workflow, amount int) (string, error) {
		drawn, began := w.Random().Uint64(), w.Now()
		first, _ := flow.Step(w, "charge", func(s *flow.Context) (string, error) {
			x.note("charge")
			return fmt.Sprint(drawn, began), parley.MessageOf(s).Send("out", parley.Outgoing{MessageID: "charged"})
		})
		w.Sleep("a moment", 20*time.Millisecond)
		slept := w.Now().Sub(began) >= 20*time.Millisecond
		by := awaitSignal(w, "approved")
		x.step(w, "ship")
		return fmt.Sprint(w.ID(), amount, by, slept, first == fmt.Sprint(drawn, began)), nil
	}
	stop := x.host(parley.Workflow(order))
	x.start("o", "7")
	x.await("o", `waiting: signal "approved"`)
	x.equal("timeline", x.timeline("o")[strings.Index(x.timeline("o"), "; "):], "; sleep a moment completed; signal approved waiting")
	stop()
	x.signal("o", "approved", `"finance"`)
	x.host(parley.Workflow(order))
	x.await("o", `completed: "o7financetrue true"`)
	x.equal("steps", x.noted(), "charge ship")
	x.equal("sent", x.sent(), []string{"charged"})
}

func TestAFailedStepRollsBackAndItsLastErrorUndoesTheWorkflowBackwards(t *testing.T) {
	x := newRig(t)
	var attempts atomic.Int32
	var keys sync.Map
	x.host(parley.Workflow(func(w *flow.Workflow, fatal bool) (any, error) {
		x.undo(w, "release")
		x.step(w, "reserve")
		x.undo(w, "refund")
		return flow.Step(w, "charge", func(s *flow.Context) (any, error) {
			keys.Store(s.Key(), true)
			_ = parley.MessageOf(s).Send("out", parley.Outgoing{})
			if err := fmt.Errorf("declined %d", attempts.Add(1)); !fatal {
				return nil, err
			}
			return nil, flow.Fatal(errors.New("stolen card"))
		}, flow.Attempts(5)) // more than the queue's max_delivery_count
	}))
	x.start("o", "false")
	job := x.await("o", `failed: step "charge" failed: declined 5`)
	x.equal("reason", []any{job.Reason, job.DeadLettered}, []any{model.ReasonWorkflowFailed, false})
	x.equal("steps", x.noted(), "reserve refund release")
	x.equal("timeline", x.timeline("o"), "step reserve completed; step charge failed; undo refund completed; undo release completed")
	x.start("o", "true")
	x.await("o", `failed: step "charge" failed: stolen card`)
	x.equal("attempts", attempts.Load(), 6)
	x.equal("sent", x.sent(), []string{})
	count := 0
	keys.Range(func(any, any) bool { count++; return true })
	x.equal("keys of two jobs with one id", count, 2)
}

func TestABugParksTheJobAndARetryRepeatsNoStepThatSucceeded(t *testing.T) {
	x := newRig(t)
	var fixes atomic.Int32
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
		x.undo(w, "refund")
		x.step(w, "charge")
		if fixes.Load() == 0 {
			panic("a bug after the step")
		}
		return flow.Step(w, "ship", func(*flow.Context) (string, error) {
			if fixes.Load() == 1 {
				return "", errors.New("a bug in the step")
			}
			return "shipped", nil
		})
	}))
	x.start("o", "")
	x.await("o", `failed: HandlerError: outside a step, after step "charge": panic: a bug after the step`)
	fixes.Add(1)
	x.retry("o")
	x.await("o", `failed: HandlerError: step "ship": a bug in the step`)
	x.equal("timeline", x.timeline("o"), "step charge completed; step ship failed")
	fixes.Add(1)
	x.retry("o")
	x.await("o", `completed: "shipped"`)
	x.equal("steps", x.noted(), "charge")
}

func TestACancelUndoesAWorkflowWhereverItIs(t *testing.T) {
	for where, status := range map[string]string{"running": "running", "postponed": "retrying", "parked": "failed", "waiting": "waiting"} {
		t.Run(where, func(t *testing.T) {
			x := newRig(t)
			var entered atomic.Bool
			x.host(parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
				x.undo(w, "refund")
				_, _ = flow.Step(w, "charge", func(s *flow.Context) (any, error) {
					switch entered.Store(true); where {
					case "running":
						<-s.Done()
						return nil, s.Err()
					case "postponed":
						return nil, parley.Postpone(time.Hour)
					case "parked":
						return nil, parley.DeadLetter("Bug", "")
					}
					return nil, nil
				})
				w.Sleep("a month", 720*time.Hour)
				x.step(w, "ship")
				return nil, nil
			}))
			for id, undone := range map[string]string{"undone": "refund", "forced": ""} {
				before := x.noted()
				entered.Store(false)
				x.start(id, "")
				x.eventually("the step", entered.Load)
				x.await(id, status)
				if undone != "" {
					x.cancel(id)
				} else {
					_, err := x.ForceCancelJob(x.ctx, "in", id, "")
					x.check(err)
				}
				x.await(id, "cancelled")
				x.equal("undo steps of "+id, strings.TrimPrefix(x.noted(), before), undone)
			}
			info, err := x.Queue(x.ctx, "in")
			x.check(err)
			x.equal("messages left", info.Counts, broker.Counts{})
		})
	}
}

func TestAnUndoStepThatFailsWaitsForARetry(t *testing.T) {
	x := newRig(t)
	var fixed atomic.Bool
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
		x.undo(w, "release")
		w.Undo("refund", func(*flow.Context) error {
			if !fixed.Load() {
				return errors.New("the bank is closed")
			}
			return nil
		})
		return awaitSignal(w, "never"), nil
	}))
	x.start("o", "")
	x.await("o", "waiting")
	x.cancel("o")
	x.await("o", `failed: HandlerError: undo "refund": the bank is closed`)
	x.cancel("o")
	x.equal("timeline", x.timeline("o"), "signal never cancelled; cancel  completed; undo refund failed; undo release queued")
	fixed.Store(true)
	x.retry("o")
	x.await("o", "cancelled")
	x.equal("undo steps", x.noted(), "release")
}

func TestSignalsWaitInOrderAndCountByWhenTheyCame(t *testing.T) {
	x := newRig(t)
	votes := func(w *flow.Workflow, timeoutMS int) (all []string, _ error) {
		for {
			vote, err := flow.Signal[string](w, "vote", time.Duration(timeoutMS)*time.Millisecond)
			if errors.Is(err, flow.ErrTimeout) || vote == "last" {
				return all, nil
			}
			all = append(all, vote)
		}
	}
	x.host()
	x.start("early", "0")
	for _, vote := range []string{"a", "b", "a", "c"} {
		_, err := x.SignalJob(x.ctx, "in", "early", "", broker.JobSignal{Name: "vote", Key: vote, Body: []byte(`"` + vote + `"`)})
		x.check(err)
	}
	x.signal("early", "other", "")
	stop := x.host(parley.Workflow(votes))
	x.await("early", `completed: ["a","b","c"]`)
	x.equal("timeline", x.timeline("early"), `signal vote completed "a"; signal vote completed "b"; signal vote completed "c"; signal vote timed_out; signal other unread`)

	x.start("ended", "3600000")
	x.await("ended", "waiting")
	x.signal("ended", "vote", `"last"`)
	x.await("ended", "completed")
	info, err := x.Queue(x.ctx, "in")
	x.check(err)
	x.equal("timeouts left", info.Counts.Scheduled, 0)

	_, err = x.SignalJob(x.ctx, "in", "ended", "", broker.JobSignal{Name: "vote"})
	x.equal("a signal after the end", errors.Is(err, broker.ErrJobStatus), true)
	_, err = x.SignalJob(x.ctx, "in", "unknown", "", broker.JobSignal{Name: "vote"})
	x.equal("a signal for no job", errors.Is(err, broker.ErrUnknownJob), true)
	_, err = x.SignalJob(x.ctx, "in", "ended", "", broker.JobSignal{Name: "vote", Body: []byte("yes")})
	x.equal("a signal that is not JSON", errors.Is(err, broker.ErrInvalid), true)

	stop()
	x.start("flooded", "0")
	for range model.MaxUnreadSignals {
		x.signal("flooded", "other", "")
	}
	_, err = x.SignalJob(x.ctx, "in", "flooded", "", broker.JobSignal{Name: "vote"})
	x.equal("a signal too many", errors.Is(err, broker.ErrJobDataSize), true)
}

func TestARestartEmptiesTheJournalAndKeepsUnreadSignals(t *testing.T) {
	x := newRig(t)
	x.host()
	x.start("loop", `""`)
	for _, word := range []string{"a", "b", "c", ""} {
		x.signal("loop", "word", `"`+word+`"`)
	}
	x.host(parley.Workflow(func(w *flow.Workflow, sofar string) (string, error) {
		x.undo(w, "never")
		word := awaitSignal(w, "word")
		_, _ = flow.Step(w, "note", func(s *flow.Context) (any, error) {
			return nil, parley.MessageOf(s).Send("out", parley.Outgoing{MessageID: s.Key()})
		})
		if word == "" {
			return sofar, nil
		}
		return "", w.Restart(sofar + word)
	}))
	x.await("loop", `completed: "abc"`)
	x.equal("timeline", x.timeline("loop"), `signal word completed ""; step note completed`)
	if keys := x.sent(); len(keys) != 4 || keys[0] == keys[1] || x.noted() != "" {
		t.Errorf("keys %v, undone %q", keys, x.noted())
	}
}

func TestNewCodeReplaysOldJournalsOnlyBehindChanged(t *testing.T) {
	x := newRig(t)
	version := func(first func(*flow.Workflow)) parley.Handler {
		return parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
			first(w)
			return awaitSignal(w, "go"), nil
		})
	}
	stop := x.host(version(func(w *flow.Workflow) { x.step(w, "charge") }))
	x.start("old", "")
	x.await("old", "waiting")
	stop()
	x.signal("old", "go", "")
	for want, h := range map[string]parley.Handler{
		`entry 1 of the journal is step "charge", but the code now has step "pay" there; run the code`: version(func(w *flow.Workflow) { x.step(w, "pay") }),
		"the handler is no workflow; deploy": parley.HandlerFunc(func(context.Context, *parley.Message) error { return nil }),
	} {
		stop = x.host(h)
		x.await("old", "failed: JournalMismatch: "+map[bool]string{true: "the job has a journal, but "}[strings.HasPrefix(want, "the handler")]+want)
		stop()
		x.retry("old")
	}
	x.host(version(func(w *flow.Workflow) {
		if w.Changed("fraud check") {
			x.step(w, "check")
		}
		x.step(w, "charge")
	}))
	x.await("old", "completed")
	x.start("new", "")
	x.await("new", "waiting")
	x.equal("steps", x.noted(), "charge check charge")
}

func TestMisuseNamesTheStepAndTheRemedy(t *testing.T) {
	x := newRig(t)
	big := func(size int) func(*flow.Context) (string, error) {
		return func(*flow.Context) (string, error) { return strings.Repeat("x", size), nil }
	}
	x.host(parley.Workflow(func(w *flow.Workflow, misuse string) (any, error) {
		var kept *parley.Message
		x.undo(w, "undone")
		_, _ = flow.Step(w, "first", func(s *flow.Context) (any, error) {
			if kept = parley.MessageOf(s); misuse == "nested" {
				x.step(w, "inner")
			}
			return nil, nil
		})
		switch misuse {
		case "entries":
			for range model.MaxJournalEntries {
				w.Undo("another", nil)
			}
		case "bytes":
			for {
				_, _ = flow.Step(w, "page", big(200_000))
			}
		case "result":
			return flow.Step(w, "export", big(2<<20))
		case "date":
			w.Sleep("until", 100*365*24*time.Hour)
		case "queue":
			return flow.Child[any](w, "mail", "out", nil).Wait()
		case "name":
			x.step(w, "")
		case "goroutines":
			var both sync.WaitGroup
			both.Go(func() { x.step(w, "a") })
			both.Go(func() { x.step(w, "b") })
			both.Wait()
		}
		return kept, nil
	}))
	for misuse, want := range map[string]string{
		"nested":     `InvalidWorkflow: step "inner" was begun inside step "first"; steps cannot be nested, so move it out`,
		"entries":    `JournalLimitExceeded: undo "another" does not fit in the journal, which has 10000 of 10000 entries`,
		"bytes":      `bytes; deploy a version that calls restart here`,
		"result":     `step "export": JobDataSizeExceeded`,
		"date":       `sleep "until" would last 3153600000000 ms, and the limit is 30 years; give a duration, not a date`,
		"queue":      `child "mail" on queue "out": NotAJobQueue`,
		"name":       `after step "first": InvalidName`,
		"goroutines": "second goroutine",
	} {
		x.start(misuse, misuse)
		if job := x.await(misuse, "failed"); !strings.Contains(job.Error, want) || !job.DeadLettered {
			t.Errorf("%s: %s", misuse, job.Error)
		}
	}
	x.equal("undone", strings.Contains(x.noted(), "undone"), false)
}

func TestStartedWorkflowsFinishFirstAndALongOneLetsOthersIn(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	x.host()
	const jobs, steps = 500, 10
	x.start("long", "-1")
	for i := range jobs {
		x.start(fmt.Sprint(i), fmt.Sprint(steps))
	}
	var done, doneAtFirstEnd, runs atomic.Int64
	x.host(parley.Workflow(func(w *flow.Workflow, n int) (any, error) {
		runs.Add(1)
		for i := 0; i != n; i++ {
			_, _ = flow.Step(w, "work", func(*flow.Context) (int64, error) { return done.Add(1), nil })
		}
		doneAtFirstEnd.CompareAndSwap(0, done.Load())
		return nil, nil
	}))
	x.eventually("all short jobs", func() bool { return x.jobs("in", broker.JobCompleted) == jobs })
	x.cancel("long")
	x.await("long", "cancelled")
	if doneAtFirstEnd.Load() > jobs*steps/2 {
		t.Errorf("the first job ended after %d of %d steps", doneAtFirstEnd.Load(), jobs*steps)
	}
	x.equal("runs of the function, without a replay", runs.Load(), jobs+1)
}

func TestExternalConsumersCannotTakeTheStepsOfAWorkflow(t *testing.T) {
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (string, error) { return awaitSignal(w, "go"), nil }))
	x.start("o", "")
	x.await("o", "waiting")
	_, err := x.Receive(x.ctx, "in", model.ReceiveOptions{Max: 1})
	x.equal("a receive", errors.Is(err, broker.ErrNotForJobs), true)
}

func TestACancelDoesNotInterruptAnUndoStep(t *testing.T) {
	x := newRig(t)
	var attempts atomic.Int32
	finish := make(chan struct{})
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
		w.Undo("refund", func(s *flow.Context) error {
			attempts.Add(1)
			for progress := 0; ; progress++ {
				_ = parley.MessageOf(s).Progress(fmt.Append(nil, progress))
				select {
				case <-finish:
					return nil
				case <-s.Done():
					return s.Err()
				case <-time.After(time.Millisecond):
				}
			}
		})
		return nil, errors.New("thrown")
	}))
	x.start("o", "")
	x.eventually("the undo step", func() bool { return attempts.Load() > 0 })
	x.cancel("o")
	before := x.await("o", "").Progress
	x.eventually("a later heartbeat", func() bool { return string(x.await("o", "").Progress) != string(before) })
	close(finish)
	x.await("o", "failed: thrown")
	x.equal("attempts", attempts.Load(), 1)
}

func TestWorkflowsOnAFairLimitedAndCompressedQueue(t *testing.T) {
	x := newRig(t)
	x.config = strings.Replace(queues, "name: in,", "name: in, compression: zstd, rate_limit: {rate: 2000/s}, fairness: {key: tenant, max_concurrency: 1},", 1)
	var running sync.Map
	x.host(parley.Workflow(func(w *flow.Workflow, input string) (int, error) {
		for range 3 {
			if _, err := flow.Step(w, "work", func(s *flow.Context) (any, error) {
				tenant := parley.MessageOf(s).Properties["tenant"]
				if _, busy := running.LoadOrStore(tenant, true); busy || tenant == "" {
					return nil, flow.Fatal(fmt.Errorf("two steps of tenant %q at once", tenant))
				}
				<-time.After(time.Millisecond)
				running.Delete(tenant)
				return nil, nil
			}); err != nil {
				return 0, err
			}
			w.Sleep("between", time.Millisecond)
		}
		if len(input) > 5000 {
			return flow.Child[int](w, "half", "in", input[:4000]).Wait()
		}
		return len(input), nil
	}))
	for i := range 12 {
		_, err := x.Send(x.ctx, "in", broker.Outgoing{
			MessageID: fmt.Sprint(i), Body: []byte(strings.Repeat("x", 8000)), Properties: map[string]string{"tenant": fmt.Sprint(i % 2)},
		})
		x.check(err)
	}
	for i := range 12 {
		x.await(fmt.Sprint(i), "completed: 4000")
	}
}
