package brokertest

import (
	"fmt"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// priorityRules are about priorities (PR).
var priorityRules = []test{
	{"what is left of an ended conversation raises its group no more (RC-2)", endedLiftsNobody},
	{"all eight levels of a match (PR-3)", eightLevels},
	{"a new rule does not touch dialogs that live (PR-2)", func(e *env) {
		e.priority.set(broker.PriorityRule{Local: workSvc, Level: 3})
		c := e.dialog.begin()
		e.dialog.say(c, "m0")
		h := e.dialog.target("m0")
		e.priority.set(broker.PriorityRule{Local: workSvc, Level: 9})
		d := e.dialog.begin()
		e.dialog.say(d, "n0")
		e.dialog.say(c, "m1")
		e.equal("levels", []int{e.dialog.endpoint(h).Priority, e.dialog.endpoint(e.dialog.target("n0")).Priority}, "[3 9]")
		e.equal("order", e.drainAll(workQueue), "[n0 m0 m1]")
	}},
	{"a group counts as its best waiting conversation (RC-2)", bestWaiting},
	{"a level out of range is refused (PR-1)", func(e *env) {
		for _, level := range []int{0, 11, -1} {
			_, err := e.h.Broker.Apply(e.ctx, broker.Definitions{Priorities: []broker.PriorityRule{{Name: "bad", Level: level}}}, false)
			e.wantErr("level", err, broker.ErrInvalid)
		}
	}},
	{"the two sides are rated by themselves (PR-2)", func(e *env) {
		e.priority.set(broker.PriorityRule{Local: workSvc, Level: 2}, broker.PriorityRule{Local: homeSvc, Level: 8})
		c := e.dialog.begin()
		e.dialog.say(c, "m")
		e.equal("levels", []int{e.dialog.endpoint(c).Priority, e.dialog.endpoint(e.dialog.target("m")).Priority}, "[8 2]")
	}},
	{"new messages join their conversation in a unit (PR-5)", func(e *env) {
		e.priority.set(broker.PriorityRule{Local: homeSvc, Level: 9})
		e.dialog.sharedGroup()
		w := e.open(homeQueue, 1)
		w.fileAll()
		e.dialog.say(e.dialog.target("q0"), "a2")
		v := e.open(homeQueue, 2)
		v.top = 8
		v.one("a0", "a1", "a2", "b0", "b1")
	}},
	{"the order inside a conversation stays (PR-5)", func(e *env) {
		e.priority.set(broker.PriorityRule{Local: workSvc, Level: 9})
		c := e.dialog.begin()
		e.dialog.say(c, numbered("m", 4)...)
		e.send(workQueue, "p")
		e.equal("order", e.drainAll(workQueue), "[m0 m1 m2 m3 p]")
	}},
	{"the best comes first wherever it waits (RC-2)", bestWherever},
	{"TOP cuts after the order (RC-3)", topCutsAfterOrder},
	{"ageing lets low priorities in (RC-10)", ageing},
}

// endedLiftsNobody ends a group's highest-priority conversation while it has waiting messages. In one run that is the conversation which
// the group is named after, and in the other one that joined the group later.
func endedLiftsNobody(e *env) {
	for _, order := range [][]int{{0, 1}, {1, 0}} {
		a, b, other := e.priority.levelsBegun(order...)
		e.dialog.sayTyped(a, noteType, "a0")
		w := e.open(homeQueue, 1)
		u := w.one("a0")
		e.dialog.sayTyped(a, noteType, "a1")
		e.dialog.say(b, "b0")
		e.open(homeQueue, 1).none() // moves them to the backlog
		e.dialog.say(other, "o0")
		w.commit(u, model.Effect{Kind: model.EffectEnd, Conversation: u.Messages[0].Conversation})
		e.equal("level 5 before level 2", w.drain(), "[o0 b0]")
		e.drainAll(workQueue)
	}
}

func eightLevels(e *env) {
	e.contract.define()
	e.apply(broker.Definitions{Contracts: []broker.Contract{{Name: "//t/None", Messages: map[string]broker.Direction{noteType: broker.ByAny}}}})
	rules := []broker.PriorityRule{
		{Contract: askContract, Local: askSvc, Remote: homeSvc, Level: 10},
		{Contract: askContract, Local: askSvc, Level: 9},
		{Contract: askContract, Remote: homeSvc, Level: 8},
		{Contract: askContract, Level: 7},
		{Local: askSvc, Remote: homeSvc, Level: 6},
		{Local: askSvc, Level: 4},
		{Remote: homeSvc, Level: 3},
		{Level: 2},
		{Contract: "//t/None", Local: homeSvc, Remote: askSvc, Level: 1}, // matches nothing
	}
	for i, want := range []int{10, 9, 8, 7, 6, 4, 3, 2, 5} {
		var left []broker.PriorityRule // filled in reverse, since the order of the rules must not matter
		for k := len(rules) - 1; k >= i; k-- {
			left = append(left, rules[k])
		}
		e.priority.set(left...)
		c := e.dialog.beginWith(askSvc, askContract)
		e.dialog.sayTyped(c, noteType, "m")
		u := e.open(workQueue, 1).one("m")
		e.equal(fmt.Sprintf("level without the best %d rules", i), u.Messages[0].Priority, want)
		e.dialog.end(c, 0)
		e.expire()
		e.drainAll(workQueue)
	}
}

func bestWaiting(e *env) {
	a, b, other := e.priority.twoLevels()
	e.dialog.say(other, "o0")
	e.dialog.say(b, "b0")
	w := e.open(homeQueue, 2)
	for _, u := range w.receive().Units {
		w.want(model.Released, release(u))
	}
	w.close()
	w = e.open(homeQueue, 1)
	w.want(model.Released, release(w.one("o0"))) // only level 2 waits in the shared group
	e.dialog.sayTyped(a, noteType, "a0")         // and now level 9 does too
	w.commit(w.one("a0"))
	w.want(model.Released, release(w.one("o0"))) // with a0 committed, the shared group is back at level 2
	e.equal("then", w.drain(), "[o0 b0]")
}

// bestWherever has messages wait in every way: unread, in a backlog, and released.
func bestWherever(e *env) {
	a, b, other := e.priority.twoLevels()
	e.dialog.say(other, "o0", "o1")
	e.dialog.say(b, "b0")
	w := e.open(homeQueue, 2)
	rep := w.receive() // a reader holds both
	e.equal("received", names(rep.Units), "[o0 b0]")
	for _, u := range rep.Units {
		w.want(model.Released, release(u))
	}
	w.close()
	e.dialog.sayTyped(a, noteType, "a0") // unread, and its group has a backlog of level 2
	w = e.open(homeQueue, 1)
	w.commit(w.one("a0"))
	e.equal("then", w.drain(), "[o0 o1 b0]")
}

func topCutsAfterOrder(e *env) {
	a, b, _ := e.priority.twoLevels()
	w := e.open(homeQueue, 1)
	e.dialog.say(b, "b0")
	u := w.one("b0")
	e.dialog.say(b, "b1")
	e.dialog.sayTyped(a, noteType, "a0")
	e.dialog.sayTyped(a, noteType, "a1")
	e.open(homeQueue, 1).none() // moves them to the backlog
	w.want(model.Released, release(u))
	w.top = 2
	u = w.one("a0", "a1")
	w.commit(u)
	w.top = 1
	e.equal("then", w.drain(), "[b0 b1]")
}

func ageing(e *env) {
	e.contract.define()
	e.alter(workQueue, func(q *broker.QueueSettings) { q.PriorityAging = time.Second })
	e.priority.set(broker.PriorityRule{Contract: askContract, Level: 8}, broker.PriorityRule{Contract: broker.ContractDefault, Level: 5})
	low := e.dialog.begin()
	e.dialog.say(low, "low")
	w := e.open(workQueue, 1)
	w.want(model.Released, release(w.one("low")))
	e.h.Advance(500 * time.Millisecond)
	got := []string{}
	for i := range 6 { // a message of a better level arrives every second
		c := e.contract.begin()
		e.dialog.sayTyped(c, noteType, fmt.Sprint("h", i))
		u := w.receive().Units[0]
		got = append(got, name(u.Messages[0]))
		w.commit(u)
		e.h.Advance(time.Second)
	}
	e.equal("order", got, "[h0 h1 h2 low h3 h4]")
}
