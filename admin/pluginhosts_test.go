package admin

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/internal/diagnose/bottleneck"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

func TestOnlyTheDefaultWaitOutlastsACompilation(t *testing.T) {
	a := connect(t, redistest.Borrow(t).URL(), "wait")
	extendableWait = 2 * hostPollInterval
	defer func() { extendableWait = api.DefaultRolloutWait }()
	for _, c := range []struct {
		wait                 time.Duration
		compiling, completes bool
		stamp                string // of a template's plugin, whose start counts too
	}{{extendableWait, true, true, ""}, {extendableWait, false, false, ""}, {hostPollInterval, true, false, ""}, {extendableWait, false, true, "s"}} {
		publish := func(digest string) {
			monitor := model.MonitorReport{Queue: "q", Plugin: "p", Digest: digest, Compiling: c.compiling, Stamp: c.stamp}
			must(t, a.broker.PublishHost(t.Context(), model.HostReport{Name: "h", Monitors: []model.MonitorReport{monitor}}, time.Hour))
		}
		publish("old")
		polls := 0
		result, err := a.awaitDeployed(t.Context(), api.Deployed{Plugin: "p", SHA256: "new"}, c.wait, func(p api.RolloutProgress) {
			polls++
			if c.completes && (p.Compiling == 1) == c.compiling && polls == 6 || polls == 50 {
				publish("new")
			}
		})
		if err != nil || (result.Incomplete == "") != c.completes {
			t.Errorf("%+v: got %q, %v", c, result.Incomplete, err)
		}
	}
}

func TestOnlyAnUnscopedTokenSeesWhoHoldsTheMemory(t *testing.T) {
	t.Parallel()
	a := connect(t, redistest.Shared(t).URL(), redistest.Namespace(t))
	must(t, a.CreateQueue(t.Context(), "q"))
	_, err := a.client.Send(t.Context(), "q", api.Outgoing{})
	must(t, err)
	monitor := model.MonitorReport{Queue: "q", Plugin: "p", WaitsFor: bottleneck.Memory, MemoryHolders: "plugin payroll holds 1 GiB"}
	must(t, a.broker.PublishHost(t.Context(), model.HostReport{Name: "h", Monitors: []model.MonitorReport{monitor}}, time.Hour))
	for _, scopes := range [][]string{nil, {"q"}} {
		var q api.Queue
		redistest.Eventually(t, "the wait for memory", func() bool {
			q, err = a.Queue(WithPrincipal(t.Context(), api.Principal{Role: api.RoleManage, Scopes: scopes}), "q")
			must(t, err)
			return q.HeldBack != nil
		})
		shown, err := json.Marshal(q)
		must(t, err)
		if strings.Contains(string(shown), "payroll") != (scopes == nil) {
			t.Errorf("the scopes %v see %s", scopes, shown)
		}
	}
}
