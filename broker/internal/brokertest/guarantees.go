package brokertest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// guarantees has one test for each guarantee of the design that a broker alone can keep.
var guarantees = []test{
	{"a unit of work is all or nothing (G1)", unitOfWork},
	{"order of each conversation and direction (G2)", orderPerConversation},
	{"one holder of a group (G3)", oneHolder},
	{"whoever lost the lock settles nothing (G4)", fencing}, // also ATX-5: a unit whose lock is lost before the commit has no effect
	{"nothing is lost and nothing doubled (G5)", nothingLost},
	{"timer, Error, then the sequence (G6)", receiveOrder},
	{"the fifth rollback turns the queue OFF (G7)", fifthRollback},
	{"dead letters arrive once, say why, and never expire (G8)", deadLetters},
	{"only what reached a handler is counted (G9)", honestCounting}, // also DC-7: a dead receiver's delivery counts when its lock expires
	{"nothing happens before its time (G10)", nothingEarly},
}

func unitOfWork(e *env) {
	e.sendSession(workQueue, "a", "m", "next")
	w := e.open(workQueue, 1)
	u := w.one("m")
	e.dialog.say(e.dialog.begin(), "hello")
	ended := e.dialog.target("hello")
	e.dialog.end(ended, 0)
	fresh, err := e.h.Broker.NewHandle(workQueue)
	if err != nil {
		e.t.Fatalf("new handle: %v", err)
	}
	effects := []model.Effect{
		sendTo(sinkQueue, "out"),
		{Kind: model.EffectPutState, Key: "k", Value: []byte("v")},
		{Kind: model.EffectBegin, Conversation: fresh, From: workSvc, To: homeSvc},
		{Kind: model.EffectSend, Conversation: fresh, Message: message("question")},
		arm(fresh, time.Hour),
	}
	before := e.snapshot(sinkQueue).Counts
	r := w.settle(commit(u, append(slices.Clone(effects), model.Effect{
		Kind: model.EffectSend, Conversation: ended, Message: message("to nobody"),
	})...))
	e.equal("consequence of a commit with one bad effect", r.Consequence, model.Refused)
	e.wantErr("send on an ended conversation", r.Err, broker.ErrUnknownConversation)
	e.equal("sink", e.snapshot(sinkQueue).Counts, before)
	e.equal("home", len(e.open(homeQueue, 4).receive().Units), 1) // the EndDialog of the other conversation, nothing else
	_, err = e.h.Broker.Endpoint(e.ctx, fresh)
	e.wantErr("endpoint of a refused BEGIN", err, broker.ErrUnknownConversation)

	u = w.one("m")
	e.equal("state after a refused put", len(u.State), 0)
	w.commit(u, effects...)
	e.equal("sink", e.drainAll(sinkQueue), "[out]")
	e.equal("home", e.drainAll(homeQueue), "[question]")
	e.equal("armed", len(e.snapshot(workQueue).Timers), 1)
	e.equal("state", string(w.one("next").State["k"]), "v")
}

func orderPerConversation(e *env) {
	const convs, each = 3, 12
	var handles, done []string
	for i := range each {
		for c := range convs {
			if i == 0 {
				handles = append(handles, e.dialog.begin())
			}
			e.dialog.say(handles[c], fmt.Sprintf("%d:%02d", c, i))
		}
	}
	workInTurns(e, workQueue, 4, func(w *worker, u *model.Unit, nth int) {
		if nth%7 == 3 {
			w.fail(u)
			return
		}
		w.commit(u)
		done = append(done, unitNames(u)...)
	})
	inOrder(e, done, convs*each)
}

// inOrder asserts that each conversation's messages ("c:nn") are in order, and that there are total in all.
func inOrder(e *env, got []string, total int) {
	e.t.Helper()
	next := map[string]int{}
	for _, id := range got {
		c, n, _ := strings.Cut(id, ":")
		if want := fmt.Sprintf("%02d", next[c]); n != want {
			e.t.Fatalf("conversation %s: %s came when %s was next", c, n, want)
		}
		next[c]++
	}
	e.equal("committed", len(got), total)
}

