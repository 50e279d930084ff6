package brokertest

import (
	"time"

	"parley/broker"
	"parley/internal/model"
)

// handledDeadLetterRules test dead letters that a host's handler receives, or that another client repairs.
var handledDeadLetterRules = []test{
	{"a handler of dead letters sees why each died, and its commit takes them away (DL-10)", repairedDeadLetter},
	{"a dead letter at which its handler fails stays one, and rests as long as it has been dead (DL-3)", failedRepair},
	{"a handler can make neither dead letters of dead letters, nor deferred ones (DL-2)", buriedTwice},
	{"a group that a dead letter parks goes on when a handler has repaired it (DL-10)", func(e *env) {
		e.alter(plainQueue, func(q *broker.QueueSettings) { q.OnDeadLetter = "park" })
		e.sendSession(plainQueue, "s", "m", "behind")
		w := e.open(plainQueue, 1)
		w.want(model.DeadLettered, deadLetter(w.one("m")))
		w.none()
		e.equal("handled", handled(e, func(u *model.Unit) model.Settlement { return commit(u) }).Consequence, model.Committed)
		e.equal("goes on", w.drain(), "[behind]")
		e.audit()
	}},
	{"a repaired dead letter of a subscription goes back to that subscription alone (DL-10)", repairedCopy},
	{"a handler of dead letters acts on the conversations of their queue (DL-10)", endedByRepair},
	{"dead letters that a host had when it died are handed out again, and the path is told (DL-10)", lostRepair},
	{"a commit of a dead letter whose reply is lost happens once (DL-10)", func(e *env) {
		for lost := 1; lost <= 3; lost++ {
			e.died("m")
			w := e.open(deadPath, 1)
			u := w.one("m")
			e.h.LoseReply(0, lost)
			w.commit(u, sendTo(plainQueue, "again"))
			w.close()
			e.equal("sent", e.drainAll(plainQueue), "[again]")
		}
		e.equal("left", e.queue(plainQueue).Counts.Total, 0)
		e.audit()
	}},
	{"a host's poll finds dead letters, and none for a transfer dead-letter queue (DL-10)", func(e *env) {
		sweep := func(want string) {
			e.t.Helper()
			got, err := e.h.Broker.Sweep(e.ctx, []string{plainQueue, deadPath})
			e.equal("with work", []any{got, err}, "["+want+" <nil>]")
		}
		sweep("[]")
		e.died("m")
		sweep("[" + deadPath + "]")
		e.equal("handled", e.drainAll(deadPath), "[m]")
		sweep("[]")
		e.died("n")
		e.equal("by a reader that the poll began", e.drainAll(deadPath), "[n]")
		_, err := e.h.Broker.OpenReader(e.ctx, transferPath, model.ReaderOptions{Slots: 1})
		e.wantErr("a reader of transfer dead letters", err, broker.ErrInvalid)
		e.audit()
	}},
	{"a dead letter that rests is there all the same: counted, resubmitted, deleted and purged (DL-1)", restingDeadLetters},
}

const deadPath = plainQueue + "/$DeadLetterQueue"

// died makes dead letters of messages that are sent to plainQueue.
func (e *env) died(ids ...string) {
	e.t.Helper()
	e.send(plainQueue, ids...)
	w := e.open(plainQueue, 1)
	for _, id := range ids {
		w.want(model.DeadLettered, deadLetter(w.one(id)))
	}
	w.close()
}

