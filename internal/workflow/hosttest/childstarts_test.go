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

// Children take dollars in version D, and cents in the others. Each returns its version and the cents that it has charged.

// startPayments starts a job for each order, which is also its id, and waits for that many charges in backoff and waiting workflows.
func startPayments(x *rig, charges, workflows int64, orders ...string) {
	for _, order := range orders {
		x.start(order, "pay "+order)
	}
	x.eventually("the children", func() bool {
		return x.jobs("in", broker.JobRetrying) == charges && x.jobs("in", broker.JobWaiting) == workflows
	})
}

// releaseChildren lets the charges and reservations finish.
func releaseChildren(x *rig) {
	page, err := x.ListJobs(x.ctx, "in", "", "", 100)
	x.check(err)
	for _, job := range page.Jobs {
		if job.Status == broker.JobRetrying {
			x.retry(job.ID)
		} else if job.Status == broker.JobWaiting && strings.HasPrefix(job.ParentID, "reserve") {
			x.signal(job.ID, "go", "")
		} else {
			continue
		}
		x.await(job.ID, "completed") // or a parent might move before its last child runs
	}
}

func TestARollbackMovesOnlyTheChildrenThatBothVersionsStartAlike(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	pluginHost(x, 'A')
	deploy(x, 'D')
	startPayments(x, 9, 12, "charge 0 0", "charge 25 0", "charge 0 25", "renamed 0", "relay 25 0", "reserve 25 0", "reserve 7")
	rolledBack, err := admin.New(x.client).RollBackPlugin(x.ctx, api.RollbackRequest{Plugin: "p", Wait: 2 * time.Minute}, nil)
	x.check(err)
	x.mentions(fmt.Sprint(rolledBack.Warnings), "12 of 14 started child jobs will stay")

	_, err = x.client.ForceCancelJob(x.ctx, api.JobRef{Queue: "in", ID: "reserve 7"})
	x.check(err)
	x.eventually("the refund", func() bool { return len(x.sent()) > 0 })
	x.equal("the refund of a child whose parent has ended", x.sent(), []string{"D700"})

	finish(x, "charge 0 25", "waiting: 2 children") // this parent runs before its children
	releaseChildren(x)
	x.await("charge 0 25", `completed: "D0 D2500"`)
	finish(x, "charge 25 0", `completed: "D2500 D0"`)
	finish(x, "charge 0 0", `completed: "A0 A0"`)
	finish(x, "renamed 0", `completed: "D0"`)
	finish(x, "relay 25 0", `completed: "D2500 D0"`)
	finish(x, "reserve 25 0", `completed: "D2500 D0"`)
}

func TestTheChildrenOfAnEndedCanaryKeepTheirAmounts(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	pluginHost(x, 'A')
	v := store(x, module(x, 'D'))
	change(x, "started a canary", func(d model.Deployment) model.Deployment { return d.Try(v, 1) })
	startPayments(x, 3, 2, "charge 25 0", "charge 0")
	change(x, "", func(d model.Deployment) model.Deployment {
		d, _ = d.RollBack("")
		return d
	})
	x.eventually("the end of the canary", func() bool {
		hosts, err := x.ListHosts(x.ctx)
		return err == nil && !strings.Contains(fmt.Sprint(hosts), v.Digest)
	})
	releaseChildren(x)
	finish(x, "charge 0", `completed: "A0"`)
	finish(x, "charge 25 0", `completed: "D2500 D0"`)
}

func TestAnUpgradeLeavesATreeWhoseChildWouldStartDifferently(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	pluginHost(x, 'A')
	startPayments(x, 4, 2, "charge 0 25 3", "charge 0")
	deploy(x, 'D')
	outcomes := map[string]string{}
	x.check(admin.New(x.client).UpgradeJobs(x.ctx, api.UpgradeRequest{Queue: "in"}, compiled.Dir(), func(u api.JobUpgrade) error {
		outcomes[u.ID] = u.Outcome + " " + u.Error
		return nil
	}))
	x.mentions(outcomes["charge 0 25 3"], "stays", `2 unfinished child jobs with another type or input, beginning with "part 1"`)
	releaseChildren(x)
	finish(x, "charge 0 25 3", `completed: "A0 A2500 A300"`)
	finish(x, "charge 0", `completed: "D0"`)
}

func TestARetriedParentTakesAFixWithoutItsChildren(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	pluginHost(x, 'A')
	startPayments(x, 1, 3, "charge 25", "reserve 25")
	deploy(x, 'D')
	for _, parent := range []string{"charge 25", "reserve 25"} {
		x.signal(parent, "go", "true")
		x.await(parent, "failed: Bug")
		x.retry(parent)
	}
	x.await("reserve 25", "waiting")    // its child has a version of its own
	x.await("charge 25", "failed: Bug") // its child would follow
	releaseChildren(x)
	x.await("reserve 25", `completed: "A2500"`)
	x.eventually("the charge", func() bool { return x.jobs("in", broker.JobCompleted) == 3 })
	x.retry("charge 25")
	x.await("charge 25", `completed: "A2500"`)
}
