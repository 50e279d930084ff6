package tracing

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/workflow"
)

func TestAWorkflowCountsEachStepAndEndsOnce(t *testing.T) {
	b := setup(t, func(o *PipelineOptions) { o.Prometheus = "127.0.0.1:0" })
	began := time.Now().Add(-2 * time.Hour)
	charge := &workflow.Report{Kind: "step", Step: "charge", Began: began}
	declined := failed(model.ReasonHandlerError, "declined")
	declined.Workflow = charge
	b.deliver(jobMessage("o"), host.Result{Workflow: &workflow.Report{Began: began}}, model.Committed)
	b.deliver(jobMessage("o"), declined, model.RolledBack)
	b.deliver(jobMessage("o"), host.Result{Workflow: charge}, model.Committed)
	b.deliver(jobMessage("o"), host.Result{Workflow: &workflow.Report{Kind: "undo", Step: "refund", Began: began, Outcome: broker.JobCancelled}}, model.Committed)

	got := samples(page(t, b), `^parley_workflow_steps_total|^parley_job_duration_seconds_bucket.*le="(3600|14400)"`, "parley_outcome|parley_state|le")
	if diff := cmp.Diff([]string{"cancelled 14400 1", "cancelled 3600 0", "completed 2", "failed 1"}, got); diff != "" {
		t.Error(diff)
	}
}

func TestACrashCountsAsAFailedStepUnlessItIsUncertain(t *testing.T) {
	b := setup(t, func(o *PipelineOptions) { o.Prometheus = "127.0.0.1:0" })
	m := broker.Message{Journal: &broker.JournalHead{Step: broker.WorkflowStep{Kind: "step", Name: "charge"}}}
	for _, uncertain := range []bool{false, false, true} {
		b.Died(&model.DeadAttempt{Queue: "q", Message: m, Uncertain: uncertain, Consequence: model.RolledBack})
	}
	got := samples(page(t, b), `^parley_workflow_steps_total`, "parley_outcome")
	if diff := cmp.Diff([]string{"failed 2"}, got); diff != "" {
		t.Error(diff)
	}
}