func restingDeadLetters(e *env) {
	ids := []string{"a", "b", "c", "d"}
	e.died(ids...)
	for _, d := range e.token.take(deadPath, 4, ids...) {
		e.token.settle(deadPath, d.Token, pause(nil, time.Hour), model.RolledBack)
	}
	e.token.take(deadPath, 4)
	e.equal("counted", e.queue(plainQueue).Counts.DeadLetter, 4)
	e.audit()
	if _, err := e.h.Broker.Resubmit(e.ctx, plainQueue, 1); err != nil {
		e.t.Fatal(err)
	}
	e.equal("came back", e.drainAll(plainQueue), "[a]")
	if err := e.h.Broker.DeleteMessage(e.ctx, deadPath, 2); err != nil {
		e.t.Fatal(err)
	}
	e.advance(time.Hour)
	e.token.settle(deadPath, e.token.take(deadPath, 1, "c")[0].Token, pause(nil, time.Hour), model.RolledBack)
	e.audit()
	n, err := e.h.Broker.Purge(e.ctx, deadPath)
	e.equal("purged", []any{n, err, e.queue(plainQueue).Counts.DeadLetter}, "[2 <nil> 0]")
	e.audit()
}

func repairedDeadLetter(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.MaxDelivery = 2 })
	m := message("m")
	m.SessionID, m.Properties = "s", map[string]string{"k": "v"}
	if _, err := e.h.Broker.Send(e.ctx, plainQueue, m); err != nil {
		e.t.Fatal(err)
	}
	w := e.open(plainQueue, 1)
	w.fail(w.one("m"))
	w.want(model.DeadLettered, failure(w.one("m")))
	d := e.open(deadPath, 1)
	u := d.one("m")
	got := u.Messages[0]
	e.equal("the dead letter", []any{got.SequenceNumber, got.SessionID, got.Properties["k"], got.DeliveryCount, u.Group}, "[1 s v 2 ]")
	for name, want := range map[string]string{
		model.PropertyDeadLetterReason: model.ReasonMaxDeliveryCount, model.PropertyDeadLetterSource: plainQueue, model.PropertyLastError: "HandlerError: it broke",
		model.PropertyDeadLetterDescription: "the message could not be consumed after 2 delivery attempts",
	} {
		value, ok := model.DeadLetterProperty(&got, name)
		e.equal(name, []any{value, ok}, []any{want, true})
	}
	e.equal("attempts", len(got.Dead.Attempts), 2)
	e.equal("held", []any{e.queue(plainQueue).Counts.DeadLetter, e.queue(plainQueue).DeadLetters.Locked}, "[1 1]")
	d.commit(u, sendTo(plainQueue, "repaired"), sendOut("out"))
	e.equal("sent back", w.drain(), "[repaired]")
	e.equal("sent", e.drainAll(sinkQueue), "[out]")
	e.equal("left", e.queue(plainQueue).Counts.Total, 0)
	e.audit()
}

// handled receives the dead letter m of plainQueue as a host's handler would, and settles it with settlement.
func handled(e *env, settlement func(u *model.Unit) model.Settlement) model.SettleResult {
	e.t.Helper()
	w := e.open(deadPath, 1)
	defer w.close()
	return w.settle(settlement(w.one("m")))
}

func failedRepair(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.MaxDelivery = 1 })
	e.died("m", "other")
	for i, rest := range []time.Duration{1, 1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300} { // in seconds
		e.equal("a failure", handled(e, failure).Consequence, model.RolledBack)
		if i == 0 {
			e.equal("held up", e.drainAll(deadPath), "[other]")
		}
		e.advance(rest*time.Second - time.Millisecond)
		e.equal("still at rest", e.queue(plainQueue).DeadLetters.Retrying, 1)
		e.advance(time.Millisecond)
	}
	handled(e, func(u *model.Unit) model.Settlement {
		e.equal("its counts", u.Messages[0].DeliveryCount, 0)
		return pause(u, 24*time.Hour)
	})
	e.equal("dead letters", []any{len(e.dead(plainQueue)), e.queue(plainQueue).Counts.DeadLetter}, "[1 1]")
	e.advance(24 * time.Hour)
	refused := handled(e, func(u *model.Unit) model.Settlement {
		return commit(u, model.Effect{Kind: model.EffectCancelTimer, Conversation: "00000002-0000-8000-8000-00000000beef"})
	})
	e.equal("a commit that is refused", refused.Consequence, model.Refused)
	e.equal("rests", e.drainAll(deadPath), "[]")
	e.advance(5 * time.Minute)
	e.equal("and comes again", e.drainAll(deadPath), "[m]")
	e.audit()
}

