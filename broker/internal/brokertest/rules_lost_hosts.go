package brokertest

import (
	"errors"
	"fmt"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// lostHostRules are about hosts that die or stall: what they held, what is counted, and what they may still do.
var lostHostRules = []test{
	{"a message that kills five hosts turns the queue OFF (PM-3)", killerPoison},
	{"a message that kills ten hosts becomes a dead letter (DC-4)", killerDeadLetter},
	{"a reader whose lease has ended gives nothing back (G4)", lateClose},
	{"each death of a host is counted, and the fifth turns the queue OFF (PM-3)", deathsCounted},
	{"a death with two announced units is uncertain until the next one (G9)", uncertainDeaths},
	{"no two readers have the same name", readerNames},
	{"a reader whose lease has ended commits nothing (G4)", expiredCommit},
	{"a death with a unit of several carries no message to its limit (DC-4)", severalDie},
	{"after an uncertain death messages come one by one, uncounted (G9)", severalUncertain},
	{"an event tells what a lost host held", lostHost},
}

func killerPoison(e *env) {
	e.sendSession(workQueue, "k", "KILL")
	e.sendSession(workQueue, "k", "OK")
	e.equal("starts", crashes(e, workQueue, "KILL"), 5)
	e.equal("status", e.queue(workQueue).Status, broker.QueueOff)
	e.equal("events", len(e.events(workQueue, "queue_disabled")), 1)
}

// crashes crashes hosts on the first message of queue until it is no longer delivered, and returns how many crashed.
func crashes(e *env, queue, id string) int {
	e.t.Helper()
	for n := range 20 {
		r, err := e.h.Broker.OpenReader(e.ctx, queue, model.ReaderOptions{Slots: 1, Limit: 1000})
		if errors.Is(err, broker.ErrQueueDisabled) {
			return n
		}
		if err != nil {
			e.t.Fatalf("open reader: %v", err)
		}
		w := &worker{e: e, r: r, top: 1, slots: make([][]*model.Unit, 1)}
		if us := w.receive().Units; len(us) != 1 || name(us[0].Messages[0]) != id {
			w.close()
			return n
		}
		e.expire()
	}
	e.t.Fatalf("%s kills hosts for ever", id)
	return 0
}

func killerDeadLetter(e *env) {
	e.sendSession(plainQueue, "k", "KILL")
	e.sendSession(plainQueue, "k", "OK")
	e.equal("starts", crashes(e, plainQueue, "KILL"), 10)
	d := e.dead(plainQueue)
	e.equal("dead letters", len(d), 1)
	e.equal("reason", []any{d[0].Dead.Reason, d[0].DeliveryCount}, "[MaxDeliveryCountExceeded 10]")
	e.equal("host crash told", contains(d[0].Dead.LastError, model.ReasonHostCrash), true)
	e.equal("the rest", e.drainAll(plainQueue), "[OK]")
}

func lateClose(e *env) {
	e.send(workQueue, "m")
	w := e.open(workQueue, 1)
	w.one("m")
	e.h.Advance(model.DefaultLease + time.Second)
	_ = w.r.Close(e.ctx) // an expired lease is lost even before it is reaped, so this changes nothing
	e.keep()
	e.equal("the lost lease was counted", e.stored(workQueue, "m").PoisonCount, 1)
}

func deathsCounted(e *env) {
	e.send(workQueue, "m")
	for death := 1; death <= 5; death++ {
		w := e.open(workQueue, 1)
		u := w.one("m") // announced, so it counts as started; then the host is killed
		e.equal("count at hand-out", u.Messages[0].PoisonCount, death-1)
		rep := e.expire()
		e.equal("deaths reported", len(rep.DeadReaders), 1)
		e.equal("stored count", e.stored(workQueue, "m").PoisonCount, death)
		e.equal("status after a death", e.queue(workQueue).Status == broker.QueueOff, death == 5)
	}
	e.equal("events", len(e.events(workQueue, "queue_disabled")), 1)
	_, err := e.h.Broker.OpenReader(e.ctx, workQueue, model.ReaderOptions{Slots: 1, Limit: 1})
	e.wantErr("open a reader on a queue that is off", err, broker.ErrQueueDisabled)
}

func uncertainDeaths(e *env) {
	e.send(workQueue, "m0", "m1")
	w := e.open(workQueue, 1)
	units := w.window(0, 2)
	e.equal("window", names(units), "[m0 m1]")
	rep := e.expire()
	e.equal("deaths reported", len(rep.DeadReaders), 2)
	for _, id := range []string{"m0", "m1"} {
		m := e.stored(workQueue, id)
		e.equal("counts of "+id, []int{m.PoisonCount, m.DeliveryCount, m.Uncertain}, "[0 0 1]")
	}
	e.wantErr("renew by the woken reader", w.r.Renew(e.ctx), broker.ErrLockLost)
	_, err := w.turn(model.TurnRequest{Settle: []model.Settlement{commit(units[0])}})
	e.wantErr("commit by the woken reader", err, broker.ErrLockLost)

	w = e.open(workQueue, 1)
	e.equal("an uncertain unit runs alone", len(w.window(0, 2)), 1)
	if more := w.window(0, 1); len(more) != 0 {
		e.t.Fatalf("%v was put behind an uncertain unit", names(more))
	}
	e.expire()
	counts := []int{}
	for _, id := range []string{"m0", "m1"} {
		counts = append(counts, e.stored(workQueue, id).PoisonCount)
	}
	e.equal("an uncertain death becomes certain with the next one", counts, "[2 0]")
}

func readerNames(e *env) {
	seen := map[string]bool{}
	e.send(workQueue, "m")
	e.open(workQueue, 1).one("m") // this reader is never used again, like that of a killed host
	var alive *worker
	for i := range 20 {
		b := e.h.Broker
		if i%2 == 1 {
			b = e.h.Peer
		}
		w := e.openAt(b, workQueue, 1)
		if seen[w.r.Name()] {
			e.t.Fatalf("the name %q was given twice", w.r.Name())
		}
		seen[w.r.Name()] = true
		alive = w
	}
	e.h.Advance(model.DefaultLease * 6 / 10)
	alive.none()
	e.h.Advance(model.DefaultLease * 6 / 10)
	e.keep()
	alive.one("m")
}

func expiredCommit(e *env) {
	e.send(workQueue, "m")
	w := e.open(workQueue, 1)
	u := w.one("m")
	e.h.Advance(model.DefaultLease + time.Second) // an expired lease is lost even before it is reaped
	_, err := w.turn(model.TurnRequest{Settle: []model.Settlement{
		commit(u, model.Effect{Kind: model.EffectSendTo, Queue: sinkQueue, Message: message("out")}),
	}})
	e.wantErr("late commit", err, broker.ErrLockLost)
	e.keep()
	v := e.open(workQueue, 1)
	e.equal("the lost lease was counted", v.one("m").Messages[0].PoisonCount, 1)
	e.equal("copies", len(e.snapshot(sinkQueue).Messages), 0)
}

func severalDie(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.MaxDelivery = 1 })
	e.sendSession(plainQueue, "a", "m0", "m1", "m2")
	w := e.open(plainQueue, 1)
	w.top = 2
	w.one("m0", "m1")
	rep := e.expire()
	e.equal("deaths", []any{len(rep.DeadReaders), rep.DeadReaders[0].Consequence}, []any{2, model.RolledBack})
	w = e.open(plainQueue, 1)
	w.top = 3
	u := w.one("m0")
	e.equal("count", u.Messages[0].DeliveryCount, 1)
	e.expire() // m0 was alone in its unit this time, so the delivery limit applies
	e.equal("dead letters", []any{len(e.dead(plainQueue)), string(e.dead(plainQueue)[0].Body)}, []any{1, "m0"})
	w = e.open(plainQueue, 1)
	w.top = 3
	w.commit(w.one("m1"))
	w.commit(w.one("m2"))
	e.audit()
}

