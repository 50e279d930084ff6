package postgres

import (
	"errors"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// Each test here fails if one rule of docs/internals/receipts.md is weakened.

const deadLetters = "in/$DeadLetterQueue"

func TestARedeliveryAfterTheCommitSkipsTheHandler(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("", "a")
	r.receive(1).claim().commit().die()
	r.want("a", "")
	r.receive(1).claim().wantSkipped(model.VerdictCommit).settle()
	r.sweep()
	r.want("a", "a")
	r.wantBodies("in", "")
}

func TestARollbackLeavesNoKey(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("", "a")
	d := r.receive(1).claim()
	must(d.query("INSERT INTO log (body) VALUES ('undone')"))
	d.end(model.Settlement{Verdict: model.VerdictRollback, FailReason: model.ReasonHandlerError}).settle()
	r.receive(1).claim().commit().settle()
	r.want("a", "a")
}

func TestTheKeySurvivesANewSequenceNumber(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("", "a")
	d := r.receive(1).claim().commit()
	d.die()
	r.check(r.b.DeadLetterMessage(t.Context(), "in", d.unit.Messages[0].SequenceNumber, "Manual", ""))
	must(r.b.Resubmit(t.Context(), deadLetters, r.messages(deadLetters)[0].SequenceNumber))
	r.receive(1).claim().wantSkipped(model.VerdictCommit).settle()
	r.sweep()
	r.want("a", "a")
}

func TestTheKeyIsNeitherTheSequenceNumberNorTheMessageID(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	before := r.redis.Written(t)
	r.send("", "a")
	first := r.receive(1).claim().commit()
	r.loseWrites(before)
	r.send("", "b")
	second := r.receive(1)
	if a, b := first.unit.Messages[0], second.unit.Messages[0]; a.SequenceNumber != b.SequenceNumber || a.MessageID != b.MessageID {
		t.Fatalf("the messages should share both: %+v, %+v", a, b)
	}
	second.claim().commit().settle()
	r.sweep()
	r.want("a b", "b a")
}

func TestARegroupedUnitShowsOnlyItsNewMessages(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("s", "a", "b", "c")
	r.receive(1).claim().commit().die()
	r.sweep()
	r.receive(3).claim().commit(model.Effect{Kind: model.EffectDeadLetter, Index: 1, Reason: "Unwanted"}).settle()
	r.want("a b c", "a b c")
	r.wantState("s", "abc")
	r.wantBodies(deadLetters, "c")
}

func TestASuccessorWaitsForAZombie(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("s", "a", "b")
	zombie := r.receive(1).claim()
	zombie.die()
	r.check(r.b.DeleteMessage(t.Context(), "in", zombie.unit.Messages[0].SequenceNumber)) // so that only the group's lock keeps them apart
	successor, claimed := r.receive(1), make(chan struct{})
	go func() {
		defer close(claimed)
		successor.claim()
	}()
	redistest.Eventually(t, "the successor to wait", func() bool {
		return r.sql("SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'") == "1"
	})
	zombie.commit()
	<-claimed
	successor.wantSkipped(model.VerdictPostpone).settle()
	r.sweep()
	r.receive(1).claim().commit().settle()
	r.want("a b", "a b")
	r.wantState("s", "ab")
}

func TestAHostThatLostItsGroupDoesNotRunOnItsOldState(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("s", "a")
	slow := r.receive(1)
	slow.die()
	r.check(r.b.SetSessionState(t.Context(), "in", "s", broker.GroupState{"seen": []byte("x")}))
	slow.claim().wantSkipped(model.VerdictRelease)
	r.receive(1).claim().commit().settle()
	r.wantState("s", "xa")
}

func TestAMessageThatOvertakesMeetsThePendingReceipt(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("s", "a", "b")
	first := r.receive(1).claim().commit()
	first.die()
	r.check(r.b.DeleteMessage(t.Context(), "in", first.unit.Messages[0].SequenceNumber))
	overtaking := r.receive(1)
	if waiting := r.sweep(); waiting != 1 {
		t.Fatal("the sweep changed the state of a group that a reader holds")
	}
	overtaking.claim().wantSkipped(model.VerdictPostpone).settle()
	r.sweep()
	r.receive(1).claim().commit().settle()
	r.wantState("s", "ab")
}

func TestTheSweepAndTheTurnApplyAReceiptOnce(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("", "a")
	d := r.receive(1).claim().commit()
	r.sweep()
	d.settle()
	r.sweep()
	r.want("a", "a")
	r.wantBodies("in", "")
}

func TestALateCallIsRejectedAfterRedisForgotTheReceipt(t *testing.T) {
	tier.Slow(t)
	r := newRig(t, func(o *Options, _ pgtest.Database) { o.Horizon = 500 * time.Millisecond })
	r.send("", "a")
	frozen := r.receive(1).claim().commit()
	s, receipt, seen := newSweeper(r.db), frozen.receipt(), false
	redistest.Eventually(t, "Redis to apply and then forget the receipt", func() bool {
		must(s.sweep(t.Context()))
		applied := !must(r.b.AppliedAt(t.Context(), "in", receipt.Source, []int64{receipt.Number}))[0].IsZero()
		seen = seen || applied
		return seen && !applied
	})
	if left := r.sql("SELECT count(*) FROM parley.pending"); left != "0" {
		t.Errorf("Redis forgot a receipt, and the database still has %s", left)
	}
	frozen.settle()
	r.want("a", "a")
}

func TestTheSweepDoesTheEffectsOfAPurgedMessage(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("", "a")
	r.receive(1).claim().commit().die()
	must(r.b.Purge(t.Context(), "in"))
	r.sweep()
	r.want("a", "a")
}

func TestLostEffectsComeBackInOrderWithTheirUIDs(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("s", "a", "b")
	before := r.redis.Written(t)
	r.receive(1).claim().commit().settle()
	second := r.receive(1).claim().commit()
	second.settle()
	r.want("a b", "a b")
	uid := r.messages("out")[1].UID("out")
	r.sweep() // must not delete them within the horizon
	r.loseWrites(before)
	if must(r.db.apply(t.Context(), second.receipt().Source, "in", second.receipt().Number)) {
		t.Fatal("a receipt was applied before the previous one of its session")
	}
	r.sweep()
	r.receive(2).claim().wantSkipped(model.VerdictCommit).settle()
	r.want("a b", "a b")
	r.wantState("s", "ab")
	if again := r.messages("out")[1].UID("out"); again != uid {
		t.Errorf("the uid changed from %s to %s", uid, again)
	}
}

func TestAnUnansweredCommitIsNotRepeated(t *testing.T) {
	tier.Slow(t)
	proxy := pgtest.NewProxy(t, pgtest.Shared(t))
	r := newRig(t, func(o *Options, d pgtest.Database) { o.URL = d.Via(proxy.Addr()) })
	r.send("", "a")
	proxy.CutCommits(1)
	r.receive(1).claim().commit().wantVerdict(model.VerdictPostpone, "database db").settle()
	again := r.receive(1)
	if n := again.unit.Messages[0].DeliveryCount; n != 0 {
		t.Errorf("the outage counted %d deliveries", n)
	}
	again.claim().wantSkipped(model.VerdictCommit).settle()
	r.sweep()
	r.want("a", "a")
}

func (r *rig) dialog(body string) broker.Endpoint {
	e := must(r.b.Begin(r.Context(), broker.Dialog{From: "//t/Home", To: "//t/In"}))
	must(r.b.SendOn(r.Context(), e.Handle, broker.Outgoing{Body: []byte(body)}))
	return e
}

func TestEffectsThatBecameImpossibleDoNotStopTheOthers(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.dialog("a")
	d := r.receive(1).claim()
	handle := d.unit.Messages[0].Conversation
	d.commit(
		model.Effect{Kind: model.EffectSend, Conversation: handle, Message: broker.Outgoing{Body: []byte("reply")}},
		model.Effect{Kind: model.EffectTimer, Conversation: handle, After: time.Hour},
	).die()
	r.check(r.b.End(t.Context(), handle, model.Ending{Cleanup: true}, time.Second))
	if waiting := r.sweep(); waiting != 0 {
		t.Fatal("the receipt was not applied")
	}
	r.want("a", "a")
	r.wantBodies("in/$Transfer/$DeadLetterQueue", "reply")
	if _, err := r.b.Resubmit(t.Context(), "in/$Transfer/$DeadLetterQueue", 1); !errors.Is(err, broker.ErrResubmitEnded) {
		t.Errorf("resubmitting the reply: %v", err)
	}
	if !r.hasEvent("effect_dropped") {
		t.Error("the timer was dropped without an event")
	}
}

func TestAReceiptLeavesNoStateOfAConversationThatIsGone(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.dialog("a")
	d := r.receive(1).claim()
	d.commit().die()
	r.check(r.b.End(t.Context(), d.unit.Messages[0].Conversation, model.Ending{Cleanup: true}, time.Second))
	r.sweep()
	r.want("a", "a")
	if keys := must(r.redis.Client(t).Keys(t.Context(), "*:st:*").Result()); len(keys) > 0 || !r.hasEvent("effect_dropped") {
		t.Errorf("the state is in %q, want it dropped with an event", keys)
	}
}

func TestACommittedReplyLeavesAQueueWithRetentionThatWasDisabledMeanwhile(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.apply("queues: [{name: in, retention: on}]")
	r.dialog("a")
	d := r.receive(1).claim()
	d.commit(model.Effect{Kind: model.EffectSend, Conversation: d.unit.Messages[0].Conversation, Message: broker.Outgoing{Body: []byte("reply")}})
	r.check(r.b.SetStatus(t.Context(), "in", broker.QueueSendDisabled))
	d.settle()
	r.wantBodies("in/$Transfer/$DeadLetterQueue", "")
	r.wantBodies("home", "reply")
}

func TestAMovedConversationStillWaitsForItsReceipt(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.apply("queues: [{name: in, on_dead_letter: continue}]")
	initiator := r.dialog("a")
	first := r.receive(1).claim()
	handle := first.unit.Messages[0].Conversation
	first.commit(model.Effect{Kind: model.EffectSend, Conversation: handle, Message: broker.Outgoing{Body: []byte("1")}}).die()
	r.check(r.b.DeadLetterMessage(t.Context(), "in", first.unit.Messages[0].SequenceNumber, "Manual", ""))
	r.check(r.b.Move(t.Context(), handle, "3f0c6f0e-6a55-4d0c-9d3c-0a4a5b1c2d3e", time.Second))
	must(r.b.SendOn(t.Context(), initiator.Handle, broker.Outgoing{Body: []byte("b")}))
	r.receive(1).claim().wantSkipped(model.VerdictPostpone).settle()
	r.sweep()
	r.receive(1).claim().commit(model.Effect{Kind: model.EffectSend, Conversation: handle, Message: broker.Outgoing{Body: []byte("2")}}).settle()
	r.wantBodies("home", "1 2")
}

func TestAFateIsRepeatedAndAResubmitRunsAgain(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("", "a")
	r.receive(1).claim().commit(model.Effect{Kind: model.EffectDeadLetter, Reason: "Unwanted", Text: "nul \x00 inside"}).die()
	r.receive(1).claim().wantSkipped(model.VerdictCommit).settle()
	r.sweep()
	dead := r.messages(deadLetters)
	if len(dead) != 1 || dead[0].Dead.Reason != "Unwanted" {
		t.Fatalf("got the dead letters %+v", dead)
	}
	must(r.b.Resubmit(t.Context(), deadLetters, dead[0].SequenceNumber))
	r.receive(1).claim().commit().die()
	r.receive(1).claim().wantSkipped(model.VerdictCommit).settle()
	r.sweep()
	r.want("a a", "a a")
	r.wantBodies(deadLetters, "")
}

func TestAKeyOutlivesItsRetentionWhileItsMessageExists(t *testing.T) {
	tier.Slow(t)
	r := newRig(t, func(o *Options, _ pgtest.Database) { o.InboxRetention = time.Millisecond })
	r.send("", "a")
	d := r.receive(1).claim().commit()
	d.die()
	cleaner := newCleaner(r.db)
	keysAfterCleanup := func() string {
		for range 3 {
			r.check(cleaner.clean(t.Context(), "in"))
		}
		return r.sql("SELECT count(*) FROM parley.inbox")
	}
	for _, step := range []func(){
		func() {},
		func() {
			r.check(r.b.DeadLetterMessage(t.Context(), "in", d.unit.Messages[0].SequenceNumber, "Manual", ""))
		},
		func() { must(r.b.Resubmit(t.Context(), deadLetters, r.messages(deadLetters)[0].SequenceNumber)) },
	} {
		if step(); keysAfterCleanup() != "1" {
			t.Fatal("the key was deleted")
		}
	}
	r.receive(1).claim().wantSkipped(model.VerdictCommit).settle()
	redistest.Eventually(t, "the key to be deleted", func() bool { return keysAfterCleanup() == "0" })
}

func TestAReceiptWaitsForAConversationThatArrivesAgain(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.check(r.b.SetStatus(t.Context(), "in", broker.QueueSendDisabled))
	initiator := r.dialog("a")
	inTransit := r.redis.Written(t)
	r.check(r.b.SetStatus(t.Context(), "in", broker.QueueActive))
	d := r.receive(1).claim()
	reply := broker.Outgoing{Body: []byte("reply")}
	d.commit(model.Effect{Kind: model.EffectSend, Conversation: d.unit.Messages[0].Conversation, Message: reply}).settle()
	r.loseWrites(inTransit)
	if waiting := r.sweep(); waiting != 1 {
		t.Fatal("the receipt was applied without its conversation")
	}
	r.check(r.b.SetStatus(t.Context(), "in", broker.QueueActive))
	redistest.Eventually(t, "the receipt to be applied", func() bool {
		_, _ = r.b.Maintain(t.Context())
		return r.sweep() == 0
	})
	r.wantBodies("in", "")
	r.want("a", "a")
	r.wantBodies("home", "reply")
	must(r.b.SendOn(t.Context(), initiator.Handle, broker.Outgoing{Body: []byte("b")}))
	if state := string(r.receive(1).unit.State["seen"]); state != "a" {
		t.Errorf("the next message has the state %q", state)
	}
}

func TestAReceiptWaitsOnlyAHorizonForALostConversation(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	before := r.redis.Written(t)
	r.dialog("a")
	r.receive(1).claim().commit().settle()
	r.loseWrites(before)
	r.db.opt.Horizon = time.Second
	redistest.Eventually(t, "the receipt to be applied", func() bool { return r.sweep() == 0 })
	r.want("a", "a")
	if !r.hasEvent("effect_dropped") {
		t.Error("the state was dropped without an event")
	}
}

func TestTheEffectsOfAConversationThatArrivesAfterTheHorizonCanBeResubmitted(t *testing.T) {
	tier.Slow(t)
	const transferDeadLetters = "in/$Transfer/$DeadLetterQueue"
	r := newRig(t)
	r.check(r.b.SetStatus(t.Context(), "in", broker.QueueSendDisabled))
	r.dialog("a|%7C")
	inTransit := r.redis.Written(t)
	r.check(r.b.SetStatus(t.Context(), "in", broker.QueueActive))
	d := r.receive(1).claim()
	handle := d.unit.Messages[0].Conversation
	d.commit(
		model.Effect{Kind: model.EffectPutState, Key: "draft", Value: []byte("x")},
		model.Effect{Kind: model.EffectDeleteState, Key: "draft"},
		model.Effect{Kind: model.EffectSend, Conversation: handle, Message: broker.Outgoing{Body: []byte("reply")}},
		model.Effect{Kind: model.EffectTimer, Conversation: handle, After: time.Second},
	).settle()
	r.loseWrites(inTransit)
	r.db.opt.Horizon = time.Second
	redistest.Eventually(t, "the receipt to be applied", func() bool { return r.sweep() == 0 })
	r.db.opt.Horizon = time.Minute

	letters := r.messages(transferDeadLetters)
	if len(letters) != 5 {
		t.Fatalf("%d of 5 effects are dead letters", len(letters))
	}
	for _, m := range letters {
		if _, err := r.b.Resubmit(t.Context(), transferDeadLetters, m.SequenceNumber); !errors.Is(err, broker.ErrResubmitEnded) {
			t.Errorf("resubmitting letter %d without its conversation: %v", m.SequenceNumber, err)
		}
	}

	r.check(r.b.SetStatus(t.Context(), "in", broker.QueueActive))
	r.receive(1).claim().wantSkipped(model.VerdictCommit).settle()
	for _, m := range letters {
		must(r.b.Resubmit(t.Context(), transferDeadLetters, m.SequenceNumber))
	}
	r.wantBodies(transferDeadLetters, "")
	r.wantBodies("home", "reply")
	r.want("a|%7C", "a|%7C")
	timer := r.receive(1).unit
	if timer.Messages[0].Kind != broker.KindDialogTimer || len(timer.State) != 1 || string(timer.State["seen"]) != "a|%7C" {
		t.Errorf("got a message of kind %c with the state %q", timer.Messages[0].Kind, timer.State)
	}
}

func TestTheBackoffOfAUnitThatAwaitsAReceiptIsCapped(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("s", "a")
	r.receive(1).claim().commit().die()
	for range 8 {
		d := r.receive(1).claim().wantVerdict(model.VerdictPostpone, "an earlier commit")
		if pause := d.result.Settlement.PostponePause(0); pause > 10*time.Second {
			t.Fatalf("it would wait for %v, although the next sweep applies the receipt", pause)
		}
		d.result.Settlement.Pause = time.Millisecond
		d.settle()
	}
}
