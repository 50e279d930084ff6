package brokertest

import (
	"bytes"

	"parley/broker"
	"parley/internal/model"
)

// damageRules test foreign changes to the store.
var damageRules = []test{
	{"a counter that is wrong hides nothing", counterWrong},
	{"a store that was flushed works again (G12)", flushed},
	{"an entry that was deleted is counted as lost, and the others go on", bodyGone},
	{"an entry that was deleted is in no counter once its reader has closed", heldBodyGone},
	{"a message that was acknowledged by hand leaves no counter wrong", acknowledgedByHand},
	{"an entry that others wrote becomes a dead letter with all its fields", notOurs},
	{"what is deferred stays so when a stream loses its group of readers", deferredWithoutGroup},
	{"what is settled after a stream lost its group of readers leaves the counters right", settledWithoutGroup},
}

// counterWrong checks that a sweep finds waiting messages even if their counter is wrong.
func counterWrong(e *env) {
	e.send(plainQueue, "a")
	e.h.SetCounter(plainQueue, "ready", -1)
	work, err := e.h.Broker.Sweep(e.ctx, []string{plainQueue, sinkQueue})
	if err != nil || len(work) != 1 {
		e.t.Fatalf("work: %v, %v", work, err)
	}
	w := e.open(plainQueue, 1)
	w.fail(w.one("a"))
	w.close()
	e.h.SetCounter(plainQueue, "ready", 0)
	work, err = e.h.Broker.Sweep(e.ctx, []string{plainQueue})
	if err != nil || len(work) != 1 {
		e.t.Fatalf("work that waits again: %v, %v", work, err)
	}
	e.equal("handled", e.drainAll(plainQueue), "[a]")
}

func flushed(e *env) {
	e.send(plainQueue, "before")
	w := e.open(plainQueue, 1)
	w.commitOne("before")
	e.h.Flush()
	_, err := w.turn(model.TurnRequest{Free: []int{0}, Empty: 1})
	if err == nil {
		e.t.Fatalf("a turn after the flush says nothing")
	}
	_, err = e.h.Broker.Send(e.ctx, plainQueue, message("refused"))
	e.wantErr("send while the definitions are gone", err, broker.ErrUnknownEntity)
	e.keep()
	e.apply(broker.Definitions{Queues: []broker.QueueSettings{atOnce(broker.DefaultQueue(plainQueue, false))}})
	e.send(plainQueue, "m1")
	e.send(plainQueue, "m2")
	e.equal("handled", e.drainAll(plainQueue), "[m1 m2]")
	e.audit(plainQueue)
}

// commitOne takes the message named id and commits it, and then gets nothing.
func (w *worker) commitOne(id string) {
	w.e.t.Helper()
	w.commit(w.one(id))
	w.none()
}

func bodyGone(e *env) {
	e.send(plainQueue, "m1", "m2", "m3")
	w := e.open(plainQueue, 3)
	units := w.receive().Units
	e.equal("received", len(units), 3)
	e.h.LoseEntry(plainQueue, units[1].Messages[0].Ref)
	e.expire() // the worker was restarted meanwhile
	e.equal("handled", e.drainAll(plainQueue), "[m1 m3]")
	e.equal("counted as lost", e.queue(plainQueue).EntriesLost, 1)
	e.equal("events", len(e.events(plainQueue, "entries_lost")), 1)
	e.snapshot(plainQueue)

	e.sendSession(plainQueue, "a", "a1", "a2", "a3")
	w = e.open(plainQueue, 1)
	u := w.one("a1")
	v := e.open(plainQueue, 1)
	v.none() // moves the rest to the backlog
	e.h.LoseEntry(plainQueue, ref(e, plainQueue, "a2"))
	w.commit(u)
	e.equal("handled", w.drain(), "[a3]")
	e.equal("counted as lost", e.queue(plainQueue).EntriesLost, 2)
	e.equal("locks", len(e.snapshot(plainQueue).Locks), 0)
}

