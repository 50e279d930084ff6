package admin

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

func withService(t *testing.T) *Admin {
	a := connect(t, redistest.Shared(t).URL(), redistest.Namespace(t))
	_, err := a.broker.Apply(t.Context(), broker.Definitions{
		Queues:   []broker.QueueSettings{broker.DefaultQueue("q", true)},
		Services: []broker.Service{{Name: "//shop/Stock", Queue: "q", Contracts: []string{broker.ContractDefault}}},
	}, false)
	must(t, err)
	return a
}

func beginDialog(t *testing.T, a *Admin) string {
	e, err := a.Client().BeginDialog(t.Context(), api.BeginDialogRequest{From: "//shop/Stock", To: "//shop/Stock"})
	must(t, err)
	return e.ConversationHandle
}

func TestPagesOfASearchHaveEachEndpointOnceAndOldestFirst(t *testing.T) {
	t.Parallel()
	a := withService(t)
	for range 20 {
		beginDialog(t, a)
	}
	var began []time.Time
	handles := map[string]bool{}
	for cursor, more := "", true; more; more = cursor != "" {
		page, next, err := a.FindEndpoints(t.Context(), api.EndpointFilter{Service: "//shop/Stock"}, cursor, 3)
		must(t, err)
		for _, e := range page {
			began, handles[e.ConversationHandle] = append(began, e.CreatedTime.Time()), true
		}
		cursor = next
	}
	if len(began) != 20 || len(handles) != 20 || !slices.IsSortedFunc(began, time.Time.Compare) {
		t.Errorf("%d endpoints began at %v", len(handles), began)
	}
}

func TestAConversationAndItsTraceLeadToEachOther(t *testing.T) {
	t.Parallel()
	a, ctx, traceID := withService(t), t.Context(), strings.Repeat("ab", 16)
	handle := beginDialog(t, a)
	_, err := a.broker.SendOn(ctx, handle, broker.Outgoing{Properties: map[string]string{"traceparent": "00-" + traceID + "-0123456789abcdef-01"}})
	must(t, err)
	must(t, a.Client().Consume(ctx, api.ReceiveRequest{Path: "q", Max: 1}, api.Settlement{Action: api.ActionComplete}, func([]api.Message) error { return nil }))
	must(t, a.broker.KeepSteps(ctx, []broker.Step{{
		Kind: model.StepAttempt, At: time.Now(), Queue: "q", MessageID: "order", TraceID: traceID, Sent: []broker.SentStep{{To: handle, SpanID: "0123456789abcdef"}},
	}}))
	dialog, err := a.Dialog(ctx, handle, 1)
	must(t, err)
	rows, err := a.Trace(ctx, api.TraceRequest{ID: dialog.TraceID}, nil)
	must(t, err)
	if !slices.ContainsFunc(rows, func(r api.TraceStep) bool {
		return r.Summary == "sent to //shop/Stock" && r.ConversationHandle == handle
	}) {
		t.Errorf("the trace is %+v", rows)
	}
}
