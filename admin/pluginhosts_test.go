package admin

import (
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/testkit/redistest"
)

func TestOnlyTheDefaultWaitOutlastsACompilation(t *testing.T) {
	a := connect(t, redistest.Borrow(t).URL(), "wait")
	extendableWait = 2 * hostPollInterval
	defer func() { extendableWait = api.DefaultRolloutWait }()
	for _, c := range []struct {
		wait                 time.Duration
		compiling, completes bool
	}{{extendableWait, true, true}, {extendableWait, false, false}, {hostPollInterval, true, false}} {
		publish := func(digest string) {
			monitor := broker.MonitorReport{Queue: "q", Plugin: "p", Digest: digest, Compiling: c.compiling}
			must(t, a.broker.PublishHost(t.Context(), broker.HostReport{Name: "h", Monitors: []broker.MonitorReport{monitor}}, time.Hour))
		}
		publish("old")
		polls := 0
		result, err := a.awaitDeployed(t.Context(), api.Deployed{Plugin: "p", SHA256: "new"}, c.wait, func(p api.RolloutProgress) {
			polls++
			if c.completes && p.Compiling == 1 && polls == 6 || polls == 50 {
				publish("new")
			}
		})
		if err != nil || (result.Incomplete == "") != c.completes {
			t.Errorf("%+v: got %q, %v", c, result.Incomplete, err)
		}
	}
}
