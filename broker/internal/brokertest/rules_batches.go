package brokertest

import (
	"fmt"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// batchRules are about batches of plain messages, and messages that fail alone (BA).
var batchRules = []test{
	{"a batch has up to top messages, and each empty slot gets one (BA-1)", func(e *env) {
		e.send(plainQueue, numbered("m", 7)...)
		w := e.openBatching(plainQueue, 4, 3, 0)
		units := w.receive().Units
		e.equal("batches", names(units), "[m0+m1+m2 m3+m4+m5 m6]")
		w.settleTake(commit(units[0]), commit(units[1], sendOut("out")), commit(units[2]))
		e.equal("left", []any{e.queue(plainQueue).Counts.Total, e.drainAll(sinkQueue)}, "[0 [out]]")
		e.audit()
	}},
	{"a message waits for others no longer than batch_wait, and a full batch not at all (BA-1)", func(e *env) {
		w := e.openBatching(plainQueue, 2, 3, time.Second)
		e.send(plainQueue, "a")
		w.none()
		e.equal("a send would wake the reader", e.snapshot(plainQueue).Asleep, true)
		e.h.Advance(999 * time.Millisecond)
		e.send(plainQueue, "b")
		rep := w.receive()
		e.equal("before", []any{names(rep.Units), rep.Gathered, rep.BatchWait}, "[[] 2 1ms]")
		e.h.Advance(time.Millisecond)
		w.commit(w.one("a", "b"))
		e.send(plainQueue, "c", "d", "e", "f")
		w.commit(w.one("c", "d", "e"))
		e.audit()
	}},
	{"the wait for others belongs to the message, and a new reader does not restart it (BA-1)", func(e *env) {
		first := e.gathered("a")
		e.h.Advance(600 * time.Millisecond)
		_, err := first.turn(model.TurnRequest{})
		e.must(err)
		e.h.Advance(100 * time.Millisecond)
		second := e.openBatching(plainQueue, 1, 10, time.Second)
		e.equal("left of its wait", second.receive().BatchWait, 300*time.Millisecond)
		e.h.Advance(300 * time.Millisecond)
		second.commit(second.one("a"))
		e.send(plainQueue, "b")
		e.h.Advance(time.Second)
		second.one("b")
	}},
	{"a turn with a shorter batch_wait applies it to the messages that already wait (BA-1)", func(e *env) {
		w := e.gathered("a", "b")
		w.batchWait = new(time.Duration)
		w.one("a", "b")
	}},
	{"a backlog that is older than batch_wait still comes in full batches (BA-1)", func(e *env) {
		_, err := e.h.Broker.Send(e.ctx, plainQueue, slices.Repeat([]broker.Outgoing{{Body: make([]byte, 2<<10)}}, 600)...)
		e.must(err)
		e.h.Advance(time.Second)
		w := e.openBatching(plainQueue, 1, 300, time.Second)
		first := w.receive().Units[0]
		e.equal("sizes", []int{len(first.Messages), len(w.settleTake(commit(first)).Units[0].Messages)}, "[300 300]")
	}},
	{"a batch has at most 8 MiB (BA-1)", func(e *env) {
		e.alter(plainQueue, func(q *broker.QueueSettings) { q.MaxMessageSize = 4 << 20 })
		for range 3 {
			_, err := e.h.Broker.Send(e.ctx, plainQueue, broker.Outgoing{Body: make([]byte, 3<<20)})
			e.must(err)
		}
		rep := e.openBatching(plainQueue, 2, 100, time.Second).receive()
		e.equal("units, messages and those that wait", []int{len(rep.Units), len(rep.Units[0].Messages), rep.Gathered}, "[1 2 1]")
	}},
	{"sessions keep their own units, and cannot starve a batch (BA-1)", func(e *env) {
		e.sendSession(plainQueue, "s", "s0")
		e.send(plainQueue, "a", "b")
		e.sendSession(plainQueue, "s", "s1", "s2")
		w := e.openBatching(plainQueue, 1, 10, 0)
		rep := w.settleTake(commit(w.one("s0")))
		e.equal("next", names(rep.Units), "[a+b]")
		e.equal("last", names(w.settleTake(commit(rep.Units[0])).Units), "[s1+s2]")
	}},
	{"a queue that becomes fair delivers one message at a time (BA-1)", func(e *env) {
		w := e.openBatching(plainQueue, 1, 10, 0)
		e.alter(plainQueue, func(q *broker.QueueSettings) { q.Fairness.Key = tenantKey })
		e.send(plainQueue, "a", "b")
		w.one("a")
	}},
	{"a poison message among 99 good ones is the only dead letter (BA-2)", poisonInBatch},
	{"a rejected effect rolls back its whole batch, and no other unit (BA-2)", rejectedBatch},
	{"a retried message fails alone, while the others commit with the effects (BA-3)", retriedAlone},
	{"retries reach the delivery limit and the poison limit (BA-3)", retriedToLimits},
	{"the last of retry and dead letter counts, also if the reply is lost (BA-3)", func(e *env) {
		e.send(plainQueue, "a", "b", "c")
		w := e.openBatching(plainQueue, 1, 10, 0)
		u := w.one("a", "b", "c")
		e.h.LoseReply(0, 1)
		r := w.settle(commit(u, bury(0, "Bad"), retry(0, -1), retry(1, -1), bury(1, "Bad"), sendOut("out")))
		e.h.Calm()
		e.equal("result", []model.Consequence{r.Consequence, r.Retried}, []model.Consequence{model.Committed, model.RolledBack})
		e.equal("dead, sent and left", []any{reasons(e, plainQueue), e.drainAll(sinkQueue), w.drain()}, "[[b Bad] [out] [a]]")
		e.audit()
	}},
	{"a message of a session or dialog, a dead letter and a lock token cannot be retried singly (BA-3)", rejectedRetries},
	{"each commit that retries a message gives its sends new uids (BA-3)", func(e *env) {
		e.send(plainQueue, "m")
		w, uids := e.open(plainQueue, 1), map[string]bool{}
		w.commit(w.one("m"), sendOut("out"), retry(0, -1))
		w.commit(w.one("m"), sendOut("out"), retry(0, -1))
		w.commit(w.one("m"), sendOut("out"))
		for _, u := range e.open(sinkQueue, 3).receive().Units {
			uids[u.Messages[0].UID(sinkQueue)] = true
		}
		e.equal("uids", len(uids), 3)
	}},
	{"a short time to live ends the wait, and an expired message joins no batch (BA-4)", batchAndTTL},
	{"a rate limit counts the messages of a batch (BA-4, FC-1)", func(e *env) {
		e.limitRate(plainQueue, 10, 3)
		e.send(plainQueue, numbered("m", 8)...)
		w := e.openBatching(plainQueue, 2, 100, 0)
		w.commit(w.one("m0", "m1", "m2"))
		w.none()
		e.h.Advance(200 * time.Millisecond)
		w.one("m3", "m4")
	}},
	{"a held-back queue gives no batch, and resumes with one message (BA-4, FC-7)", func(e *env) {
		e.waitingSender(e.readerConsumer(plainQueue))
		w := e.openBatching(plainQueue, 2, 100, 0)
		w.none()
		e.quota(sinkQueue, 0)
		e.advance(time.Second)
		first := w.receive().Units
		e.equal("at first", []int{len(first), len(first[0].Messages)}, "[1 1]")
		e.equal("after its commit", len(w.settleTake(commit(first[0])).Units[0].Messages), 2)
	}},
	{"a drain releases the messages that wait for a batch, uncounted (BA-4, G9)", func(e *env) {
		w := e.gathered("a", "b")
		rep, err := w.turn(model.TurnRequest{})
		e.equal("the turn", []any{err, rep.Gathered, len(rep.Results)}, "[<nil> 0 0]")
		e.openBatching(plainQueue, 1, 10, 0).one("a", "b")
		e.equal("counted", e.snapshot(plainQueue).Attempts, 0)
		e.audit()
	}},
	{"a queue that turns OFF during the wait gets its messages back (BA-4)", func(e *env) {
		w := e.gathered("a", "b")
		e.status(plainQueue, broker.QueueReceiveDisabled)
		e.h.Advance(time.Second)
		rep := w.settleTake()
		e.equal("the turn", []any{rep.Off, names(rep.Units), rep.Gathered, e.peek(plainQueue)}, "[true [] 0 [a b]]")
		e.status(plainQueue, broker.QueueActive)
		e.openBatching(plainQueue, 1, 10, 0).one("a", "b")
		e.audit()
	}},
	{"a crash counts against no first delivery of a reader that makes batches, but against a retry (BA-2, G9)", func(e *env) {
		counts := func(id string) []int {
			m := e.stored(plainQueue, id)
			return []int{m.DeliveryCount, m.Uncertain}
		}
		w := e.openBatching(plainQueue, 4, 3, time.Second)
		e.send(plainQueue, "retried", "good", "last")
		w.settle(commit(w.one("retried", "good", "last"), retry(0, 0)))
		e.send(plainQueue, "waits")
		w.one("retried")
		e.expire()
		e.equal("counts", [][]int{counts("retried"), counts("waits")}, "[[2 0] [0 1]]")
		e.equal("its next unit is uncertain", e.open(plainQueue, 2).receive().Units[1].IsUncertain, true)
		e.audit()
	}},
	{"only retries of neighbours in a batch are consecutive failures of the queue (BA-3)", func(e *env) {
		e.alter(plainQueue, func(q *broker.QueueSettings) {
			q.Poison.On, q.Poison.Rollbacks, q.Poison.Scope = true, 2, "queue"
		})
		w := e.openBatching(plainQueue, 1, 4, 0)
		e.send(plainQueue, numbered("m", 8)...)
		apart := w.settle(commit(w.one("m0", "m1", "m2", "m3"), retry(0, time.Hour), retry(2, time.Hour)))
		inARow := w.settle(commit(w.one("m4", "m5", "m6", "m7"), retry(1, time.Hour), retry(2, time.Hour)))
		e.equal("what follows", []bool{apart.Retried == model.RolledBack, inARow.Retried == model.QueueTurned}, "[true true]")
		e.audit()
	}},
	{"the messages of a dead reader's batches all return, each alone (BA-2, G9)", func(e *env) {
		w := e.openBatching(plainQueue, 2, 40, time.Second)
		e.send(plainQueue, numbered("m", 50)...)
		w.one(numbered("m", 40)...)
		e.send(plainQueue, "late") // that turn rewrites the reader's record
		w.none()
		e.expire()
		next := e.openBatching(plainQueue, 1, 40, 0)
		first := next.receive().Units[0]
		e.equal("the first", unitNames(first), "[m0]")
		next.commit(first)
		e.equal("the others", len(next.drain()), 50)
		e.audit()
	}},
}

// openBatching opens a reader that joins plain messages.
func (e *env) openBatching(queue string, slots, top int, wait time.Duration) *worker {
	e.t.Helper()
	w := e.open(queue, slots)
	w.top, w.batchWait = top, &wait
	return w
}

// gathered returns a reader on plainQueue in which messages named ids wait for a second.
func (e *env) gathered(ids ...string) *worker {
	e.t.Helper()
	w := e.openBatching(plainQueue, 1, 10, time.Second)
	e.send(plainQueue, ids...)
	e.equal("gathered", []any{w.receive().Gathered, e.peek(plainQueue)}, []any{len(ids), "[]"})
	return w
}

// retry is the effect that fails message i of the unit alone.
func retry(i int, after time.Duration) model.Effect {
	return model.Effect{Kind: model.EffectRetry, Index: i, Text: "not now", After: after}
}

func poisonInBatch(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.MaxDelivery = 1 })
	e.send(plainQueue, numbered("m", 100)...)
	w := e.openBatching(plainQueue, 1, 100, 0)
	w.fail(w.one(numbered("m", 100)...))
	committed := 0
	for units := w.receive().Units; len(units) > 0; units = w.receive().Units {
		for _, u := range units {
			e.equal("messages and failures", []int{len(u.Messages), u.Messages[0].DeliveryCount}, "[1 1]")
			if name(u.Messages[0]) == "m37" {
				w.want(model.DeadLettered, failure(u))
				continue
			}
			w.commit(u)
			committed++
		}
	}
	e.equal("committed and dead", []any{committed, reasons(e, plainQueue)}, "[99 [m37 MaxDeliveryCountExceeded]]")
	e.audit()
}