func heldBodyGone(e *env) {
	for _, keptOverACall := range []bool{false, true} {
		e.send(plainQueue, "m1", "m2", "m3")
		w := e.open(plainQueue, 3)
		units, left := w.receive().Units, "[m1 m3]"
		if keptOverACall {
			w.commit(units[0])
			left = "[m3]"
		}
		e.h.LoseEntry(plainQueue, units[1].Messages[0].Ref)
		w.close()
		e.equal("handled", e.drainAll(plainQueue), left)
		e.equal("left", e.queue(plainQueue).Counts.Total, 0)
	}
}

// ref is where the message named id is stored.
func ref(e *env, queue, id string) string {
	e.t.Helper()
	m := e.stored(queue, id)
	if m == nil {
		e.t.Fatalf("%s is not stored in %s", id, queue)
	}
	return m.Ref
}

// acknowledgedByHand checks that settling a message that is no longer pending keeps the counters right, for every kind of settlement.
func acknowledgedByHand(e *env) {
	dead := model.Settlement{Verdict: model.VerdictDeadLetter, Reason: "Bad"}
	for _, how := range []struct {
		session string
		settle  model.Settlement
	}{
		{"", commit(nil)}, {"a", commit(nil)}, {"a", commit(nil, sendOut("out"), bury(0, "Bad"))}, {"", dead}, {"a", dead},
	} {
		e.sendSession(plainQueue, how.session, "m0", "m1", "m2")
		w := e.open(plainQueue, 2)
		u := w.receive().Units[0]
		e.h.Acknowledge(plainQueue, u.Messages[0].Ref)
		how.settle.Unit = u
		w.settle(how.settle)
		e.equal("events", len(e.events(plainQueue, "settled_unheld")), 0)
		e.audit()
		w.close()
		e.equal("handled", e.drainAll(plainQueue), "[m1 m2]")
	}
	e.send(plainQueue, "m0", "m1")
	got, err := e.h.Broker.Receive(e.ctx, plainQueue, model.ReceiveOptions{Max: 2, Top: 1})
	if err != nil || len(got) != 2 {
		e.t.Fatalf("receive: %d units, %v", len(got), err)
	}
	e.h.Acknowledge(plainQueue, got[0].Unit.Messages[0].Ref)
	if _, err := e.h.Broker.Settle(e.ctx, plainQueue, got[0].Token, commit(nil)); err != nil {
		e.t.Fatal(err)
	}
	e.equal("events", len(e.events(plainQueue, "settled_unheld")), 0)
	e.audit()
}

func notOurs(e *env) {
	e.send(plainQueue, "m1")
	e.h.Spoil(plainQueue, map[string]string{"foreign": "field", "other": "\xff\x00"})
	e.send(plainQueue, "m2")
	e.equal("handled", e.drainAll(plainQueue), "[m1 m2]")
	d := e.dead(plainQueue)
	e.equal("dead letters", len(d), 1)
	e.equal("reason", d[0].Dead.Reason, model.ReasonMalformedEnvelope)
	e.equal("raw fields kept", bytes.Contains(d[0].Body, []byte("foreign")) && bytes.Contains(d[0].Body, []byte("\xff\x00")), true)
	e.snapshot(plainQueue)
}

// settledWithoutGroup settles a unit after its stream's consumer group, and with it the pending list, was destroyed.
func settledWithoutGroup(e *env) {
	e.sendSession(workQueue, "a", "m0")
	e.sendSession(workQueue, "b", "m1", "m2")
	w := e.open(workQueue, 2)
	units := w.receive().Units
	e.equal("units", names(units), "[m0 m1]")
	e.h.LoseGroup(workQueue)
	if _, err := w.turn(model.TurnRequest{Settle: []model.Settlement{{Unit: units[0]}}, Free: []int{0}, Empty: 1}); err != nil {
		e.t.Fatalf("the turn that finds the loss: %v", err)
	}
	e.equal("handled", e.drainAll(workQueue), "[m1 m2]")
	e.equal("counts", e.snapshot(workQueue).Counts, broker.Counts{})
	e.audit()
}
