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

// The last commit of a workflow returns a late signal for the next job. Its receipt has that signal, but not the start that came with it.
func TestAHandedOverSignalBecomesADeadLetterOnlyIfNoLostCommitHadHeardIt(t *testing.T) {
	tier.Slow(t)
	for name, c := range map[string]struct {
		isHeard bool
		want    broker.Counts
	}{"heard": {true, broker.Counts{}}, "not heard": {false, broker.Counts{TransferDeadLetter: 1, Total: 1}}} {
		t.Run(name, func(t *testing.T) {
			r := newFencedRig(t, "")
			r.start("a", "")
			r.step("wait", "").settle()
			written := r.redis.Written(r)
			if err := r.startAndSignal("a"); err != nil {
				t.Fatal(err)
			}
			d := r.receive(1).claim()
			mail := must(r.b.ReadJournal(t.Context(), "work", d.unit.Messages[0].JobUID, 0, true)).Mail
			last := &model.JournalCommit{
				Page: []byte("last"), Pages: 2, Digest: "v1", Outcome: broker.JobCompleted, Read: mail, Pending: &model.PendingWork{Signals: []string{"add"}},
			}
			returned := broker.Outgoing{MessageID: "a", Body: mail[0].Data, Properties: map[string]string{"parley.returned": mail[0].ID}}
			d.commit(model.Effect{Kind: model.EffectJournal, Journal: last}, model.Effect{Kind: model.EffectSignal, Queue: "work", Text: "add", Message: returned}).settle()
			r.wantJob("a", "", "queued")
			if c.isHeard {
				r.step("wait...", "").settle()
				r.messages("work")
				r.step("ship", broker.JobCompleted).settle()
			}
			r.loseWrites(written)
			r.recover()
			var counts broker.Counts
			redistest.Eventually(t, "the signal to have a fate", func() bool {
				r.messages("work")
				counts = must(r.b.Queue(t.Context(), "work")).Counts
				return counts.EarlySignals == 0
			})
			if counts != c.want {
				t.Errorf("the queue has %+v", counts)
			}
		})
	}
}
