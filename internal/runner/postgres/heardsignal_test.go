package postgres

import (
	"testing"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func TestASignalThatALostCommitHadHeardBecomesNoDeadLetter(t *testing.T) {
	tier.Slow(t)
	signal := model.Effect{Kind: model.EffectSignal, Queue: "work", Text: "paid", Message: broker.Outgoing{MessageID: "a"}}
	sendWithDatabase := func(r *rig) {
		r.queue = "in"
		r.receive(1).claim().commit(signal).settle()
		r.queue = "work"
	}
	// Each returns how much Redis keeps. The signal comes again at another time, so the receipt does not find it in the mail.
	for name, before := range map[string]func(*rig) int64{
		"its sender's receipt restores it": func(r *rig) int64 {
			r.start("a", "")
			r.step("wait", "").settle()
			written := r.redis.Written(r)
			sendWithDatabase(r)
			return written
		},
		"it waits for the lost start": func(r *rig) int64 {
			r.commitWithoutDatabase(signal)
			r.messages("work")
			written := r.redis.Written(r)
			r.start("a", "")
			r.step("wait...", "").settle()
			return written
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newFencedRig(t, "")
			r.send("", "payment")
			written := before(r)
			r.messages("work")
			r.step("ship", broker.JobCompleted).settle()
			r.loseWrites(written)
			r.recover()
			redistest.Eventually(t, "the signal to have arrived", func() bool {
				r.messages("work")
				return must(r.b.Queue(t.Context(), "in")).Counts.Transmission+must(r.b.Queue(t.Context(), "work")).Counts.EarlySignals == 0
			})
			r.wantJob("a", "", "completed ship")
			if counts := must(r.b.Queue(t.Context(), "work")).Counts; counts != (broker.Counts{}) {
				t.Errorf("the queue has %+v", counts)
			}
		})
	}
}
