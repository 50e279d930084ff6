package hosttest

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"parley"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

func TestTimeAndRandomNumbersReplayInAGoPlugin(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	x.config += fmt.Sprintf("host: {cache: %q}\nplugins: [{name: p, queue: in, source: %q}]", compiled.Dir(), compiled.PluginFile(t, "../testdata/replayed"))
	stop := x.host()
	x.start("a", "")
	x.await("a", `waiting: signal "go"`)
	stop()
	x.host()
	x.signal("a", "go", `""`)
	x.ends("a", `completed: "true true"`)
}

func TestAResultWithAnUnexportedFieldIsRejected(t *testing.T) {
	type refund struct {
		Order  string
		amount int
	}
	type harmless struct {
		Order string
		cache int `json:"-"`
		once  *sync.Once
		due   time.Time
	}
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
		if _, err := flow.Step(w, "harmless", func(*flow.Context) (harmless, error) {
			return harmless{Order: "7", cache: 1, once: nil, due: time.Time{}}, nil
		}); err != nil {
			return nil, err
		}
		return flow.Step(w, "refund", func(*flow.Context) (refund, error) { return refund{"7", 2500}, nil })
	}))
	x.start("a", "")
	x.ends("a", `step "refund": its result is not JSON: value.amount is not exported`)
}

func TestARerunFromAWaitIsPinned(t *testing.T) {
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
		x.step(w, "charge")
		return awaitSignal(w, "approve"), nil
	}))
	x.start("a", "")
	first := x.await("a", "waiting")
	x.signal("a", "approve", `"yes"`)
	x.await("a", "completed")
	x.check(x.rerun("", "approve"))
	if rerun := x.await("a", "waiting"); rerun.Version != first.Version || rerun.Version == "" {
		t.Errorf("the rerun has the version %q, want %q", rerun.Version, first.Version)
	}
}