func rejectedBatch(e *env) {
	e.send(plainQueue, numbered("m", 9)...)
	e.sendSession(plainQueue, "s", "s0")
	w := e.openBatching(plainQueue, 4, 3, 0)
	units := w.receive().Units
	slices.SortFunc(units, func(a, b *model.Unit) int { return int(a.Messages[0].SequenceNumber - b.Messages[0].SequenceNumber) })
	e.equal("units", names(units), "[m0+m1+m2 m3+m4+m5 m6+m7+m8 s0]")
	impossible := model.Effect{Kind: model.EffectCancelTimer, Conversation: "00000002-0000-8000-8000-00000000beef"}
	rep, err := w.turn(model.TurnRequest{Settle: []model.Settlement{
		failure(units[3]), commit(units[0]), commit(units[1], sendOut("lost"), bury(0, "Bad"), retry(1, time.Hour), impossible),
		commit(units[2], sendOut("out"), bury(2, "Bad")),
	}})
	e.must(err)
	for i, want := range []model.Consequence{model.RolledBack, model.Committed, model.Refused, model.Committed} {
		e.equal(fmt.Sprint("consequence ", i), rep.Results[i].Consequence, want)
	}
	e.equal("dead and sent", []any{reasons(e, plainQueue), e.drainAll(sinkQueue)}, "[[m8 Bad] [out]]")
	e.equal("each alone", slices.Sorted(slices.Values(names(w.receive().Units))), "[m3 m4 m5 s0]")
	e.audit()
}

