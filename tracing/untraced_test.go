package tracing

import (
	"context"
	"fmt"
	"testing"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// unasked makes an attempt at message id whose handler commits these effects, and never asks for its context.
func unasked(b *bundle, id string, c model.Consequence, effects ...model.Effect) {
	u := &model.Unit{Messages: []broker.Message{message(id, 0, nil)}}
	s := b.Attempt(&host.Attempt{Queue: "orders", Plugin: "stock", Number: 1, Unit: u, Start: epoch})
	s.Ran(&host.Result{Fuel: 10, Settlement: model.Settlement{Unit: u, Effects: effects}})
	s.Settled(host.Settled{Consequence: c, Start: epoch, End: epoch})
}

func TestAnUnsampledAttemptIsCountedAndPassesItsContextOn(t *testing.T) {
	var steps []broker.Step
	b := setup(t, func(o *PipelineOptions) {
		o.Ratio, o.Prometheus = -1, "127.0.0.1:0"
		o.Keep = func(_ context.Context, some []broker.Step) error {
			steps = append(steps, some...)
			return nil
		}
	})
	sent := []model.Effect{{Kind: model.EffectSendTo, Queue: "next"}}
	unasked(b, "m1", model.Committed)
	unasked(b, "m2", model.Committed, sent...)
	unasked(b, "m3", model.Lost)
	if parse(t, sent[0].Message.Properties[broker.PropertyTraceparent]).IsSampled() {
		t.Error("what it sends is sampled")
	}
	if s := b.metrics.seriesOf(attemptKey{queue: "orders", plugin: "stock", outcome: "committed"}); s.attempts.Load() != 2 || s.fuel.Load() != 30 {
		t.Errorf("got %d commits and %d fuel, want 2 and 30", s.attempts.Load(), s.fuel.Load())
	}
	if err := b.Shutdown(t.Context()); err != nil || len(steps) != 1 || steps[0].MessageID != "m3" {
		t.Errorf("kept %+v, %v; want the attempt that was lost", steps, err)
	}
}

func TestExactlyTheTracesThatAreKeptHaveSpans(t *testing.T) {
	b, want := setup(t, func(o *PipelineOptions) { o.Ratio = 0.25 }), 0
	for i := range 400 {
		m := message(fmt.Sprint("m", i), 0, nil)
		unasked(b, m.MessageID, model.Committed)
		if b.keeps(attemptIDs("shop", "orders", m.MessageID, m.SequenceNumber, 1).trace) {
			want++
		}
	}
	if got := len(b.spans()) / 3; got != want || want < 70 || want > 130 { // process, guest and settle
		t.Errorf("%d attempts of 400 have spans, want %d, about a quarter", got, want)
	}
}