func oneHolder(e *env) {
	e.sendSession(workQueue, "a", "a0", "a1")
	e.sendSession(workQueue, "b", "b0")
	w, v := e.open(workQueue, 1), e.openAt(e.h.Peer, workQueue, 2)
	u := w.one("a0")
	v.one("b0")                         // the locked session a is skipped, not waited for
	e.sendSession(workQueue, "a", "a2") // arrivals are never blocked
	v.none()                            //
	w.commit(u)                         // w offers no slot, so it does not get the group's next message
	e.equal("now", names(v.receive().Units), "[a1]")
}

func fencing(e *env) {
	e.send(plainQueue, "m")
	got, err := e.h.Broker.Receive(e.ctx, plainQueue, model.ReceiveOptions{Max: 1, Top: 1, Lock: 5 * time.Second})
	e.equal("received", []any{len(got), err}, "[1 <nil>]")
	old := got[0]
	e.advance(6 * time.Second)
	w := e.open(plainQueue, 1)
	u := w.one("m")
	_, err = e.h.Broker.Settle(e.ctx, plainQueue, old.Token, commit(old.Unit, sendTo(sinkQueue, "out")))
	e.wantErr("settle with an old token", err, broker.ErrLockLost)
	_, err = e.h.Broker.Renew(e.ctx, plainQueue, old.Token)
	e.wantErr("renew an old token", err, broker.ErrLockLost)
	e.equal("side effects of the old delivery", len(e.snapshot(sinkQueue).Messages), 0)
	w.commit(u)
	e.equal("left", len(e.snapshot(plainQueue).Messages), 0)
}

func nothingLost(e *env) {
	e.audit()
	e.send(plainQueue, numbered("p", 10)...)
	e.sendSession(plainQueue, "a", numbered("a", 10)...)
	c := e.dialog.begin()
	e.dialog.say(c, numbered("c", 10)...)
	e.audit()
	w := e.open(plainQueue, 4)
	units := w.receive().Units
	e.audit()
	w.fail(units[0])
	w.want(model.RolledBack, pause(units[1], time.Minute))
	w.want(model.DeadLettered, model.Settlement{Unit: units[2], Verdict: model.VerdictDeadLetter, Reason: "Bad"})
	e.audit()
	e.status(workQueue, broker.QueueOff)
	e.dialog.say(c, "late")
	e.audit()
	e.expire()
	e.audit()
	e.status(workQueue, broker.QueueActive)
	e.transmitAll(homeQueue)
	e.equal("dialog", len(e.drainAll(workQueue)), 11)
	e.advance(time.Minute)
	e.equal("plain and session, but for the dead letter", len(e.drainAll(plainQueue)), 19)
	e.audit()
}

func receiveOrder(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m0")
	w := e.open(workQueue, 1)
	u := w.one("m0")
	w.commit(u, arm(u.Messages[0].Conversation, time.Second))
	e.dialog.say(c, "m1", "m2")
	e.dialog.end(c, 12)
	e.advance(2 * time.Second)
	w.top = 10
	w.one("Timer", "Error", "m1", "m2")
}

func fifthRollback(e *env) {
	e.send(workQueue, "m")
	w := e.open(workQueue, 1)
	for i := range 4 {
		u := w.one("m")
		e.equal("count", u.Messages[0].PoisonCount, i)
		w.fail(u)
	}
	w.want(model.QueueTurned, failure(w.one("m")))
	info := e.queue(workQueue)
	e.equal("status", info.Status, broker.QueueOff)
	e.equal("left in place", info.Counts.Ready, 1)
	ev := e.events(workQueue, "queue_disabled")
	e.equal("events", len(ev), 1)
	for field, want := range map[string]string{
		"reason": "poison", "rollbacks": "5", "message_id": "m", "last_error": "HandlerError: it broke",
	} {
		e.equal("event field "+field, ev[0].Fields[field], want)
	}
	rep, err := w.turn(model.TurnRequest{Free: []int{0}, Empty: 1})
	e.equal("told that it is off", []any{rep.Off, len(rep.Units), err}, "[true 0 <nil>]")
}