func retriedAlone(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) {
		q.Retry = broker.Retry{Initial: time.Second, Max: time.Second, Multiplier: 1}
	})
	e.send(plainQueue, numbered("m", 5)...)
	w := e.openBatching(plainQueue, 2, 10, 0)
	w.commit(w.one(numbered("m", 5)...), retry(1, -1), sendOut("out"), retry(2, 0), retry(4, 3*time.Second))
	e.equal("sent and left", []any{e.drainAll(sinkQueue), e.queue(plainQueue).Counts.Total}, "[[out] 3]")
	w.commit(w.one("m2"))
	e.advance(time.Second)
	e.send(plainQueue, "a", "b")
	units := w.receive().Units
	e.equal("after the backoff", []any{names(units), units[0].Messages[0].DeliveryCount}, "[[m1 a+b] 1]")
	w.settleTake(commit(units[0]), commit(units[1]))
	e.advance(2*time.Second - time.Millisecond)
	w.none()
	e.advance(time.Millisecond)
	w.commit(w.one("m4"))
	e.equal("records", e.snapshot(plainQueue).Attempts, 0)
	e.audit()
}

func retriedToLimits(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.MaxDelivery = 2 })
	e.send(plainQueue, "good", "bad")
	w := e.openBatching(plainQueue, 1, 10, 0)
	e.equal("first", w.settle(commit(w.one("good", "bad"), retry(1, -1))).Retried, model.RolledBack)
	e.equal("second", w.settle(commit(w.one("bad"), retry(0, -1))).Retried, model.DeadLettered)
	dead := e.dead(plainQueue)[0].Dead
	e.equal("dead letter", []any{dead.Reason, dead.LastError, len(dead.Attempts)}, "[MaxDeliveryCountExceeded Retried: not now 2]")

	e.alter(plainQueue, func(q *broker.QueueSettings) { q.Poison.On, q.Poison.Rollbacks = true, 1 })
	e.send(plainQueue, "good", "poison")
	e.equal("poison", w.settle(commit(w.one("good", "poison"), retry(1, -1))).Retried, model.QueueTurned)
	e.equal("left", []any{e.peek(plainQueue), w.settleTake().Off}, "[[poison] true]")
	e.audit()
}

