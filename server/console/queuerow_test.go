package console

import (
	"testing"

	"parley/broker"
	"parley/internal/model/convert"
)

func TestWaitingWorkflowsAreNotScheduled(t *testing.T) {
	t.Parallel()
	q := convert.Queue(&broker.QueueInfo{Counts: broker.Counts{Scheduled: 5}, WaitingWorkflows: 3})
	if got := newQueueRow(&q, nil).Scheduled(); got != 2 {
		t.Errorf("%d are scheduled, want 2", got)
	}
}
