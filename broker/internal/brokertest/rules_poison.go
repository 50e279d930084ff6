package brokertest

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// poisonRules are about poison messages (PM), and queues that are off.
var poisonRules = []test{
	{"a poison message that stays turns the queue OFF again, until its conversation is ended", oneBadMessage},
	{"two units at the limit turn the queue OFF once (PM-2)", twoAtTheLimit},
	{"a queue that is off hands nothing over (Q-4)", noHandOverWhileOff},
	{"every way to fail counts 1 (PM-3)", everyFailure},
	{"a commit starts the count of rollbacks from 0 (PM-4)", func(e *env) {
		e.sendSession(workQueue, "a", "m", "n")
		w := e.open(workQueue, 1)
		for _, id := range []string{"m", "n"} {
			for range 4 {
				w.fail(w.one(id))
			}
			w.commit(w.one(id))
		}
		e.equal("status", e.queue(workQueue).Status, broker.QueueActive)
	}},
	{"five rollbacks turn the queue OFF, with one event (PM-2)", fiveTimes},
	{"without poison handling the queue stays on (PM-6)", func(e *env) {
		e.alter(workQueue, func(q *broker.QueueSettings) { q.Poison.On, q.MaxDelivery = false, 100 })
		e.send(workQueue, "m")
		w := e.open(workQueue, 1)
		for range 20 {
			w.fail(w.one("m"))
		}
		e.equal("status", e.queue(workQueue).Status, broker.QueueActive)
		e.equal("events", len(e.events(workQueue, "queue_disabled")), 0)
	}},
	{"empty receives count nothing (PM-3)", func(e *env) {
		w := e.open(workQueue, 1)
		for range 50 {
			w.none()
		}
		e.equal("status", e.queue(workQueue).Status, broker.QueueActive)
		e.equal("records", e.snapshot(workQueue).Attempts, 0)
	}},
	{"sends to and from a queue that is off (Q-4)", sendsWhileOff},
	{"turning ON starts the count from 0, and arrivals keep their order (PM-4)", onAgain},
	{"other queues go on (PM-2)", func(e *env) {
		poison(e, "m")
		e.send(plainQueue, "p")
		e.equal("other queue", e.drainAll(plainQueue), "[p]")
		e.equal("its status", e.queue(plainQueue).Status, broker.QueueActive)
	}},
	{"peeking counts nothing (PM-3)", func(e *env) {
		e.send(workQueue, "m")
		for range 10 {
			e.equal("peeked", e.peek(workQueue), "[m]")
		}
		e.equal("count", e.open(workQueue, 1).one("m").Messages[0].PoisonCount, 0)
	}},
	{"a handler on trial turns no queue OFF and makes no dead letter (PM-7)", onTrial},
	{"a commit on trial that is refused carries its messages to no limit (PM-7)", refusedOnTrial},
	{"a lock token settles a workflow's step as a reader does (PM-7)", stepByToken},
	{"rollbacks of each message or of the whole queue (PM-5)", poisonScope},
	{"a timer can be poison (SM-9)", func(e *env) {
		e.dialog.timerScene()
		e.advance(2 * time.Second)
		w := e.open(workQueue, 1)
		for range 4 {
			w.fail(w.one("Timer"))
		}
		w.want(model.QueueTurned, failure(w.one("Timer")))
	}},
	{"at both limits at once a message becomes a dead letter and the queue stays on", tie},
	{"one bad message in a unit of ten turns the queue OFF (PM-2)", oneBadOfTenOff},
	{"a rollback of a unit of several does not turn the queue OFF (PM-2)", severalAtPoisonOne},
	{"a rollback of a unit of several is no fifth one where the whole queue is counted (PM-5)", severalInQueueScope},
	{"a message of a dialog that kills five hosts turns the queue OFF (PM-3)", func(e *env) {
		e.dialog.say(e.dialog.begin(), "KILL", "behind")
		e.equal("starts", crashes(e, workQueue, "KILL"), 5)
		e.equal("status", e.queue(workQueue).Status, broker.QueueOff)
		e.equal("events", len(e.events(workQueue, "queue_disabled")), 1)
		e.equal("still there, in order", e.peek(workQueue), "[KILL behind]")
	}},
}

