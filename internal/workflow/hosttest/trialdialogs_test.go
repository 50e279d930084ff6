package hosttest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/tier"
)

// hostWithPluginOn has version A on one queue of warehouseConfig, and a native handler on the other.
func (x *rig) hostWithPluginOn(queue string, handlers ...parley.Handler) {
	source := filepath.Join(x.TempDir(), "m.wasm")
	x.check(os.WriteFile(source, module(x, 'A'), 0o600))
	x.config = warehouseConfig + fmt.Sprintf("host: {cache: %q}\nplugins: [{name: p, queue: %s, source: %q}]", compiled.Dir(), queue, source)
	x.host(handlers...)
}

func (x *rig) startCanary(share float64) {
	v := store(x, module(x, 'B'))
	change(x, "started a canary", func(d broker.Deployment) broker.Deployment { return d.Try(v, share) })
}

func (x *rig) awaitTrial(holds func(api.Trial) bool) {
	x.Helper()
	for {
		trial, err := admin.New(x.client).PluginTrial(x.ctx, "p")
		if x.check(err); holds(trial) {
			return
		}
		if !x.pause() {
			x.Fatalf("the trial is %+v", trial)
		}
	}
}

func (x *rig) awaitFailure(text string) {
	x.Helper()
	x.eventually("a failure with "+text, func() bool {
		detail, err := admin.New(x.client).Plugin(x.ctx, api.PluginRequest{Plugin: "p", Span: time.Minute})
		x.check(err)
		return slices.ContainsFunc(detail.Failures, func(f api.PluginFailure) bool { return strings.Contains(f.Text, text) })
	})
}

func TestATrialCountsARejectedFirstCall(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	x.hostWithPluginOn("in", nil, x.warehouse())
	x.startCanary(1)
	for _, fault := range []string{"service", "queue", "no jobs", "result", "name", "type"} {
		x.start("o", "ask "+fault)
		x.await("o", `completed: "A"`)
	}
	x.awaitTrial(func(t api.Trial) bool { return t.Units == 6 && t.Failed == 6 && t.KeptUnits == 0 })
	x.awaitFailure(`has no type "unknown"`)
}

func TestATrialCountsAWaitForAReplyOnceTheRequestIsHandled(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	x.hostWithPluginOn("in", nil, x.warehouse())
	x.startCanary(1)
	x.start("handled", "ask silence")
	x.awaitTrial(func(t api.Trial) bool { return t.Units == 1 && t.Waiting == 1 })
	x.start("failing", "ask poison")
	x.awaitTrial(func(t api.Trial) bool { return t.Units == 2 && t.Failed == 1 && t.Waiting == 1 })
	x.awaitFailure("service Warehouse has not handled a request: its queue kids is")
	x.start("in-transmission", "ask lamp")
	x.awaitTrial(func(t api.Trial) bool { return t.Units == 3 && t.Failed == 2 && t.Waiting == 1 })
}

func TestATrialCountsTheErrorsOfAServicesCallers(t *testing.T) {
	tier.Slow(t)
	for version, share := range map[string]float64{"canary": 1, "stable": 1e-9} {
		t.Run(version, func(t *testing.T) {
			x := newRig(t)
			x.hostWithPluginOn("kids", parley.Workflow(x.order))
			order := func(id string) {
				x.start(id, `"lamp"`)
				x.await(id, `waiting: signal "paid"`)
			}
			order("older")
			x.startCanary(share)
			for _, id := range []string{"completed", "cancelled", "failed"} {
				order(id)
			}
			x.signal("older", "paid", `"no"`)
			x.signal("completed", "paid", `"yes"`)
			x.cancel("cancelled")
			x.eventually("three ends", func() bool { return len(x.endpoints("kids")) == 1 })
			counts := func(want broker.Tally) func(api.Trial) bool {
				return func(t api.Trial) bool {
					return want == broker.Tally{Units: t.Units + t.KeptUnits, Failed: t.Failed + t.KeptFailed}
				}
			}
			x.awaitTrial(counts(broker.Tally{Units: 4})) // three requests and an EndDialog
			x.awaitTrial(func(t api.Trial) bool { return t.Requests+t.KeptRequests == 3 && t.Unanswered+t.KeptUnanswered == 0 })
			x.signal("failed", "paid", `"no"`)
			x.awaitTrial(counts(broker.Tally{Units: 5, Failed: 1}))
			if version == "canary" {
				x.awaitTrial(func(t api.Trial) bool { return t.Failed == 1 })
				x.awaitFailure("error 128: job failed has failed")
			}
		})
	}
}

func TestAPoisonRequestOfTheCanaryIsNoFailureOfTheStableVersion(t *testing.T) {
	tier.Slow(t)
	const all, none = 1, 1e-9
	for sender, c := range map[string]struct {
		shares     [2]float64
		keptFailed int64
	}{"canary": {[2]float64{all, none}, 0}, "stable": {[2]float64{none, all}, 1}} {
		t.Run(sender, func(t *testing.T) {
			x := newRig(t)
			x.hostWithPluginOn("in", nil, x.warehouse())
			for i, input := range []string{"ask poison", "ask lamp"} {
				x.startCanary(c.shares[i])
				x.start(fmt.Sprint("o", i), input)
				x.awaitTrial(func(t api.Trial) bool { return t.Units+t.KeptUnits == int64(i+1) })
			}
			a := admin.New(x.client)
			if trial, err := a.PluginTrial(x.ctx, "p"); err != nil || trial.Failed != 1 || trial.KeptFailed != c.keptFailed {
				t.Errorf("the trial is %+v, %v", trial, err)
			}
			_, err := a.RollBackPlugin(x.ctx, api.RollbackRequest{Plugin: "p", Wait: api.DefaultRolloutWait}, nil)
			x.check(err)
			var moved api.JobUpgrade
			x.check(a.UpgradeJobs(x.ctx, api.UpgradeRequest{Queue: "in", Recover: true}, compiled.Dir(), func(u api.JobUpgrade) error {
				moved = u
				return nil
			}))
			if moved.UnhandledBy != "Warehouse" {
				t.Errorf("the recovery omits the unhandled request: %+v", moved)
			}
		})
	}
}
