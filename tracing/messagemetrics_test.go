package tracing

import (
	"context"
	"fmt"
	"runtime"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/tier"
)

func typed(kinds ...string) (all []broker.Message) {
	for _, kind := range kinds {
		all = append(all, broker.Message{MessageID: "m", Type: kind})
	}
	return all
}

type rejectingSender struct{ model.Sender }

func (rejectingSender) Send(context.Context, string, ...broker.Outgoing) ([]model.Receipt, error) {
	return nil, broker.ErrUnknownEntity
}

func TestMessagesAreCountedByTypeAndDestination(t *testing.T) {
	for name, edit := range map[string]func(*PipelineOptions){"with spans": func(*PipelineOptions) {}, "without": func(o *PipelineOptions) { o.Exporter = nil }} {
		b := setup(t, func(o *PipelineOptions) { edit(o); o.Prometheus = "127.0.0.1:0" })
		commit := func(effects ...model.Effect) host.Result {
			return host.Result{Settlement: model.Settlement{Effects: effects}}
		}
		send := model.Effect{Kind: model.EffectSendTo, Queue: "out"}
		b.deliver(typed("paid", "sent", ""), commit(send, send), model.Committed)
		b.deliver(typed("paid", "sent"), commit(model.Effect{Kind: model.EffectDeadLetter, Index: 1}), model.Committed)
		b.deliver(typed("paid"), commit(send), model.Refused)
		b.Received(t.Context(), "orders", model.Delivery{Token: "t", Unit: &model.Unit{Messages: typed("external")}})
		b.Died(&model.DeadAttempt{Queue: "orders", Token: "t", Consequence: model.RolledBack})
		_, _ = b.Sender(&keptSender{}).Send(t.Context(), "out", broker.Outgoing{})
		_, _ = b.Sender(rejectingSender{}).Send(t.Context(), "typo", broker.Outgoing{}, broker.Outgoing{})

		text := page(t, b)
		for _, c := range []struct {
			match, labels string
			want          []string
		}{
			{`^parley_message_type_deliveries_total`, "message_type|outcome", []string{
				"DEFAULT committed 1", "external rolled_back 1", "paid committed 2", "paid refused 1", "sent committed 1", "sent dead_lettered 1",
			}},
			{`^parley_message_type_duration_seconds_count`, "message_type", []string{"DEFAULT 1", "external 1", "paid 3", "sent 2"}},
			{`^messaging_client_consumed_messages_total`, "destination_name", []string{"orders 7"}},
			{`^messaging_client_sent_messages_total`, "error_type|destination_name", []string{broker.ErrUnknownEntity.Reason + " typo 2", "out 3"}},
			{`^messaging_process_duration_seconds_bucket.*"rolled_back".*le="3600`, "outcome", []string{"rolled_back 1"}},
		} {
			if d := cmp.Diff(c.want, samples(text, c.match, c.labels)); d != "" {
				t.Errorf("%s: %s (-want +got):\n%s", name, c.match, d)
			}
		}
	}
}

func TestAMillionMessageTypesLeaveMemoryFlat(t *testing.T) {
	tier.Slow(t)
	b := setup(t, func(o *PipelineOptions) { o.Exporter, o.Prometheus = nil, "127.0.0.1:0" })
	told := host.Attempt{Queue: "orders", Number: 1, Unit: &model.Unit{Messages: typed("")}, Start: epoch}
	heapAfter := func(from, to int) int64 {
		var res host.Result
		for i := from; i < to; i++ {
			told.Unit.Messages[0].Type = fmt.Sprint("type", i)
			s := b.Attempt(&told)
			s.Ran(&res)
			s.Settled(host.Settled{})
		}
		var memory runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&memory)
		return int64(memory.HeapAlloc)
	}
	before := heapAfter(0, 1000)
	grown := heapAfter(1000, 1_000_000) - before
	t.Logf("the heap has grown by %d bytes", grown)
	got := samples(page(t, b), `^parley_message_type_deliveries_total`, "message_type")
	if grown > 1<<20 || len(got) != maxReasonsOfQueue+1 || got[0] != "other 999900" {
		t.Errorf("the heap has grown by %d bytes, and there are %d series, the first %q", grown, len(got), got[0])
	}
}
