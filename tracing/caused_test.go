package tracing

import (
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// TestTimersAndEndsBringTheContextOfTheirAttempt: what the broker writes later belongs to the trace of who caused it.
func TestTimersAndEndsBringTheContextOfTheirAttempt(t *testing.T) {
	b := setup(t, nil)
	ended := message("m1", 0, map[string]string{broker.PropertyTraceparent: producer})
	ended.Kind, ended.Conversation = broker.KindEndDialog, "over"
	_, effects := b.deliver([]broker.Message{ended}, host.Result{Settlement: model.Settlement{Effects: []model.Effect{
		{Kind: model.EffectTimer, Conversation: "c1", After: time.Second},
		{Kind: model.EffectEnd, Conversation: "c2"},
		{Kind: model.EffectTimer, Conversation: "c3"}, // cancels
		{Kind: model.EffectEnd, Conversation: "over"}, // tells nobody
	}}}, model.Committed)
	for i, name := range []string{"timer", "end"} {
		s := b.named(name)
		if got := effects[i].Message.Properties[broker.PropertyTraceparent]; got != traceparent(s.SpanContext) || s.Parent.SpanID() != b.named("process orders").SpanContext.SpanID() {
			t.Errorf("%s: got traceparent %q below %s, want that of a span below the attempt", name, got, s.Parent.SpanID())
		}
		if value(s, "messaging.operation.type") != []string{"create", "send"}[i] || value(s, "parley.conversation_handle") != []string{"c1", "c2"}[i] {
			t.Errorf("%s has the attributes %v", name, s.Attributes)
		}
	}
	if len(effects[2].Message.Properties)+len(effects[3].Message.Properties) != 0 {
		t.Error("an effect of which no message comes got a context")
	}
}

// TestWhatRepeatsBeginsATraceEachTime: a timer that fires every minute for a year would else make one endless trace.
func TestWhatRepeatsBeginsATraceEachTime(t *testing.T) {
	b := setup(t, nil)
	b.deliver([]broker.Message{message("m1", 0, map[string]string{broker.PropertyTraceparent: producer, model.PropertyPlanned: "1"})}, host.Result{}, model.Committed)
	s := b.named("process orders")
	if s.Parent.IsValid() || len(s.Links) != 1 || s.Links[0].SpanContext.SpanID() != parse(t, producer).SpanID() {
		t.Errorf("got parent %s and the links %v, want a new trace with a link to who armed it", s.Parent.SpanID(), s.Links)
	}
}

// TestLinesBelongToTheSpanThatWasActive, and else to the attempt.
func TestLinesBelongToTheSpanThatWasActive(t *testing.T) {
	b := setup(t, nil)
	at := func(s int) time.Time { return epoch.Add(time.Duration(s) * time.Second) }
	var lines []model.LogLine
	for i, text := range []string{"before", "outer", "inner", "outer again", "after"} {
		lines = append(lines, model.LogLine{Time: at(2 * i), Text: text, Stream: "log", Span: min(i, 4-i)})
	}
	b.deliver([]broker.Message{message("m1", 0, nil)}, host.Result{Logs: lines, Spans: []host.GuestSpan{
		{Name: "whole", Start: at(1), End: at(7)}, {Name: "part", Start: at(3), End: at(5), Parent: 1},
	}}, model.Committed)
	for span, want := range map[string]string{"process orders": "before after ", "whole": "outer outer again ", "part": "inner "} {
		got := ""
		for _, e := range b.named(span).Events {
			got += e.Attributes[0].Value.AsString() + " "
		}
		if got != want {
			t.Errorf("the span %s has the lines %q, want %q", span, got, want)
		}
	}
}