func oneBadMessage(e *env) {
	e.alter(workQueue, func(q *broker.QueueSettings) { q.MaxDelivery = 100 }) // so that the default limit of 10 deliveries cannot dead-letter it first
	c1, c2 := e.dialog.begin(), e.dialog.begin()
	e.dialog.say(c1, "bad", "c1b")
	calls, lastGood := 0, ""
	play := func() {
		for {
			r, err := e.h.Broker.OpenReader(e.ctx, workQueue, model.ReaderOptions{Slots: 1, Limit: 1000})
			if errors.Is(err, broker.ErrQueueDisabled) {
				return
			}
			w := &worker{e: e, r: r, top: 1, slots: make([][]*model.Unit, 1)}
			us := w.settleTake().Units
			if len(us) == 0 {
				w.close()
				return
			}
			if name(us[0].Messages[0]) == "bad" {
				calls++
				w.settle(failure(us[0]))
			} else {
				lastGood = name(us[0].Messages[0])
				w.commit(us[0])
			}
			w.close()
		}
	}
	play()
	e.dialog.say(c2, "good") // the queue is OFF, so this waits in the sender's transmission queue
	e.equal("calls", calls, 5)
	e.equal("events", len(e.events(workQueue, "queue_disabled")), 1)
	e.status(workQueue, broker.QueueActive)
	play()
	e.equal("calls after ON without cleaning", calls, 10)
	e.equal("events", len(e.events(workQueue, "queue_disabled")), 2)
	e.dialog.end(e.dialog.target("bad"), 127)
	e.status(workQueue, broker.QueueActive)
	e.transmitAll(homeQueue)
	play()
	e.equal("good", lastGood, "good")
	e.equal("calls after END", calls, 10)
	e.equal("far side", e.drainAll(homeQueue), "[Error]")
}

func twoAtTheLimit(e *env) {
	e.send(workQueue, "m0", "m1")
	w := e.open(workQueue, 2)
	for range 4 {
		for _, u := range w.receive().Units {
			w.fail(u)
		}
	}
	units := w.receive().Units
	rep, err := w.turn(model.TurnRequest{Settle: []model.Settlement{failure(units[0]), failure(units[1])}})
	if err != nil {
		e.t.Fatal(err)
	}
	e.equal("consequences", []model.Consequence{rep.Results[0].Consequence, rep.Results[1].Consequence},
		[]model.Consequence{model.QueueTurned, model.RolledBack})
	e.equal("events", len(e.events(workQueue, "queue_disabled")), 1)
}

func noHandOverWhileOff(e *env) {
	e.sendSession(workQueue, "a", "m0", "m1")
	w := e.open(workQueue, 1)
	u := w.one("m0")
	e.status(workQueue, broker.QueueOff)
	rep := w.settleTake(commit(u)) // u was delivered before the queue went OFF, so it may commit
	e.equal("consequence", rep.Results[0].Consequence, model.Committed)
	e.equal("handed out while off", names(rep.Units), "[]")
	e.equal("told", rep.Off, true)
	e.equal("lock", e.snapshot(workQueue).Locks["s:a"].Holder, "")
	e.status(workQueue, broker.QueueActive)
	w.one("m1")
}

func everyFailure(e *env) {
	e.alter(workQueue, func(q *broker.QueueSettings) { q.Poison.On, q.MaxDelivery = false, 100 })
	e.send(workQueue, "m")
	w := e.open(workQueue, 1)
	reasons := []string{
		model.ReasonHandlerError, model.ReasonTrap, model.ReasonStackOverflow, model.ReasonDeadlineExceeded, model.ReasonFuelExhausted,
		model.ReasonMemoryLimit, model.ReasonOutputLimit, model.ReasonEffectLimit, model.ReasonHostCallLimit, model.ReasonCapabilityDenied,
	}
	for i, reason := range reasons {
		u := w.one("m")
		m := u.Messages[0]
		e.equal("counts before "+reason, []int{m.DeliveryCount, m.PoisonCount}, []int{i, i})
		st := failure(u)
		st.FailReason, st.FailText = reason, "so it was"
		w.want(model.RolledBack, st)
		rows, err := e.h.Broker.Peek(e.ctx, workQueue, 0, 1)
		if err != nil || len(rows) != 1 {
			e.t.Fatalf("peek: %v, %v", rows, err)
		}
		e.equal("last error", rows[0].LastError, reason+": so it was")
	}
	n := len(reasons)
	w.one("m") // and the host dies
	e.advance(model.DefaultLease + time.Second)
	m := e.open(workQueue, 1).one("m").Messages[0]
	e.equal("counts after a host's death", []int{m.DeliveryCount, m.PoisonCount}, []int{n + 1, n + 1})
}

