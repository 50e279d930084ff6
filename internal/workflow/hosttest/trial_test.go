package hosttest

import (
	"fmt"
	"testing"

	"parley/admin"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/tier"
)

func TestATrialCountsEachWorkflowOnceByHowItStands(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	stop := pluginHost(x, 'A')
	waiting(x, "older", "fatal")
	v := store(x, module(x, 'B'))
	change(x, "started a canary", func(d model.Deployment) model.Deployment { return d.Try(v, 1) })
	want := func(units, failed, waiting int64) {
		x.Helper()
		x.eventually(fmt.Sprint("the counts ", units, failed, waiting), func() bool {
			trial, err := admin.New(x.client).PluginTrial(x.ctx, "p")
			return err == nil && trial.Units == units && trial.Failed == failed && trial.Waiting == waiting && trial.KeptUnits == 0
		})
	}
	finish(x, "older", "failed")
	x.start("long", "steps 10")
	waiting(x, "fatal", "fatal")
	waiting(x, "tree", "tree tree")
	x.start("flaky", "detour flaky")
	want(4, 1, 2)

	stop() // the next host takes back what this one has counted
	pluginHost(x, 'A')
	x.retry("flaky")
	x.eventually("its second failure", func() bool { return len(x.await("flaky", "retrying").Attempts) == 2 })
	x.retry("flaky")
	want(4, 0, 3)
	finish(x, "fatal", "failed")
	finish(x, "flaky", "completed")
	want(4, 1, 1)

	child := childOf(x, "tree", broker.JobWaiting)
	waiting(x, "stuck", "pay charge 1")
	want(5, 2, 1) // one has a child that waits, and the other one that fails
	finish(x, child, "completed")
	want(5, 2, 0)
}
