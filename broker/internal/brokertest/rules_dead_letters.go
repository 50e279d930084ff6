package brokertest

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"parley/broker"
	"parley/internal/model"
)

// deadLetterRules are about what becomes a dead letter, what it keeps, and the conversation that it ends.
var deadLetterRules = []test{
	{"reasons and errors that are too long are cut to valid text (ST-4)", longText}, // also DL-6: overlong text never prevents dead-lettering
	{"resubmitting again names the number that the first time gave (ST-6)", func(e *env) {
		e.send(plainQueue, "m")
		w := e.open(plainQueue, 1)
		w.want(model.DeadLettered, deadLetter(w.one("m")))
		first, err := e.h.Broker.Resubmit(e.ctx, plainQueue, 1)
		e.equal("resubmit", []any{first.SequenceNumber, err}, []any{2, nil})
		again, err := e.h.Broker.Resubmit(e.ctx, plainQueue, 1)
		e.wantErr("again", err, broker.ErrResubmitted)
		e.equal("its number", again.SequenceNumber, 2)
		_, err = e.h.Broker.Resubmit(e.ctx, plainQueue, 99)
		e.wantErr("what never was", err, broker.ErrUnknownMessage)
		e.equal("handled", w.drain(), "[m]")
	}},
	{"a resubmitted message says which dead letter it was, and how often it came back (BT-18)", func(e *env) {
		c := e.dialog.begin()
		e.dialog.say(c, "m0")
		for range 2 {
			w := e.open(workQueue, 1)
			w.want(model.DeadLettered, deadLetter(w.one("m0")))
			w.close()
			e.parking.resubmit(e.dead(workQueue)[0].SequenceNumber)
		}
		m := e.stored(workQueue, "m0")
		e.equal("number, count and properties", []any{m.Resubmitted, m.ResubmitCount, m.Properties},
			[]any{2, 2, map[string]string{model.PropertyResubmitted: "2", model.PropertyResubmitCount: "2"}})
		e.dialog.say(c, "m1")
		endOfAll(e, "m0")
	}},
	{"one bad message in a unit of ten is the only dead letter (DC-4)", func(e *env) { oneBadOfTen(e, plainQueue) }},
	{"a rollback of a unit of several makes no dead letter (DC-4)", severalAtLimitOne},
	{"a unit of several that is dead-lettered ends its conversation", severalEnd},
	{"a dead letter that ends its conversation takes along what other lock tokens hold", sharedEndByDeadLetter},
	{"a dead letter that ends its conversation takes along what the same call settles", endedInOneCall},
	{"a dead letter keeps the counts it died with (DL-4)", deadKeepsCounts},
}

func longText(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.MaxDelivery = 1 })
	for _, text := range []string{strings.Repeat("é", 20_000) + strings.Repeat("\nstack", 200_000), "a\xff\xfeb\x00c|d\ne"} {
		e.send(plainQueue, "m")
		w := e.open(plainQueue, 1)
		st := failure(w.one("m"))
		st.FailText = text
		w.want(model.DeadLettered, st)
		w.close()
	}
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.MaxDelivery = 10 })
	e.send(plainQueue, "n")
	w := e.open(plainQueue, 1)
	w.want(model.DeadLettered, model.Settlement{
		Unit: w.one("n"), Verdict: model.VerdictDeadLetter, Reason: strings.Repeat("é", 5000), Description: strings.Repeat("ü", 20_000) + "\xff",
	})
	d := e.dead(plainQueue)
	e.equal("dead letters", len(d), 3)
	for _, m := range d {
		for what, text := range map[string]string{"reason": m.Dead.Reason, "description": m.Dead.Description, "last error": m.Dead.LastError} {
			if n := utf8.RuneCountInString(text); n > model.MaxReasonChars || !utf8.ValidString(text) {
				e.t.Fatalf("%s has %d characters, valid: %v", what, n, utf8.ValidString(text))
			}
		}
	}
	e.equal("mark of the first", contains(d[0].Dead.LastError, "truncated"), true)
	second := d[1].Dead.LastError
	e.equal(fmt.Sprintf("the second, %q", second), strings.HasPrefix(second, "HandlerError: a\ufffd") && contains(second, "c|d\ne"), true)
	e.equal("description is marked", contains(d[2].Dead.Description, "truncated") && contains(d[2].Dead.Description, "40001"), true)
}

func oneBadOfTen(e *env, queue string) {
	good := tenOfOneSession(e, queue)
	committed, deliveries := handleTen(e, queue)
	e.equal("committed in order", committed, good)
	for _, id := range good {
		e.equal("deliveries of "+id, deliveries[id], 2)
	}
	e.equal("deliveries of BAD", deliveries["BAD"], 10)
	dead := e.dead(queue)
	e.equal("dead letters", []any{len(dead), string(dead[0].Body), dead[0].DeliveryCount, dead[0].Dead.Reason},
		[]any{1, "BAD", 10, model.ReasonMaxDeliveryCount})
	e.equal("records", e.snapshot(queue).Attempts, 0)
	e.audit()
}

func severalAtLimitOne(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.MaxDelivery = 1 })
	e.sendSession(plainQueue, "a", "m0", "m1")
	w := e.open(plainQueue, 1)
	w.top = 2
	w.fail(w.one("m0", "m1"))
	e.equal("dead letters of a unit of two", len(e.dead(plainQueue)), 0)
	u := w.one("m0")
	e.equal("both are counted", []int{u.Messages[0].DeliveryCount, e.stored(plainQueue, "m1").DeliveryCount}, "[1 1]")
	w.want(model.DeadLettered, failure(u))
	w.commit(w.one("m1"))
	e.equal("dead letters", []any{len(e.dead(plainQueue)), e.dead(plainQueue)[0].DeliveryCount}, []any{1, 2})
	e.audit()
}

