package hosttest

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley"
	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/sdk/flow"
)

func (x *rig) startAndSignal(id, input, name, value string) {
	x.Helper()
	start := api.Outgoing{MessageID: id, Body: []byte(strconv.Quote(input))}
	_, err := x.client.StartAndSignalJob(x.ctx, "in", start, api.Signal{Name: name, Body: []byte(strconv.Quote(value))})
	x.check(err)
}

// digests hosts a workflow that drains the signals add and remove, and notes them with its input. With the input "slow" it then awaits the signal
// end, and runs a step that ends when release is closed. With "restart" it does that after a restart.
func digests(x *rig) (inLastStep, release chan struct{}) {
	inLastStep, release = make(chan struct{}, 1), make(chan struct{})
	x.host(parley.Workflow(func(w *flow.Workflow, input string) (string, error) {
		if input != "restarted" {
			var items []string
			take := func(item string) error { items = append(items, item); return nil }
			for isEmpty := false; !isEmpty; {
				_ = w.Select(flow.OnSignal("add", take), flow.OnSignal("remove", take), flow.OnSleep("idle", 0, func() error { isEmpty = true; return nil }))
			}
			x.step(w, input+":"+strings.Join(items, ","))
		}
		switch input {
		case "restart":
			return "", w.Restart("restarted")
		case "slow", "restarted":
			awaitSignal(w, "end")
			return flow.Step(w, "last", func(*flow.Context) (string, error) {
				inLastStep <- struct{}{}
				<-release
				return input, nil
			})
		}
		return input, nil
	}))
	return inLastStep, release
}

func TestTheNextJobGetsWhatCameAfterTheLastCheck(t *testing.T) {
	for _, input := range []string{"slow", "restart"} {
		t.Run(input, func(t *testing.T) {
			x := newRig(t)
			inLastStep, release := digests(x)
			x.startAndSignal("a", input, "add", "1")
			x.await("a", `waiting: signal "end"`)
			x.startAndSignal("a", "early", "add", "2") // these get into its journal
			x.startAndSignal("a", "early", "other", "never asked for")
			x.startAndSignal("a", "early", "remove", "3")
			x.commitEffects(addEffect("a", "without a start", 0))
			x.signal("a", "end", "")
			<-inLastStep
			x.startAndSignal("a", "early", "add", "4") // and these stay in its mail
			x.commitEffects(model.Effect{Kind: model.EffectSendTo, Queue: "in", Message: broker.Outgoing{MessageID: "a", Body: []byte(`"next"`)}}, addEffect("a", "5", 0))
			close(release)
			x.eventually("two jobs", func() bool { return x.jobs("in", broker.JobCompleted) == 2 })
			x.equal("digests", x.noted(), input+":1 next:2,3,4,5")
			letters := x.awaitDeadSignals("in", 2)
			x.equal("dead letters", string(letters[0].Body)+string(letters[1].Body), `"never asked for""without a start"`)
		})
	}
}

func TestAnUnreadSignalStartsNothingUnlessItsNameWasDrained(t *testing.T) {
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, input string) (string, error) {
		awaitSignal(w, "add")
		if input == "drain" {
			_, _ = flow.Signal[string](w, "add", 0)
		}
		return awaitSignal(w, "end"), nil
	}))
	for _, input := range []string{"once", "drain"} {
		x.startAndSignal(input, input, "add", "1")
		x.await(input, `waiting: signal "end"`)
		x.startAndSignal(input, input, "add", "2")
	}
	x.signal("once", "end", `"done"`)
	x.cancel("drain")
	x.awaitDeadSignals("in", 2)
	x.await("once", `completed: "done"`)
	x.await("drain", "cancelled")
}

// Its wait is still open when it returns in its first delivery, which reads no mail.
func TestAWorkflowThatNeverReadsWhatItAwaitsDoesNotStartItselfForEver(t *testing.T) {
	x := newRig(t)
	x.host()
	for i := range 4 {
		x.startAndSignal("a", "", "add", fmt.Sprint(i))
	}
	jobs := 0
	for ; jobs < 10; jobs++ {
		locked, err := inclient.Store(x.client).ReceiveWorkflows(x.ctx, "in", "", 1, 0)
		if x.check(err); len(locked) == 0 {
			break
		}
		last := &model.JournalCommit{Page: []byte("p"), Pages: 1, Position: "1.", Digest: "d", Outcome: broker.JobCompleted, Pending: &model.PendingWork{Signals: []string{"add"}}}
		_, err = x.Settle(x.ctx, "in", locked[0].Token, model.Settlement{Unit: locked[0].Unit, Effects: []model.Effect{{Kind: model.EffectJournal, Journal: last}}})
		x.check(err)
	}
	x.equal("jobs", jobs, 4)
	x.awaitDeadSignals("in", 4)
}

func TestTheNextJobKeepsTheDelayOfItsStart(t *testing.T) {
	x := newRig(t)
	_, release := digests(x)
	close(release)
	x.startAndSignal("a", "slow", "add", "1")
	x.await("a", `waiting: signal "end"`)
	_, err := x.client.StartAndSignalJob(x.ctx, "in", api.Outgoing{MessageID: "a", Delay: time.Hour}, api.Signal{Name: "add"})
	x.check(err)
	x.signal("a", "end", "")
	if wait := time.Until(x.await("a", "scheduled").DueAt); wait < 50*time.Minute {
		t.Errorf("the next job is due in %v", wait)
	}
}

func TestAPlainJobCountsTheSignalsThatItIgnored(t *testing.T) {
	x := newRig(t)
	x.host()
	x.start("plain", "")
	x.signal("plain", "paid", "")
	x.host(parley.HandlerFunc(func(context.Context, *parley.Message) error { return nil }))
	job := x.await("plain", "completed")
	x.equal("warnings", convert.Job("in", &job).Warnings, "[it is no workflow, so it never read the signals that it got (1)]")
}
