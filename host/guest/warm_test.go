package guest

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/tier"
)

const lastAttempt = 10

// statefulPlugin returns a function that makes the attempt with that number at a message.
func statefulPlugin(t *testing.T, policy Instances) (*Plugin, func(body string, attempt int) host.Result) {
	t.Parallel()
	p := load(t, goGuest(t, "testdata/stateful"), Options{Instances: policy})
	return p, func(body string, attempt int) host.Result {
		m := plain(body)
		m.DeliveryCount, m.SequenceNumber = attempt-1, int64(len(body))
		inv := invocation(m)
		inv.IsLastAttempt = func(context.Context, *model.Unit) bool { return attempt == lastAttempt }
		return p.Run(t.Context(), inv)
	}
}

func wantFailureNumber(t *testing.T, r host.Result, ofInstance int) {
	t.Helper()
	wantRollback(t, r, model.ReasonHandlerError, fmt.Sprintf("attempt %d failed", ofInstance))
}

func TestAWarmInstanceSurvivesOnlyAnError(t *testing.T) {
	_, run := statefulPlugin(t, Warm)
	for _, ending := range []string{"panic", "exit", "panic"} {
		wantFailureNumber(t, run("fail", 1), 1)
		wantFailureNumber(t, run("fail", 2), 2)
		run(ending, 1)
	}
}

func TestAWarmInstanceThatKeepsFailingIsReplaced(t *testing.T) {
	_, run := statefulPlugin(t, Warm)
	for _, inRow := range []int{3, 6} {
		for i := range inRow {
			wantFailureNumber(t, run("fail", 1), i+1)
		}
	}
	for i := range 20 {
		wantFailureNumber(t, run("fail", 1), 2*i+1)
		wantCommit(t, run("", 1))
	}
	run("fail", repeatedFailures)
	wantFailureNumber(t, run("fail", repeatedFailures+1), 1)
}

func TestALastAttemptRunsOnAnInstanceThatHasNeverFailed(t *testing.T) {
	p, run := statefulPlugin(t, Warm)
	run("fail", 1)
	wantCommit(t, run("", lastAttempt))
	wantFailureNumber(t, run("fail", lastAttempt), 2)
	for range 8 {
		wantFailureNumber(t, run("fail", lastAttempt), 1)
	}
	if p.Idle() > maxPassedOver+1 {
		t.Errorf("%d instances are idle", p.Idle())
	}
}

func TestAnInstanceThatHasFailedMakesNoDeadLetter(t *testing.T) {
	_, run := statefulPlugin(t, Warm)
	for body, want := range map[string]model.Verdict{"reject if spoiled": model.VerdictCommit, "reject": model.VerdictDeadLetter} {
		run("fail", 1)
		run("fail", lastAttempt) // now two have failed
		first, second := run(body, 1).Settlement.Verdict, run(body, 1).Settlement.Verdict
		if first != model.VerdictRelease || second != want {
			t.Errorf("%s: the verdicts are %d and %d", body, first, second)
		}
	}
}

func TestTheDefaultDiscardsAFailedInstanceAndSaysWhatThatCosts(t *testing.T) {
	tier.Slow(t)
	p, run := statefulPlugin(t, "")
	for range fewestReplaced {
		if warning := p.Inspect().Warning; warning != "" {
			t.Fatalf("too early: %s", warning)
		}
		wantFailureNumber(t, run("fail", 1), 1)
	}
	starting := p.startCost.starting.Load()
	p.startCost.running.Store(starting)
	if warning := p.Inspect().Warning; !strings.Contains(warning, "50 %") || !strings.Contains(warning, `"instances: warm"`) {
		t.Errorf("the warning is %q", warning)
	}
	p.startCost.running.Store(9 * starting)
	if warning := p.Inspect().Warning; warning != "" {
		t.Errorf("at 10 %%: %s", warning)
	}
}