// severalEnd dead-letters a unit of several messages. The first ends the conversation, which discards the messages waiting after the unit.
func severalEnd(e *env) {
	e.alter(workQueue, func(q *broker.QueueSettings) { q.OnDeadLetter = "end" })
	w := e.open(workQueue, 1)
	w.top = 2
	for _, far := range []int{0, 7} { // with 7, the far side has ended with that code, so its Error leads the unit
		e.dialog.begun("m0", "m1", "m2")
		if far != 0 {
			e.dialog.end(e.dialog.endpoint(e.dialog.target("m0")).FarHandle, far)
		}
		u := w.receive().Units[0]
		e.equal("messages of the unit", len(u.Messages), 2)
		w.want(model.DeadLettered, model.Settlement{Unit: u, Verdict: model.VerdictDeadLetter, Reason: "Bad"})
		e.equal("left", []any{w.drain(), e.queue(workQueue).Counts.Ready}, []any{[]string{}, 0})
		e.snapshot(workQueue)
	}
	e.equal("dead", len(e.dead(workQueue)), 4)
	e.audit()
}

// sharedEndByDeadLetter ends a conversation while other messages of it are open: they are gone with it.
func sharedEndByDeadLetter(e *env) {
	e.alter(workQueue, func(q *broker.QueueSettings) { q.OnDeadLetter = "end" })
	c := e.dialog.begin()
	e.dialog.say(c, "m0", "m1", "m2", "m3")
	got := e.token.take(workQueue, 3, "m0", "m1", "m2")
	e.token.settle(workQueue, got[2].Token, commit(nil), model.Committed)
	e.token.settle(workQueue, got[0].Token, model.Settlement{Verdict: model.VerdictDeadLetter}, model.DeadLettered)
	e.token.lost("of an ended conversation", workQueue, got[1].Token)
	e.equal("counts", []int64{e.queue(workQueue).Counts.Ready, e.queue(workQueue).Counts.Locked}, "[0 0]")
	e.token.take(workQueue, 9)
	e.audit()
}

// endedInOneCall settles a message whose conversation was ended earlier in the same call: it is gone, and counted once.
func endedInOneCall(e *env) {
	e.alter(workQueue, func(q *broker.QueueSettings) { q.OnDeadLetter = "end" })
	dead := model.Settlement{Verdict: model.VerdictDeadLetter, Reason: "Bad"}
	for _, how := range []struct {
		first, second model.Settlement
		want          model.Consequence
	}{
		{dead, dead, model.DeadLettered},
		{dead, failure(nil), model.DeadLettered},
		{dead, release(nil), model.DeadLettered},
		{commit(nil, bury(0, "Bad")), dead, model.Committed},
		{commit(nil, bury(0, "Bad")), failure(nil), model.Committed},
	} {
		e.dialog.say(e.dialog.begin(), "m0", "m1", "m2", "m3")
		got := e.token.take(workQueue, 3, "m0", "m1", "m2")
		how.first.Unit = got[0].Unit
		res, err := e.h.Broker.SettleMany(e.ctx, workQueue, []model.TokenSettlement{
			{Token: got[0].Token, Settlement: how.first}, {Token: got[1].Token, Settlement: how.second},
		})
		if err != nil {
			e.t.Fatal(err)
		}
		e.equal("settled", []model.Consequence{res[0].Consequence, res[1].Consequence}, []model.Consequence{how.want, model.Lost})
		e.token.lost("of an ended conversation", workQueue, got[2].Token)
		e.token.take(workQueue, 9)
		e.equal("counts", []int64{e.queue(workQueue).Counts.Ready, e.queue(workQueue).Counts.Locked}, "[0 0]")
		e.audit()
	}
	e.equal("events", len(e.events(workQueue, "settled_unheld")), 0)
}

// deadKeepsCounts fails a dead letter in every way, and checks that it still shows the counts from its source queue.
func deadKeepsCounts(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.MaxDelivery = 2 })
	e.send(plainQueue, "m")
	for _, want := range []model.Consequence{model.RolledBack, model.DeadLettered} {
		e.token.settle(plainQueue, e.token.take(plainQueue, 1, "m")[0].Token, failure(nil), want)
	}
	dead := broker.FormatDeadLetterPath(plainQueue)
	counted := func(what string, m broker.Message) {
		e.t.Helper()
		e.equal(what, []any{m.DeliveryCount, m.PoisonCount, m.Dead.LastError, m.LastError}, "[2 2 HandlerError: it broke ]")
	}
	for i := range 4 {
		d := e.token.take(dead, 1, "m")[0]
		counted("received", d.Unit.Messages[0])
		if i == 3 {
			e.expire()
			e.advance(tokenLock)
		} else {
			e.token.settle(dead, d.Token, failure(nil), model.RolledBack)
		}
		counted("listed", e.dead(plainQueue)[0])
		peeked, err := e.h.Broker.Peek(e.ctx, dead, 0, 1)
		e.equal("peeked", []any{len(peeked), err}, "[1 <nil>]")
		counted("peeked", peeked[0])
	}
}
