package hosttest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/model"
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
	change(x, "started a canary", func(d model.Deployment) model.Deployment { return d.Try(v, share) })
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
			counts := func(want model.Tally) func(api.Trial) bool {
				return func(t api.Trial) bool {
					return want == model.Tally{Units: t.Units + t.KeptUnits, Failed: t.Failed + t.KeptFailed}
				}
			}
			x.awaitTrial(counts(model.Tally{Units: 4})) // three requests and an EndDialog
			x.awaitTrial(func(t api.Trial) bool { return t.Requests+t.KeptRequests == 3 && t.Unanswered+t.KeptUnanswered == 0 })
			x.signal("failed", "paid", `"no"`)
			x.awaitTrial(counts(model.Tally{Units: 5, Failed: 1}))
			if version == "canary" {
				x.awaitTrial(func(t api.Trial) bool { return t.Failed == 1 })
				x.awaitFailure("error 128: job failed has failed")
			}
		})
	}
}

func TestAPoisonRequestOfTheStableVersionFailsBothVersions(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	x.hostWithPluginOn("in", nil, x.warehouse())
	const all, none = 1, 1e-9
	x.startCanary(none)
	x.start("stable", "ask poison")
	x.awaitTrial(func(t api.Trial) bool { return t.KeptFailed == 1 })
	x.startCanary(all)
	x.start("canary", "ask lamp")
	x.awaitTrial(func(t api.Trial) bool { return t.Failed == 1 && t.KeptFailed == 1 && t.Objection == "" })

	a := admin.New(x.client)
	_, err := a.RollBackPlugin(x.ctx, api.RollbackRequest{Plugin: "p", Wait: api.DefaultRolloutWait}, nil)
	x.check(err)
	var moved api.JobUpgrade
	x.check(a.UpgradeJobs(x.ctx, api.UpgradeRequest{Queue: "in", Recover: true}, compiled.Dir(), func(u api.JobUpgrade) error {
		moved = u
		return nil
	}))
	x.equal("the recovery names the unhandled request's service", moved.UnhandledBy, "Warehouse")
}

func TestACanaryWhoseRequestTurnsAServiceOffIsPausedUntilTheRepair(t *testing.T) {
	tier.Slow(t)
	const jobs = 30 // as failures, they would abort it
	x := newRig(t)
	x.hostWithPluginOn("in")
	x.startCanary(1)
	for i := range jobs {
		x.start(fmt.Sprint("o", i), "ask lamp")
		x.await(fmt.Sprint("o", i), "waiting")
	}
	var isRepaired atomic.Bool
	x.config = warehouseConfig
	x.host(nil, parley.HandlerFunc(func(ctx context.Context, m *parley.Message) error {
		if !isRepaired.Load() {
			return errors.New("out of order")
		}
		return x.warehouse().Handle(ctx, m)
	}))
	x.awaitTrial(func(t api.Trial) bool {
		return t.Units == 1 && t.Failed == 1 && strings.Contains(t.Objection, "service Warehouse OFF")
	})
	_, err := admin.New(x.client).PromotePlugin(x.ctx, api.PromoteRequest{Plugin: "p"}, nil)
	x.equal("a promotion is rejected", strings.Contains(fmt.Sprint(err), "service Warehouse OFF"), true)
	started := 0
	runsVersion := func(version string) func() bool {
		return func() bool {
			started++
			id := fmt.Sprint("probe", started)
			x.start(id, "tree")
			x.signal(id, "go", "true")
			return strings.Contains(string(x.await(id, "completed").Result), version)
		}
	}
	x.eventually("a new job on the stable version", runsVersion("A"))

	isRepaired.Store(true)
	x.check(x.SetStatus(x.ctx, "kids", broker.QueueActive))
	x.awaitTrial(func(t api.Trial) bool {
		return t.Status == api.TrialCanary && t.Units >= jobs && t.Failed == 0 && t.Objection == ""
	})
	x.eventually("a new job on the canary", runsVersion("B"))
}

func TestHostsAbortACanaryThatLeavesRequestsUnanswered(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	x.hostWithPluginOn("kids", parley.Workflow(x.order))
	x.startCanary(0.5)
	for i := range 80 {
		x.start(fmt.Sprint("o", i), `"only A replies"`)
	}
	x.awaitTrial(func(t api.Trial) bool {
		return t.Status == api.TrialAborted && strings.Contains(t.Objection, "requests unanswered")
	})
}