func fiveTimes(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m0", "m1")
	w := e.open(workQueue, 2)
	for range 4 {
		w.fail(w.one("m0"))
	}
	rep := w.settleTake(failure(w.one("m0")))
	e.equal("consequence", rep.Results[0].Consequence, model.QueueTurned)
	e.equal("a sixth delivery", len(rep.Units), 0)
	e.equal("events", len(e.events(workQueue, "queue_disabled")), 1)
	e.equal("still first", e.peek(workQueue), "[m0 m1]")
}

func sendsWhileOff(e *env) {
	e.dialog.say(e.dialog.begin(), "q")
	h := e.dialog.target("q")
	e.equal("received", e.drainAll(workQueue), "[q]")
	poison(e, "m")
	_, err := e.h.Broker.Receive(e.ctx, workQueue, model.ReceiveOptions{Max: 1, Top: 1})
	e.wantErr("receive", err, broker.ErrQueueDisabled)
	_, err = e.h.Broker.Send(e.ctx, workQueue, message("external"))
	e.wantErr("external send", err, broker.ErrQueueDisabled)
	c := e.dialog.begin()
	e.dialog.say(c, "waits")
	e.equal("in transmission at the sender", e.queue(homeQueue).Counts.Transmission, 1)
	e.equal("why", len(e.queue(homeQueue).Transmit), 1)
	e.dialog.say(h, "from a queue that is off")
	e.equal("home", e.drainAll(homeQueue), "[from a queue that is off]")
	e.alter(workQueue, func(q *broker.QueueSettings) { q.Retention = true })
	_, err = e.h.Broker.SendOn(e.ctx, h, message("with retention"))
	e.wantErr("send from a queue that is off and retains", err, broker.ErrSendRetention)
}

// poison turns workQueue OFF with a message of its own session.
func poison(e *env, id string) {
	e.t.Helper()
	e.sendSession(workQueue, id, id)
	w := e.open(workQueue, 1)
	for range 4 {
		w.fail(w.one(id))
	}
	w.want(model.QueueTurned, failure(w.one(id)))
	w.close()
}

func onAgain(e *env) {
	poison(e, "m")
	c := e.dialog.begin()
	e.dialog.say(c, numbered("p", 3)...)
	e.status(workQueue, broker.QueueActive)
	w := e.open(workQueue, 1)
	for i := range 4 {
		u := w.one("m")
		e.equal("count from 0", u.Messages[0].PoisonCount, i)
		w.fail(u)
	}
	e.equal("status", e.queue(workQueue).Status, broker.QueueActive)
	w.commit(w.one("m"))
	e.transmitAll(homeQueue)
	e.equal("in order", w.drain(), "[p0 p1 p2]")
}

func poisonScope(e *env) {
	five := func() {
		e.send(workQueue, numbered("m", 5)...)
		w := e.open(workQueue, 5)
		for _, u := range w.receive().Units {
			w.settle(failure(u))
		}
		w.close()
	}
	five()
	e.equal("message scope", e.queue(workQueue).Status, broker.QueueActive)
	e.drainAll(workQueue)
	e.alter(workQueue, func(q *broker.QueueSettings) { q.Poison.Scope = "queue" })
	five()
	e.equal("queue scope", e.queue(workQueue).Status, broker.QueueOff)
	e.equal("events", len(e.events(workQueue, "queue_disabled")), 1)
}

