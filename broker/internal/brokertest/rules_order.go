package brokertest

import (
	"time"

	"parley/internal/model"
)

// orderRules are about the order inside a conversation and a unit (G2, SM-5, SM-7).
var orderRules = []test{
	{"a timer comes first at a handover too (SM-5)", timerAtHandOver},
	{"an Error comes first at a handover too (SM-5)", errorAtHandOver},
	{"timers of many conversations each come first in their own (SM-5)", manyTimers},
	{"one dialog comes in order (G2)", func(e *env) {
		e.dialog.say(e.dialog.begin(), numbered("m", 10)...)
		e.equal("order", e.drainAll(workQueue), numbered("m", 10))
	}},
	{"one dialog comes in order with four readers (G2)", fourReaders},
	{"a timer comes first, then an Error, then the rest (SM-5)", timerErrorRest},
	{"EndDialog keeps its place (SM-7)", endKeepsPlace},
	{"a timer overtakes its own conversation only (SM-5)", timerOvertakesOwn},
	{"conversations of a group are not mixed (RC-3)", notMixed},
	{"a timer overtakes no other conversation of its group (SM-5)", func(e *env) {
		_, b := e.dialog.sharedGroup()
		w := e.open(homeQueue, 1)
		w.fileAll()
		e.dialog.timer(b, time.Second)
		e.advance(time.Second)
		e.equal("order", w.drain(), "[a0 Timer b0 a1 b1]")
	}},
}

func timerAtHandOver(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m0")
	w := e.open(workQueue, 1)
	u := w.one("m0")
	w.commit(u, arm(u.Messages[0].Conversation, time.Second))
	e.dialog.say(c, "m1", "m2")
	u = w.one("m1")
	e.advance(1001 * time.Millisecond)
	rep := w.settleTake(commit(u))
	e.equal("handed over", names(rep.Units), "[Timer]")
	rep = w.settleTake(commit(rep.Units[0]))
	e.equal("handed over", names(rep.Units), "[m2]")
}

func errorAtHandOver(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m0", "m1")
	w := e.open(workQueue, 1)
	u := w.one("m0")
	e.dialog.end(c, 12)
	rep := w.settleTake(commit(u))
	e.equal("handed over", names(rep.Units), "[Error]")
	w.commit(rep.Units[0])
	e.equal("the rest", w.drain(), "[m1]")
}

func manyTimers(e *env) {
	const n = 6
	e.send(workQueue, "p")
	w := e.open(workQueue, 1)
	p := w.one("p")
	var arms []model.Effect
	for _, id := range numbered("m", n) {
		e.dialog.say(e.dialog.begin(), id)
		arms = append(arms, arm(e.dialog.target(id), time.Second))
	}
	w.commit(p, arms...)
	e.advance(1500 * time.Millisecond)
	first := map[string]string{}
	for range 2 * n {
		u := w.receive().Units[0]
		if m := u.Messages[0]; first[m.Conversation] == "" {
			first[m.Conversation] = name(m)
		}
		w.commit(u)
	}
	e.equal("conversations", len(first), n)
	for c, got := range first {
		e.equal("first of "+c, got, "Timer")
	}
}

func fourReaders(e *env) {
	e.dialog.say(e.dialog.begin(), numbered("m", 10)...)
	var got []string
	workInTurns(e, workQueue, 4, func(w *worker, u *model.Unit, _ int) {
		w.commit(u)
		got = append(got, unitNames(u)...)
	})
	e.equal("order", got, numbered("m", 10))
}

func timerErrorRest(e *env) {
	c, _ := e.dialog.timerScene()
	e.dialog.say(c, "m0", "m1")
	e.dialog.end(c, 12)
	e.advance(2 * time.Second)
	e.equal("order", e.drainAll(workQueue), "[Timer Error m0 m1]")
}

func endKeepsPlace(e *env) {
	c, _ := e.dialog.timerScene()
	e.dialog.say(c, "m0")
	e.dialog.end(c, 0)
	e.advance(2 * time.Second)
	e.equal("order", e.drainAll(workQueue), "[Timer m0 EndDialog]")
}

func timerOvertakesOwn(e *env) {
	e.dialog.timerScene()
	e.dialog.say(e.dialog.begin(), "b0")
	w := e.open(workQueue, 1)
	w.want(model.Released, release(w.one("b0"))) // so that a reader has seen b0; a timer counts as seen on arrival
	e.advance(2 * time.Second)
	e.equal("order of conversations", w.drain(), "[b0 Timer]")
}

func notMixed(e *env) {
	e.dialog.sharedGroup()
	w := e.open(homeQueue, 1)
	w.fileAll()
	w.top = 100
	w.one("a0", "a1", "b0", "b1")
}
