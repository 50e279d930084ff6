package tracing

import (
	"fmt"
	"maps"
	"net/http/httptest"
	"slices"
	"testing"

	"go.opentelemetry.io/otel/trace"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

func TestAChainOfMessagesGoesOnInLinkedTraces(t *testing.T) {
	staging := func(queues ...string) func(*bundle, int, broker.Message) map[string]string {
		return func(b *bundle, i int, m broker.Message) map[string]string {
			send := model.Effect{Kind: model.EffectSendTo, Queue: queues[(i+1)%len(queues)]}
			_, sent := b.deliverTo(queues[i%len(queues)], []broker.Message{m}, host.Result{Settlement: model.Settlement{Effects: []model.Effect{send}}}, model.Committed)
			return sent[0].Message.Properties
		}
	}
	for name, c := range map[string]struct {
		sampler string
		hop     func(*bundle, int, broker.Message) map[string]string
	}{
		"to itself":            {"own", staging("a")},
		"to itself, embedded":  {"provider", staging("a")},
		"between two handlers": {"own", staging("a", "b")},
		"by a worker": {"own", func(b *bundle, _ int, m broker.Message) map[string]string {
			ctx, _ := b.Received(t.Context(), "a", model.Delivery{Token: m.MessageID, Unit: &model.Unit{Messages: []broker.Message{m}}})
			var sender keptSender
			_, _ = b.Sender(&sender).Send(ctx, "a", broker.Outgoing{})
			b.Settling("a", "w", []model.TokenSettlement{{Token: m.MessageID}}, func([]string) []model.Delivery { return nil })(make([]model.SettleResult, 1))
			return sender.sent.Properties
		}},
	} {
		b, props := atRatio(t, 1)[c.sampler], sentBy(producer)
		for i := range 1100 {
			props = c.hop(b, i, message(fmt.Sprint("m", i), 0, props))
		}
		sizes, links := map[trace.TraceID]int{}, 0
		for _, s := range b.spans() {
			if sizes[s.SpanContext.TraceID()]++; !s.Parent.IsValid() && len(s.Links) == 1 && s.Links[0].SpanContext.TraceID() != s.SpanContext.TraceID() {
				links++
			}
		}
		if got := slices.Collect(maps.Values(sizes)); len(got) != 3 || slices.Max(got) > maxWorkflowSpans+20 || links != 2 {
			t.Errorf("%s: traces of %v spans, with %d links between them", name, got, links)
		}
	}
}

func TestAWorkersRequestsStartNoTrace(t *testing.T) {
	b := setup(t, nil)
	for _, route := range []string{"receive", "settle", "tasks/{lock_token}", "locks/{lock_token}/output", "messages"} {
		b.ObserveRequest(httptest.NewRequest("POST", "/", nil), "/v1/queues/{queue}/"+route)(200)
	}
	traced := httptest.NewRequest("POST", "/", nil)
	traced.Header.Set(broker.PropertyTraceparent, producer)
	b.ObserveRequest(traced, "/v1/queues/{queue}/settle")(200)
	if got := names(b.spans()); !slices.Equal(got, []string{"POST /v1/queues/{queue}/messages", "POST /v1/queues/{queue}/settle"}) {
		t.Errorf("got the spans %v", got)
	}
}

func TestAWideFanOutGoesOnInLinkedTraces(t *testing.T) {
	for name, fansOutAgain := range map[string]func(n, depth int) bool{
		"pages of items": func(n, depth int) bool { return n == 0 && depth < 12 },
		"a tree":         func(_, depth int) bool { return depth < 2 },
	} {
		b, count := atRatio(t, 1)["own"], 0
		var handle func(properties map[string]string, n, depth int)
		handle = func(properties map[string]string, n, depth int) {
			var result host.Result
			if fansOutAgain(n, depth) {
				result.Settlement.Effects = slices.Repeat([]model.Effect{{Kind: model.EffectSendTo, Queue: "items"}}, 40)
			}
			count++
			_, sent := b.deliverTo("pages", []broker.Message{message(fmt.Sprint("m", count), 0, properties)}, result, model.Committed)
			for i := range sent {
				handle(sent[i].Message.Properties, i, depth+1)
			}
		}
		handle(sentBy(producer), 0, 0)
		sizes := map[trace.TraceID]int{}
		for _, s := range b.spans() {
			sizes[s.SpanContext.TraceID()]++
			if !s.Parent.IsValid() && len(s.Links) != 1 {
				t.Fatalf("%s: %s starts a trace with %d links", name, s.Name, len(s.Links))
			}
		}
		if largest := slices.Max(slices.Collect(maps.Values(sizes))); largest < 40*spansPerHop || largest > 2*40*spansPerHop {
			t.Errorf("%s: the largest trace has %d spans, want those of one fan-out", name, largest)
		}
	}
}
