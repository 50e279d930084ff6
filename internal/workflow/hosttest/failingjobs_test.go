package hosttest

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"parley"
	"parley/admin"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

func TestLateFailuresAreAnIncidentAndDeclinedOrdersAreNot(t *testing.T) {
	tier.Slow(t)
	onBothTopologies(t, func(x *rig) {
		x.host(parley.Workflow(func(w *flow.Workflow, input string) (string, error) {
			x.undo(w, "undo")
			if input == "wait" {
				awaitSignal(w, "go")
			}
			return "", errors.New("no " + input)
		}))
		health := func() string {
			q, err := admin.New(x.client).Queue(x.ctx, "in")
			x.check(err)
			return q.Health + ": " + q.HealthDetail
		}
		for i := range 100 {
			input, want := `"wait"`, "waiting"
			if i%20 == 0 {
				input, want = `"card"`, "failed"
			}
			x.start(fmt.Sprint(i), input)
			if x.await(fmt.Sprint(i), want); want == "failed" {
				x.equal("after a declined order", health(), "healthy: ")
			}
		}
		second, err := x.WaitingJob(x.ctx, "in", 1)
		x.check(err)
		x.equal("the second newest that waits", second.ID, "98")
		for i := 1; i <= 15; i++ { // older than the newest failed job
			x.signal(fmt.Sprint(i), "go", `""`)
			x.await(fmt.Sprint(i), "failed")
		}
		if got := health(); !strings.HasPrefix(got, "failing: 20 of the last 20 finished jobs failed") || !strings.Contains(got, "no wait") {
			x.Errorf("after late failures: %s", got)
		}
	})
}