func buriedTwice(e *env) {
	e.died("m")
	r := handled(e, deadLetter)
	e.equal("consequence", r.Consequence, model.Refused)
	e.wantErr("as a whole", r.Err, broker.ErrDeadLetterAgain)
	e.equal("rests", e.drainAll(deadPath), "[]")
	for _, eff := range []struct {
		model.Effect
		want error
	}{{bury(0, "Again"), broker.ErrDeadLetterAgain}, {model.Effect{Kind: model.EffectDefer}, broker.ErrDeferDead}} {
		e.advance(5 * time.Minute)
		r = handled(e, func(u *model.Unit) model.Settlement {
			e.wantErr("staged", e.h.Broker.CheckEffect(e.ctx, u, &eff.Effect), eff.want)
			return commit(u, eff.Effect, sendOut("never"))
		})
		e.equal("consequence", r.Consequence, model.Refused)
		e.wantErr("committed", r.Err, eff.want)
	}
	e.equal("as it was", reasons(e, plainQueue), "[m Unwanted]")
	e.equal("sent", e.drainAll(sinkQueue), "[]")
	e.audit()
}

func endedByRepair(e *env) {
	e.dialog.say(e.dialog.begin(), "m0", "m1")
	w := e.open(workQueue, 1)
	w.want(model.DeadLettered, deadLetter(w.one("m0")))
	dead := broker.FormatDeadLetterPath(workQueue)
	d := e.open(dead, 1)
	u := d.one("m0")
	end := model.Effect{Kind: model.EffectEnd, Conversation: u.Messages[0].Conversation, Code: 7, Text: "it cannot be repaired"}
	held := w.one("m1")
	e.wantErr("while somebody has the conversation", d.settle(commit(u, end)).Err, broker.ErrGroupLocked)
	w.want(model.Released, release(held))
	e.advance(time.Second)
	d.commit(d.one("m0"), end)
	w.none()
	e.transmitAll(workQueue)
	e.equal("the far side hears", e.drainAll(homeQueue), "[Error]")
	e.audit()
}

func lostRepair(e *env) {
	e.died("m0", "m1", "m2")
	w := e.open(deadPath, 2)
	w.window(0, 2)
	w.window(1, 1)
	rep := e.expire()
	e.equal("deaths", len(rep.DeadReaders), 3)
	e.equal("where", []any{rep.DeadReaders[0].Queue, rep.DeadReaders[0].Consequence}, []any{deadPath, model.RolledBack})
	e.equal("handed out again", e.drainAll(deadPath), "[m0 m1 m2]")
	e.audit()
}

func repairedCopy(e *env) {
	e.topic(broker.Topic{}, sub("a"), sub("b"))
	e.send(newsTopic, "m")
	w := e.open(path("a"), 1)
	u := w.one("m")
	back := sendTo(path("a"), "repaired")
	e.wantErr("by a handler of the subscription", e.h.Broker.CheckEffect(e.ctx, u, &back), broker.ErrSubscriptionSend)
	w.want(model.DeadLettered, deadLetter(u))
	d := e.open(broker.FormatDeadLetterPath(path("a")), 1)
	u = d.one("m")
	other := sendTo(path("b"), "repaired")
	e.wantErr("to another subscription", e.h.Broker.CheckEffect(e.ctx, u, &other), broker.ErrSubscriptionSend)
	e.equal("to its own", e.h.Broker.CheckEffect(e.ctx, u, &back), nil)
	d.commit(u, back)
	e.equal("a", w.drain(), "[repaired]")
	e.equal("b", e.drainAll(path("b")), "[m]")
	e.audit(path("a"), path("b"))
}
