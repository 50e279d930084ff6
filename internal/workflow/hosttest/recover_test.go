package hosttest

import (
	"slices"
	"strings"
	"testing"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/tier"
)

func TestRecoveryDropsOnlyCallsThatNeverCompleted(t *testing.T) {
	tier.Slow(t)
	t.Run("redis", func(t *testing.T) { recoversJobs(newRig(t)) })
	t.Run("embedded", func(t *testing.T) { recoversJobs(newEmbeddedRig(t)) })
}

func recoversJobs(x *rig) {
	pluginHost(x, 'A')
	waiting(x, "older", "detour older")
	deploy(x, 'C')
	deploy(x, 'B')
	for how, status := range map[string]string{"retrying": "retrying", "parked": "failed", "completed": "waiting", "unstorable": "failed", "parent child": "retrying"} {
		x.start(how, "detour "+how)
		x.await(how, status)
	}
	x.eventually("the child to fail", func() bool { return len(x.sent()) == 7 })
	x.signal("retrying", "go", "") // it is ahead of the request in the mail
	a := admin.New(x.client)
	_, err := a.RollBackPlugin(x.ctx, api.RollbackRequest{Plugin: "p", Wait: api.DefaultRolloutWait}, nil)
	x.check(err)

	var child string
	recoverAll := func(dryRun bool) (rows []string) {
		x.check(a.UpgradeJobs(x.ctx, api.UpgradeRequest{Queue: "in", Recover: true, DryRun: dryRun}, compiled.Dir(), func(u api.JobUpgrade) error {
			if strings.Contains(u.ID, ".") {
				child, u.ID = u.ID, "child"
			}
			rows = append(rows, u.ID+": "+u.Outcome+" "+u.Dropped)
			return nil
		}))
		return slices.Sorted(slices.Values(rows))
	}
	rows := func(outcome string) []string {
		outcome += ` undo "unscreen", step "screen"`
		return []string{"child: " + outcome, "completed: stays ", "parent child: " + outcome, "parked: " + outcome, "retrying: " + outcome, "unstorable: stays "}
	}
	x.equal("the plan", recoverAll(true), rows("replays"))
	x.equal("the recovery", recoverAll(false), rows("pending"))
	x.await("retrying", `completed: "C"`)
	finish(x, "parked", `completed: "C"`)
	finish(x, child, `completed: "C"`)
	finish(x, "parent child", `completed: "CC"`)
	finish(x, "completed", `completed: "B"`)
	x.equal("a second recovery", recoverAll(false), []string{"unstorable: stays "})
	x.equal("sent", slices.Sorted(slices.Values(x.sent())), []string{
		"child book C", "child pay B", "completed book B", "completed pay B", "older pay A", "parent child book C", "parent child pay B",
		"parked book C", "parked pay B", "retrying book C", "retrying pay B", "unstorable pay B",
	})
}

func TestRecoveryRetriesJobsThatNeedNoDrop(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	pluginHost(x, 'C')
	deploy(x, 'A')
	waiting(x, "bug", "bug")
	finish(x, "bug", "failed: Bug")
	waiting(x, "parent", "tree buggy")
	childOf(x, "parent", broker.JobFailed)
	a := admin.New(x.client)
	_, err := a.RollBackPlugin(x.ctx, api.RollbackRequest{Plugin: "p", Wait: api.DefaultRolloutWait}, nil)
	x.check(err)
	x.check(a.UpgradeJobs(x.ctx, api.UpgradeRequest{Queue: "in", Recover: true}, compiled.Dir(), func(api.JobUpgrade) error { return nil }))
	x.await("bug", `completed: "AC"`)
	x.await("parent", `completed: "CC"`)
}