func deadLetters(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.MaxDelivery, q.DeadLetterTTL = 2, true })
	seqs := e.send(plainQueue, "often", "asked")
	if _, err := e.h.Broker.Send(e.ctx, plainQueue, broker.Outgoing{MessageID: "old", Body: []byte("old"), TTL: time.Second}); err != nil {
		e.t.Fatal(err)
	}
	e.advance(2 * time.Second)
	w := e.open(plainQueue, 3)
	for _, u := range w.receive().Units {
		if name(u.Messages[0]) == "asked" {
			w.want(model.DeadLettered, model.Settlement{Unit: u, Verdict: model.VerdictDeadLetter, Reason: "NoGood", Description: "at all"})
		} else {
			w.fail(u)
		}
	}
	w.want(model.DeadLettered, failure(w.one("often")))
	w.none()
	e.advance(365 * 24 * time.Hour)
	byName := map[string]broker.Message{}
	for _, m := range e.dead(plainQueue) {
		byName[name(m)] = m
	}
	e.equal("dead letters", len(byName), 3)
	for id, want := range map[string]string{
		"often": "MaxDeliveryCountExceeded|plain|2|HandlerError: it broke", "asked": "NoGood|plain|0|", "old": "TTLExpiredException|plain|0|",
	} {
		m := byName[id]
		e.equal(id, fmt.Sprintf("%s|%s|%d|%s", m.Dead.Reason, m.Dead.Source, m.DeliveryCount, m.Dead.LastError), want)
	}
	e.equal("description", byName["asked"].Dead.Description, "at all")
	e.equal("number", byName["often"].SequenceNumber, seqs[0])
	e.equal("counter", e.queue(plainQueue).Counts.DeadLetter, 3)
}

func honestCounting(e *env) {
	e.alter(workQueue, func(q *broker.QueueSettings) { q.Poison.Rollbacks = 50; q.MaxDelivery = 100 })
	e.send(workQueue, "m")
	count := func(what string, want int) {
		e.t.Helper()
		m := e.stored(workQueue, "m")
		e.equal("counts after "+what, []int{m.DeliveryCount, m.PoisonCount}, []int{want, want})
	}
	w := e.open(workQueue, 1)
	w.want(model.Released, release(w.one("m")))
	count("a delivery that reached no handler", 0)
	w.one("m")
	w.close()
	count("a shutdown", 0)
	w = e.open(workQueue, 1)
	w.fail(w.one("m"))
	count("a failure", 1)
	w.one("m")
	e.equal("death told", len(e.expire().DeadReaders), 1)
	count("a crash", 2)
	got, err := e.h.Broker.Receive(e.ctx, workQueue, model.ReceiveOptions{Max: 1, Top: 1, Lock: time.Second})
	e.equal("received", []any{len(got), err}, "[1 <nil>]")
	e.advance(2 * time.Second)
	count("a lost lock", 3)
	for range 10 {
		if _, err := e.h.Broker.Peek(e.ctx, workQueue, 0, 10); err != nil {
			e.t.Fatal(err)
		}
	}
	count("ten peeks", 3)
	w = e.open(workQueue, 1)
	w.commit(w.one("m"))
	e.equal("records", e.snapshot(workQueue).Attempts, 0)
}

func nothingEarly(e *env) {
	const ms = time.Millisecond
	e.send(plainQueue, "retry")
	w := e.open(plainQueue, 1)
	w.want(model.RolledBack, pause(w.one("retry"), 3*time.Second))
	if _, err := e.h.Broker.Send(e.ctx, plainQueue, broker.Outgoing{MessageID: "later", Body: []byte("later"), Delay: 2 * time.Second}); err != nil {
		e.t.Fatal(err)
	}
	if _, err := e.h.Broker.Send(e.ctx, plainQueue, broker.Outgoing{MessageID: "ttl", Body: []byte("ttl"), TTL: time.Second}); err != nil {
		e.t.Fatal(err)
	}
	e.equal("before its end", len(e.peek(plainQueue)), 1)
	e.advance(time.Second - ms)
	w.want(model.Released, release(w.one("ttl")))
	e.advance(ms)
	w.none()
	e.advance(time.Second - ms)
	w.none()
	e.advance(ms)
	w.commit(w.one("later"))
	e.advance(time.Second - ms)
	w.none()
	e.advance(ms)
	w.commit(w.one("retry"))
}
