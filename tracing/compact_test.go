package tracing

import (
	"slices"
	"testing"
	"time"

	"go.opentelemetry.io/otel/codes"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// The handles of the two sides of one conversation, and its id.
const (
	initiatorHandle = "00000001-6f1d-4a0e-9c11-2f0f3a5b7c9d"
	targetHandle    = "00000002-6f1d-8a0e-9c11-2f0f3a5b7c9d"
	conversationID  = "00000000-6f1d-4a0e-9c11-2f0f3a5b7c9d"
)

func TestACompactAttemptIsOneSpan(t *testing.T) {
	b := setup(t, func(o *PipelineOptions) { o.CompactSpans = true })
	older, newer := message("m1", 0, nil), message("m2", 0, nil)
	older.WaitingSince, newer.WaitingSince = epoch.Add(-3*time.Second), epoch.Add(-time.Second)
	b.deliver([]broker.Message{newer, older}, host.Result{
		Elapsed:    250 * time.Millisecond,
		Spans:      []host.GuestSpan{{Name: "look up", Start: epoch, End: epoch}},
		Calls:      []model.HTTPCall{{Method: "GET", SpanID: [8]byte{1}}},
		Statements: []model.SQLCall{{Database: "shop", Text: "select 1"}},
		Telemetry:  &host.GuestTelemetry{Attempt: host.GuestSpan{Failed: true, Error: "declined"}},
		Settlement: model.Settlement{Effects: []model.Effect{{Kind: model.EffectSendTo, Queue: "mail"}}},
	}, model.Committed)
	if got, want := slices.Sorted(slices.Values(names(b.spans()))), []string{"GET", "SELECT shop", "look up", "process orders", "send mail"}; !slices.Equal(got, want) {
		t.Fatalf("got the spans %q, want %q", got, want)
	}
	attempt := b.named("process orders")
	for _, s := range b.spans() {
		if s.Name != attempt.Name && s.Parent.SpanID() != attempt.SpanContext.SpanID() {
			t.Errorf("%s is no child of the attempt", s.Name)
		}
	}
	if value(attempt, "parley.queue.wait.duration") != "3" || value(attempt, "parley.handler.duration") != "0.25" || value(attempt, "parley.settle.duration") == "" {
		t.Errorf("got the attributes %v", attempt.Attributes)
	}
	if attempt.Status.Code != codes.Error || value(attempt, "parley.terminal_failure") != "" {
		t.Errorf("the handler's status is lost, or makes a terminal failure: %v", attempt.Status)
	}
}

func TestBothSidesOfADialogHaveItsID(t *testing.T) {
	for _, handle := range []string{initiatorHandle, targetHandle} {
		b, m := setup(t, nil), message("m1", 0, nil)
		m.Conversation, m.FarService = handle, "far"
		b.deliver([]broker.Message{m}, host.Result{Settlement: model.Settlement{Effects: []model.Effect{{Kind: model.EffectSend, Conversation: handle}}}}, model.Committed)
		for _, name := range []string{"process orders", "send far"} {
			if s := b.named(name); value(s, "messaging.message.conversation_id") != conversationID || value(s, "parley.conversation_handle") != handle {
				t.Errorf("%s has %v", name, s.Attributes)
			}
		}
	}
}
