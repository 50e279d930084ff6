package postgres

import (
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/tier"
)

func TestAnUnreadSignalBecomesADeadLetterHoweverItsWorkflowEnds(t *testing.T) {
	tier.Slow(t)
	signal := func(r *rig) {
		must(r.b.SendWith(r.Context(), "work", broker.SendOptions{AsSignal: "paid"}, broker.Outgoing{MessageID: "a", Body: []byte("1")}))
	}
	for name, end := range map[string]func(*rig){
		"cancelled before its first delivery": func(r *rig) {
			signal(r)
			must(r.b.CancelJob(r.Context(), "work", "a", ""))
		},
		"by a receipt": func(r *rig) {
			written := r.redis.Written(r)
			r.step("last", broker.JobCompleted).settle()
			r.recoverFrom(written, func() { signal(r) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newJobRig(t, "")
			r.start("a", "")
			end(r)
			r.wantBodies("work/$Transfer/$DeadLetterQueue", "1")
		})
	}
}

// The workflow's last commit returns the signals of its journal, which the queue has accepted before.
func TestAnUnreadSignalSaysThatItsJobHasEndedOnAFullQueueToo(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, ", max_size: 1000, max_message_size: 1000")
	r.start("a", "")
	d := r.receive(1).claim()
	r.start("fills the queue", strings.Repeat("x", 900))
	last := &model.JournalCommit{Page: []byte("last"), Pages: 1, Digest: "v1", Outcome: broker.JobCompleted}
	unread := broker.Outgoing{MessageID: "a", Body: []byte(strings.Repeat("1", 200))}
	d.commit(model.Effect{Kind: model.EffectJournal, Journal: last}, model.Effect{Kind: model.EffectSignal, Queue: "work", Text: "paid", Message: unread}).settle()
	letters := r.messages(broker.FormatTransferDeadLetterPath("work"))
	if len(letters) != 1 {
		t.Fatalf("the dead letters are %+v", letters)
	}
	if letters[0].Dead.Reason != model.ReasonJobEnded {
		t.Errorf("the reason is %s", letters[0].Dead.Reason)
	}
}
