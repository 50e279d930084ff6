package admin

import (
	"errors"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

func TestATraceEndsWithItsWorkflowAlthoughTheLastStepsWereNotSampled(t *testing.T) {
	t.Parallel()
	a, ctx := connect(t, redistest.Shared(t).URL(), redistest.Namespace(t)), t.Context()
	queue := broker.DefaultQueue("q", false)
	queue.Jobs = broker.DefaultJobs()
	_, err := a.broker.Apply(ctx, broker.Definitions{Queues: []broker.QueueSettings{queue}}, false)
	must(t, err)
	job, err := a.Client().StartJob(ctx, "q", api.Outgoing{MessageID: "order"})
	must(t, err)
	must(t, a.broker.KeepSteps(ctx, []broker.Step{{
		Kind: model.StepAttempt, At: time.Now(), Queue: "q", MessageID: "order", JobUID: job.UID, Outcome: outcomeCommitted, WorkflowStep: `step "charge"`,
	}}))
	must(t, a.Client().Consume(ctx, api.ReceiveRequest{Path: "q", Max: 1}, api.Settlement{Action: api.ActionComplete}, func([]api.Message) error { return nil }))
	job, err = a.Client().Job(ctx, job.JobRef)
	must(t, err)
	rows, err := a.Trace(ctx, api.TraceRequest{ID: "order"}, nil)
	must(t, err)
	if finished := job.Stored.FinishedAt; finished.IsZero() || !rows[0].Time.Time().Equal(finished) {
		t.Errorf("the job finished at %v, and its trace is %+v", finished, rows)
	}
}

func TestTheTraceOfADialogsReceiptLeadsToItsConversation(t *testing.T) {
	t.Parallel()
	a := withService(t)
	handle := beginDialog(t, a)
	receipt, err := a.broker.SendOn(t.Context(), handle, broker.Outgoing{})
	must(t, err)
	_, err = a.Trace(t.Context(), api.TraceRequest{ID: receipt.MessageID}, nil)
	_, hint := broker.Explain(err)
	if !errors.Is(err, broker.ErrUnknownMessage) || !strings.Contains(hint, "dialog show "+handle) {
		t.Errorf("got %v", err)
	}
}
