package redisbroker

import (
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

func TestNumbersFromBeforeALossTouchNoLaterMessage(t *testing.T) {
	t.Parallel()
	server := newLost(t)
	x, ctx := &rig{server.fixture, t}, t.Context()
	const deadLetters = "q/$DeadLetterQueue"
	fill := func(id string) {
		x.send("q", 1, broker.Outgoing{MessageID: id, Delay: time.Hour})
		x.send("q", 3, broker.Outgoing{MessageID: id})
		x.settle("q", x.receive("q", model.ReceiveOptions{}), model.Settlement{Verdict: model.VerdictDeadLetter})
	}
	snapshot := server.s.Written(t)
	fill("lost")
	purge, err := x.b.PlanPurge(ctx, "q")
	x.ok(err)
	resubmit, err := x.b.PlanResubmit(ctx, deadLetters)
	x.ok(err)
	server.lose(snapshot)
	fill("new")
	before := x.info("q").Counts

	x.wantError(x.b.Cancel(broker.WithMessageIDs(ctx, map[int64]string{1: "lost"}), "q", 1), broker.ErrUnknownMessage, "another message")
	_, err = x.b.PurgePlanned(ctx, purge)
	x.wantError(err, broker.ErrQueueInUse, "Redis has restarted")
	x.wantError(x.b.DeletePlanned(ctx, purge, false), broker.ErrQueueInUse, "Redis has restarted")
	_, err = x.b.Discard(ctx, deadLetters, model.DeadLetterWalk{Last: resubmit.Last, Numbering: resubmit.Numbering}, 1)
	x.wantError(err, broker.ErrQueueInUse, "Redis has restarted")
	err = x.b.ResubmitMany(ctx, &resubmit, model.ResubmitOptions{}, func(int64, model.Receipt, error) {})
	x.wantError(err, broker.ErrQueueInUse, "Redis has restarted")
	if after := x.info("q").Counts; after != before {
		t.Errorf("the counts were %+v, and are %+v", before, after)
	}
}

func TestAPurgeSparesAQueueThatWasCreatedAgain(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.send("q", 2, broker.Outgoing{})
	plan, err := x.b.PlanPurge(t.Context(), "q")
	x.ok(err)
	x.ok(x.b.DeletePlanned(t.Context(), plan, false))
	x.configure("q", func(*broker.QueueSettings) {})
	x.send("q", 2, broker.Outgoing{})
	_, err = x.b.PurgePlanned(t.Context(), plan)
	x.wantError(err, broker.ErrQueueInUse, "created again")
	x.wantOrder("q", "0", "1")
}

func TestTheDerivedIDOfADialogMessageNamesIt(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.commitEffects([]model.Effect{{Kind: model.EffectEnd, Conversation: x.dialog(1).Handle}})
	messages, err := x.b.Peek(t.Context(), "to", 0, 2)
	x.ok(err)
	for _, m := range messages {
		ctx := broker.WithMessageIDs(t.Context(), map[int64]string{m.SequenceNumber: m.MessageID})
		x.ok(x.b.DeadLetterMessage(ctx, "to", m.SequenceNumber, "r", ""))
		x.ok(x.b.DeleteMessage(ctx, "to/$DeadLetterQueue", m.SequenceNumber))
	}
	x.wantCounts("to", broker.Counts{})
}