func severalUncertain(e *env) {
	for _, session := range []string{"a", "b"} {
		e.sendSession(workQueue, session, session+"0", session+"1")
	}
	w := e.open(workQueue, 1)
	w.top = 2
	e.equal("window", names(w.window(0, 2)), "[a0+a1 b0+b1]")
	e.expire()
	w = e.open(workQueue, 2)
	w.top = 2
	rep := w.receive()
	e.equal("one by one", names(rep.Units), "[a0 b0]")
	for _, u := range rep.Units {
		e.equal("counts", []int{u.Messages[0].DeliveryCount, u.Messages[0].PoisonCount}, "[0 0]")
		w.commit(u)
	}
	e.equal("the rest", names(w.receive().Units), "[a1 b1]")
}

func lostHost(e *env) {
	for i := range 12 {
		e.send(plainQueue, fmt.Sprint(i))
	}
	w := e.open(plainQueue, 12)
	_, err := w.turn(model.TurnRequest{Free: []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}, Empty: 12, Top: 1})
	if err != nil {
		e.t.Fatal(err)
	}
	e.expire()
	ev := e.events(plainQueue, "host_lost")
	e.equal("events", len(ev), 1)
	e.equal("what it held", []any{ev[0].Fields["messages"], ev[0].Fields["sequence_numbers"], ev[0].Fields["host"] != nil}, "[12 [1 2 3 4 5 6 7 8 9 10] true]")
}