func rejectedRetries(e *env) {
	check := func(what string, u *model.Unit) {
		e.wantErr(what, e.h.Broker.CheckEffect(e.ctx, u, new(retry(0, -1))), broker.ErrInvalid)
	}
	e.sendSession(sinkQueue, "s", "m")
	check("session", e.open(sinkQueue, 1).one("m"))
	e.dialog.begunTarget("m")
	check("dialog", e.open(workQueue, 1).one("m"))
	e.send(plainQueue, "dead", "token")
	w := e.open(plainQueue, 1)
	w.want(model.DeadLettered, deadLetter(w.one("dead")))
	check("dead letter", e.open(plainQueue+"/$DeadLetterQueue", 1).one("dead"))
	got, err := e.h.Broker.Receive(e.ctx, plainQueue, model.ReceiveOptions{Max: 1, Top: 1})
	e.must(err)
	_, err = e.h.Broker.Settle(e.ctx, plainQueue, got[0].Token, commit(got[0].Unit, retry(0, -1)))
	e.wantErr("lock token", err, broker.ErrInvalid)
}

func batchAndTTL(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.DeadLetterTTL = true })
	w := e.openBatching(plainQueue, 1, 10, 5*time.Second)
	e.living(plainQueue, time.Second, "old")
	e.h.Advance(time.Second)
	e.send(plainQueue, "a")
	e.living(plainQueue, 2*time.Second, "short")
	e.equal("half of its life", w.receive().BatchWait, time.Second)
	e.h.Advance(time.Second)
	w.commit(w.one("a", "short"))

	e.living(plainQueue, time.Second, "late")
	e.send(plainQueue, "b")
	w.none()
	e.h.Advance(time.Second) // as if no slot had been free
	w.none()
	e.h.Advance(4 * time.Second)
	w.commit(w.one("b"))
	e.equal("dead", reasons(e, plainQueue), "[old TTLExpiredException late TTLExpiredException]")
	e.audit()
}
