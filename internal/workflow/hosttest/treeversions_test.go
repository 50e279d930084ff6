package hosttest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/tier"
)

// childOf lets a waiting tree start its child, and returns the child's id once that has the status.
func childOf(x *rig, parent string, status broker.JobStatus) (id string) {
	x.Helper()
	x.signal(parent, "go", "")
	x.eventually("the child of "+parent, func() bool {
		page, err := x.ListJobs(x.ctx, "in", status, "", 100)
		x.check(err)
		for _, job := range page.Jobs {
			if job.ParentID == parent {
				id = job.ID
			}
		}
		return id != ""
	})
	return id
}

func rollBack(x *rig) {
	change(x, "switched versions", func(d model.Deployment) model.Deployment {
		d, _ = d.RollBack("")
		return d
	})
}

func TestAChildRunsItsParentsVersion(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	pluginHost(x, 'A')
	for _, descendants := range []string{"plain", "deployed", "tree plain", "restart tree", "buggy"} {
		waiting(x, descendants, "tree "+descendants)
	}
	waiting(x, "foreign", "children")
	x.eventually("its children", func() bool { return x.jobs("kids", broker.JobQueued) > 0 })
	a := admin.New(x.client)
	deployed, err := a.DeployPlugin(x.ctx, api.DeployRequest{Plugin: "p", Module: module(x, 'B'), Wait: time.Minute}, nil)
	x.check(err)
	x.mentions(fmt.Sprint(deployed.Warnings), "6 unfinished jobs of queue in may start children on kids")

	finish(x, "plain", `completed: "AA"`)
	finish(x, "deployed", `completed: "AB"`)
	finish(x, childOf(x, "tree plain", broker.JobWaiting), "completed")
	x.await("tree plain", `completed: "AAA"`)
	finish(x, childOf(x, "restart tree", broker.JobWaiting), "completed")
	x.await("restart tree", `completed: "AA"`)

	retried, err := a.RetryJob(x.ctx, api.JobRef{Queue: "in", ID: childOf(x, "buggy", broker.JobFailed)})
	x.check(err)
	x.mentions(fmt.Sprint(retried.Warnings), "its parent stays on version", "parley job upgrade in buggy")
	x.await("buggy", `completed: "AB"`)
}

func TestATreeUnderACanaryRunsOneVersion(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	pluginHost(x, 'A')
	v := store(x, module(x, 'B'))
	change(x, "started a canary", func(d model.Deployment) model.Deployment { return d.Try(v, 0.5) })
	results := map[string]bool{}
	for i := range 30 {
		x.start(fmt.Sprint(i), "tree plain")
		x.signal(fmt.Sprint(i), "go", "")
	}
	for i := range 30 {
		results[string(x.await(fmt.Sprint(i), "completed").Result)] = true
	}
	x.equal("results", results, map[string]bool{`"AA"`: true, `"BB"`: true})
}

func TestARollbackMovesATreeWithItsRoot(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	pluginHost(x, 'A')
	deploy(x, 'R')
	waiting(x, "moves", "tree plain")
	waiting(x, "stays", "stuck tree plain")
	rollBack(x)
	finish(x, "moves", `completed: "AA"`)
	finish(x, "stays", `completed: "RR"`)
}

func TestAnUpgradeMovesATreeOrLeavesItWhole(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	pluginHost(x, 'A')
	waiting(x, "moves", "tree tree plain")
	waiting(x, "stays", "tree tree")
	middle, leaf := childOf(x, "moves", broker.JobWaiting), childOf(x, "stays", broker.JobWaiting)
	deploy(x, 'R')
	upgrade := func(id string) (outcomes []string) {
		x.check(admin.New(x.client).UpgradeJobs(x.ctx, api.UpgradeRequest{Queue: "in", ID: id}, compiled.Dir(), func(u api.JobUpgrade) error {
			outcomes = append(outcomes, strings.TrimSpace(fmt.Sprintf("%s %s %.16s", u.ID, u.Outcome, u.Error)))
			return nil
		}))
		return outcomes
	}
	x.equal("by the id of a child", upgrade(middle), []string{"moves moved", middle + " moved"})
	x.equal("all", upgrade(""), []string{"stays stays it moves only wi", leaf + " stays JournalMismatch:"})
	finish(x, middle, "completed")
	x.await("moves", `completed: "RRR"`)
	finish(x, leaf, "completed")
	x.await("stays", `completed: "AA"`)
}
