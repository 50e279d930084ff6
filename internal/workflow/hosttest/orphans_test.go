package hosttest

import (
	"testing"

	"parley/admin"
	"parley/api"
	"parley/broker"
)

func (x *rig) childrenAreUndone() {
	x.Helper()
	x.eventually("cancelled children", func() bool { return x.jobs("kids", broker.JobCancelled) == 2 })
	x.equal("undo steps", x.noted(), "child child")
}

func TestAPurgeWithoutAHostSaysWhatIsLeft(t *testing.T) {
	onBothTopologies(t, func(x *rig) {
		family(x)()
		operator := admin.New(x.client)
		for range 2 {
			plan, err := operator.PlanPurge(x.ctx, api.PurgeRequest{Path: "in"})
			x.check(err)
			purged, err := operator.Purge(x.ctx, plan)
			x.check(err)
			x.equal("purged and left", []int64{purged.Purged, purged.Cancelling}, "[0 1]")
		}
		x.check(x.DeleteMessage(x.ctx, "in", x.await("o", "queued").SequenceNumber))
		x.host(familyHandlers(x)...)
		x.await("o", "cancelled")
		x.childrenAreUndone()
	})
}

func TestDeletingAQueueCancelsTheChildrenOfItsWorkflows(t *testing.T) {
	onBothTopologies(t, func(x *rig) {
		family(x)
		x.eventually("no start in transit", func() bool {
			info, err := x.Queue(x.ctx, "in")
			return err == nil && info.Counts.Transmission == 0
		})
		x.check(x.DeleteQueue(x.ctx, "in"))
		x.childrenAreUndone()
	})
}

func TestAForcedCancelReachesADisabledQueueOnACluster(t *testing.T) {
	t.Parallel()
	x := clusterRig(t)
	family(x)
	x.check(x.SetStatus(x.ctx, "kids", broker.QueueDisabled))
	_, err := x.ForceCancelJob(x.ctx, "in", "o", "")
	x.check(err)
	x.await("o", "cancelled")
	x.eventually("sent cancels", func() bool {
		info, err := x.Queue(x.ctx, "in")
		return err == nil && info.Counts.Transmission == 0
	})
	x.check(x.SetStatus(x.ctx, "kids", broker.QueueActive))
	x.childrenAreUndone()
}