func tie(e *env) {
	e.alter(workQueue, func(q *broker.QueueSettings) { q.MaxDelivery = 5 })
	e.send(workQueue, "m")
	w := e.open(workQueue, 1)
	for range 4 {
		w.fail(w.one("m"))
	}
	w.want(model.DeadLettered, failure(w.one("m")))
	e.equal("status", e.queue(workQueue).Status, broker.QueueActive)
	e.equal("dead letters", len(e.dead(workQueue)), 1)
}

func oneBadOfTenOff(e *env) {
	good := tenOfOneSession(e, workQueue)
	committed, deliveries := handleTen(e, workQueue)
	e.equal("committed before it", committed, good[:4])
	e.equal("deliveries of BAD", deliveries["BAD"], 5)
	off := e.events(workQueue, "queue_disabled")
	e.equal("who turned it off", []any{len(off), off[0].Fields["sequence_number"]}, []any{1, "5"})
	e.status(workQueue, broker.QueueActive)
	more, again := handleTen(e, workQueue)
	e.equal("until the tenth delivery of BAD", []any{more, again["BAD"], len(e.dead(workQueue))}, []any{good[4:], 5, 1})
	for _, id := range good {
		e.equal("deliveries of "+id, deliveries[id]+again[id], 2)
	}
	e.audit()
}

// tenOfOneSession sends ok1 … ok4 BAD ok6 … ok10 in one session and returns the good ones.
func tenOfOneSession(e *env, queue string) (good []string) {
	e.t.Helper()
	var ids []string
	for i := 1; i <= 10; i++ {
		id := fmt.Sprint("ok", i)
		if i == 5 {
			id = "BAD"
		} else {
			good = append(good, id)
		}
		ids = append(ids, id)
	}
	e.sendSession(queue, "a", ids...)
	return good
}

// handleTen lets a handler that fails because of BAD work on queue until nothing comes, and returns what committed, in order, and
// how often each message was delivered.
func handleTen(e *env, queue string) (committed []string, deliveries map[string]int) {
	e.t.Helper()
	deliveries = map[string]int{}
	w := e.open(queue, 2)
	w.top = 10
	for range 1000 {
		rep := w.settleTake()
		if len(rep.Units) == 0 {
			w.close()
			return committed, deliveries
		}
		for _, u := range rep.Units {
			ids := unitNames(u)
			for _, id := range ids {
				deliveries[id]++
			}
			if slices.Contains(ids, "BAD") {
				w.settle(failure(u))
				continue
			}
			w.commit(u)
			committed = append(committed, ids...)
		}
		e.snapshot(queue)
	}
	e.t.Fatalf("the queue never gets empty")
	return nil, nil
}

func severalAtPoisonOne(e *env) {
	e.alter(workQueue, func(q *broker.QueueSettings) { q.Poison.Rollbacks = 1 })
	e.sendSession(workQueue, "a", "m0", "m1")
	w := e.open(workQueue, 1)
	w.top = 2
	w.fail(w.one("m0", "m1"))
	e.equal("status after a unit of two", e.queue(workQueue).Status, broker.QueueActive)
	e.equal("rollbacks", []int{e.stored(workQueue, "m0").PoisonCount, e.stored(workQueue, "m1").PoisonCount}, "[1 1]")
	w.commit(w.one("m0"))
	w.want(model.QueueTurned, failure(w.one("m1")))
	e.equal("events", len(e.events(workQueue, "queue_disabled")), 1)
}

func severalInQueueScope(e *env) {
	e.alter(workQueue, func(q *broker.QueueSettings) { q.Poison.Scope, q.Poison.Rollbacks = "queue", 2 })
	for _, session := range []string{"a", "b", "c"} {
		e.sendSession(workQueue, session, session+"0", session+"1")
	}
	w := e.open(workQueue, 3)
	w.top = 2
	for _, u := range w.receive().Units {
		w.fail(u)
	}
	e.equal("status after three units of two", e.queue(workQueue).Status, broker.QueueActive)
	w.want(model.QueueTurned, failure(w.receive().Units[0]))
}
