package postgres

import (
	"testing"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/tier"
)

func TestAReceiptSignalsAndCancelsOnce(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	waiter := r.start("waiter", "")
	r.step("waits", "").settle()
	r.start("sender", "")
	written := r.redis.Written(t)
	d := r.receive(1).claim().commit(
		model.Effect{Kind: model.EffectSignal, Queue: "work", Text: "go", Message: broker.Outgoing{MessageID: "waiter"}},
		model.Effect{Kind: model.EffectCancelJob, Queue: "work", Message: broker.Outgoing{MessageID: "later"}},
	)
	d.settle()
	r.recoverFrom(written, nil)
	r.sweep()
	mail := must(r.b.ReadJournal(r.Context(), "work", waiter.UID, 0, true)).Mail
	early := must(r.b.Queue(r.Context(), "work")).Counts.EarlySignals
	if len(mail) != 1 || mail[0].Name != "go" || len(mail[0].Data) != 0 || early != 1 {
		t.Errorf("got the mail %+v and %d early cancels, want one of each", mail, early)
	}
}
