package releases

import (
	"strings"
	"testing"

	"parley/internal/testkit/tier"
)

var (
	messages      = traffic{"messages", "plain", "1", "100"}
	dialogs       = traffic{"messages", "begin", "100", "1"}
	jobs          = traffic{"jobs", "plain", "1", "100"}
	workflows     = traffic{"jobs", "workflow", "1", "100"}
	longWorkflows = traffic{"jobs", "workflow", "60", "80"}
)

func TestABadReleaseFailsItsPipeline(t *testing.T) {
	tier.Slow(t)
	for _, c := range []struct {
		name, bug string
		ship      func(*site, string, traffic) outcome
		work      traffic
		cause     string
	}{
		{"a module from a plain go build", "go build", (*site).deploy, jobs, "-buildmode=c-shared"},
		{"a handler that main registers", "main", (*site).deploy, messages, "call sdk.Handle from init"},
		{"a panic at the start", "start", (*site).deploy, messages, "no price list"},
		{"a panic at each message", "panic", (*site).canary, messages, "no currency"},
		{"dialogs end with an error", "dialog error", (*site).canary, dialogs, "no stock table"},
		{"a reply outside the contract", "contract", (*site).canary, dialogs, "HandlerError"},
		{"jobs are dead-lettered", "dead letter", (*site).canary, jobs, "no customer"},
		{"failing jobs, promoted by hand", "panic", (*site).promoteByHand, jobs, "(100 %)"},
		{"a workflow throws outside a step", "throw", (*site).canary, workflows, "no total"},
		{"a workflow throws after a sleep", "late throw", (*site).canary, workflows, "no invoice"},
		{"a new step always fails", "new step", (*site).canary, workflows, "no fraud service"},
		{"the last of many steps fails", "last step", (*site).canary, longWorkflows, "no ledger"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, c.work.queue)
			got := c.ship(s, s.release(c.bug), c.work)
			if got.code == 0 {
				t.Fatal("it was shipped with exit code 0")
			}
			if !strings.Contains(got.stderr, c.cause) {
				t.Errorf("the error lacks the cause %q: %s", c.cause, got.stderr)
			}
			s.awaitHost("sha256", s.digest(s.good))
		})
	}
}
