package brokertest

import (
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// singleDeadLetterRules are about single messages that a unit dead-letters while it commits (ST-4, DC-1).
var singleDeadLetterRules = []test{
	{"single messages of a unit are dead-lettered (ST-4)", someOfSeveral},
	{"all messages of a unit are dead-lettered, and what it sends is sent (ST-4)", allOfSeveral},
	{"a plain message is dead-lettered, and what its unit sends is sent (ST-4)", onePlain},
	{"the last reason for a dead letter counts (ST-4)", lastReason},
	{"a dead letter ends its conversation after what its unit sends", endAfterSingles},
	{"a refused unit dead-letters nothing (ST-4)", refusedSingles},
	{"messages of the system are dead-lettered (ST-4)", systemSingles},
	{"a commit whose reply is lost dead-letters once (ST-4)", lostSingles}, // also DL-7: a message is never both queued and dead, nor neither
	{"a dead letter is not dead-lettered again (DL-2)", tokenSingles},
}

func someOfSeveral(e *env) {
	e.sendSession(plainQueue, "a", numbered("m", 6)...)
	w := e.open(plainQueue, 1)
	w.top = 5
	u := w.one(numbered("m", 5)...)
	w.fail(u)
	for i := range 4 { // each has failed once now
		w.want(model.Released, release(w.one("m0")))
		if i == 0 {
			e.equal("records", e.snapshot(plainQueue).Attempts, 5)
		}
	}
	w.commit(w.one("m0"), bury(0, "First"))
	for range 4 {
		w.commit(w.receive().Units[0])
	}
	e.sendSession(plainQueue, "a", numbered("n", 4)...)
	w.commit(w.one("m5", "n0", "n1", "n2", "n3"), sendOut("out"), bury(1, "Second"), bury(3, "Third"))
	e.equal("dead", reasons(e, plainQueue), "[m0 First n0 Second n2 Third]")
	m := e.dead(plainQueue)[0]
	e.equal("the first", []any{m.DeliveryCount, m.Dead.Description, m.Dead.LastError, m.SessionID, m.SequenceNumber},
		[]any{1, "because of First", "HandlerError: it broke", "a", 1})
	e.equal("sent", e.drainAll(sinkQueue), "[out]")
	e.equal("left", []any{w.drain(), e.snapshot(plainQueue).Attempts}, []any{[]string{}, 0})
	e.audit()
}

// reasons is the dead letters of queue with their reasons.
func reasons(e *env, queue string) []string {
	e.t.Helper()
	var all []string
	for _, m := range e.dead(queue) {
		all = append(all, name(m)+" "+m.Dead.Reason)
	}
	return all
}

func allOfSeveral(e *env) {
	e.sendSession(workQueue, "a", "m0", "m1", "m2")
	w := e.open(workQueue, 1)
	w.top = 2
	rep := w.settleTake(commit(w.one("m0", "m1"), bury(1, "B"), bury(0, "A"), sendOut("out")))
	e.equal("consequence", rep.Results[0].Consequence, model.Committed)
	e.equal("handed over", names(rep.Units), "[m2]")
	e.equal("dead", reasons(e, workQueue), "[m0 A m1 B]")
	e.equal("sent", e.drainAll(sinkQueue), "[out]")
	e.audit()
}

func onePlain(e *env) {
	e.send(plainQueue, "p0", "p1", "p2")
	w := e.open(plainQueue, 3)
	units := w.receive().Units
	rep := w.settleTake(commit(units[0]), commit(units[1], sendOut("out"), bury(0, "Bad")), commit(units[2]))
	for _, r := range rep.Results {
		e.equal("consequence", r.Consequence, model.Committed)
	}
	e.equal("dead", reasons(e, plainQueue), "[p1 Bad]")
	e.equal("sent", e.drainAll(sinkQueue), "[out]")
	e.equal("counts", e.queue(plainQueue).Counts.Total, 1)
	e.audit()
}

func lastReason(e *env) {
	e.send(plainQueue, "p")
	w := e.open(plainQueue, 1)
	w.commit(w.one("p"), bury(0, "First"), sendOut("out"), bury(0, "Last"))
	e.equal("dead", reasons(e, plainQueue), "[p Last]")
	e.audit()
}

func refusedSingles(e *env) {
	e.sendSession(workQueue, "a", "m0", "m1")
	w := e.open(workQueue, 1)
	w.top = 2
	u := w.one("m0", "m1")
	r := w.settle(commit(u, bury(0, "Bad"), model.Effect{Kind: model.EffectCancelTimer, Conversation: "00000002-0000-8000-8000-00000000beef"}))
	e.equal("consequence", r.Consequence, model.Refused)
	e.equal("dead", reasons(e, workQueue), "[]")
	e.equal("back in order", w.drain(), "[m0 m1]")
	e.wantErr("a message that is not there", e.h.Broker.CheckEffect(e.ctx, u, &model.Effect{Kind: model.EffectDeadLetter, Index: 2}), broker.ErrUnknownMessage)
	e.wantErr("one below the first", e.h.Broker.CheckEffect(e.ctx, u, &model.Effect{Kind: model.EffectDeadLetter, Index: -1}), broker.ErrUnknownMessage)
	e.audit()
}

// systemSingles dead-letters a timer, and the EndDialog, of a unit; the waiting messages stay counted right.
func systemSingles(e *env) {
	h := e.dialog.begunTarget("m0", "m1")
	e.dialog.timer(h, time.Second)
	e.advance(time.Second)
	w := e.open(workQueue, 1)
	w.top = 2
	w.commit(w.one("Timer", "m0"), bury(0, "NoTimer"))
	e.equal("waiting", e.dialog.endpoint(h).Waiting, 1)
	e.dialog.end(e.dialog.endpoint(h).FarHandle, 0)
	w.commit(w.one("m1", "EndDialog"), bury(1, "NoEnd"))
	e.equal("dead", reasons(e, workQueue), "[Timer NoTimer EndDialog NoEnd]")
	e.equal("waiting", e.dialog.endpoint(h).Waiting, 0)
	e.audit()
}

func lostSingles(e *env) {
	for lost := 1; lost <= 3; lost++ {
		e.sendSession(workQueue, "a", "m0", "m1")
		w := e.open(workQueue, 1)
		w.top = 2
		u := w.one("m0", "m1")
		e.h.LoseReply(0, lost)
		w.commit(u, bury(0, "Bad"), sendOut("out"))
		e.equal("dead", len(e.dead(workQueue)), lost)
		e.equal("sent", len(e.snapshot(sinkQueue).Messages), lost)
		e.equal("left", e.queue(workQueue).Counts.Locked+e.queue(workQueue).Counts.Ready, 0)
		w.close()
	}
	e.audit()
}

// tokenSingles: a dead letter cannot be dead-lettered again, as a whole or singly.
func tokenSingles(e *env) {
	e.sendSession(workQueue, "a", "m0")
	w := e.open(workQueue, 1)
	w.commit(w.one("m0"), bury(0, "Bad"))
	dead := broker.FormatDeadLetterPath(workQueue)
	got, err := e.h.Broker.Receive(e.ctx, dead, model.ReceiveOptions{Max: 1, Top: 1})
	if err != nil || len(got) != 1 {
		e.t.Fatalf("receive the dead letter: %d units, %v", len(got), err)
	}
	_, err = e.h.Broker.Settle(e.ctx, dead, got[0].Token, commit(nil, bury(0, "Again")))
	e.wantErr("dead-letter a dead letter", err, broker.ErrDeadLetterAgain)
	if _, err = e.h.Broker.Settle(e.ctx, dead, got[0].Token, commit(nil)); err != nil {
		e.t.Fatal(err)
	}
	e.audit()
}

func endAfterSingles(e *env) {
	e.alter(workQueue, func(q *broker.QueueSettings) { q.OnDeadLetter = "end" })
	h := e.dialog.begunTarget("m0", "m1", "m2")
	w := e.open(workQueue, 1)
	w.top = 2
	w.commit(w.one("m0", "m1"), bury(0, "Bad"), bury(1, "Worse"), model.Effect{Kind: model.EffectSend, Conversation: h, Message: message("reply")})
	e.equal("ended here", w.drain(), "[]")
	e.equal("dead", reasons(e, workQueue), "[m0 Bad m1 Worse]")
	far := e.drainAll(homeQueue)
	slices.Sort(far) // an Error may overtake the reply
	e.equal("at the far side", far, "[Error reply]")
	e.audit()
}
