package brokertest

import (
	"fmt"

	"parley/internal/model"
)

// depthRules check that the next message is found whatever waits before it (RC-2, RC-3, RC-5). They use about as many messages as one
// script call scans, and many more: 5,000, or 500 on the slow embedded server.
var depthRules = func() (all []test) {
	for _, n := range []int{63, 64, 70, 5000} {
		for _, rule := range []struct {
			name string
			play func(e *env, n int)
		}{
			{"the best conversation of a group is found behind %d messages (RC-2)", func(e *env, n int) { bestBehind(e, n, 0, 1) }},
			{"the best conversation of a group that it joined is found behind %d messages (RC-2)", func(e *env, n int) { bestBehind(e, n, 1, 0) }},
			{"all of one conversation before the next is found behind %d messages (RC-3)", ownBehind},
			{"one conversation of a group is found behind %d messages (RC-5)", chosenBehind},
			{"another group than a held one is found behind %d messages (RC-2)", othersBehind},
		} {
			all = append(all, test{fmt.Sprintf(rule.name, n), func(e *env) {
				if e.h.Full == nil {
					n = min(n, 500)
				}
				rule.play(e, n)
				e.audit()
			}})
		}
	}
	return all
}()

func bestBehind(e *env, n int, order ...int) {
	a, b, other := e.priority.levelsBegun(order...)
	sayMany(e, b, n)
	w := e.open(homeQueue, 1)
	u := w.one("b0")
	e.dialog.sayTyped(a, noteType, "a0")
	w.fileBehind(u)
	e.dialog.say(other, "o0")
	v := e.open(homeQueue, 2)
	for _, u := range v.receive().Units { // o0 goes to its backlog too, so the two groups wait on equal terms
		v.want(model.Released, release(u))
	}
	v.close()
	for _, want := range []string{"a0", "o0", "b0", "b1"} { // levels 9, 5 and 2
		w.commit(w.one(want))
	}
}

// sayMany sends n messages on the conversation of handle, a target of workQueue.
func sayMany(e *env, handle string, n int) {
	e.t.Helper()
	effects := make([]model.Effect, n)
	for i, id := range numbered("b", n) {
		effects[i] = model.Effect{Kind: model.EffectSend, Conversation: handle, Message: message(id)}
	}
	do(e, workQueue, effects)
}

// fileBehind moves everything waiting on home into the backlog after u, which w holds, and then releases u.
func (w *worker) fileBehind(u *model.Unit) {
	w.e.t.Helper()
	v := w.e.open(homeQueue, 100)
	v.none()
	v.close()
	w.want(model.Released, release(u))
}

func ownBehind(e *env, n int) {
	e.dialog.sharedGroup()
	ta, tb := e.dialog.target("q0"), e.dialog.target("q1")
	e.drainAll(workQueue)
	w := e.open(homeQueue, 1)
	w.fileAll()
	w.top = 4
	w.commit(w.one("a0", "a1", "b0", "b1"))
	w.top = 1
	e.dialog.say(ta, "x0")
	u := w.one("x0")
	sayMany(e, tb, n)
	e.dialog.say(ta, "x1")
	e.dialog.end(ta, 7)
	w.fileBehind(u)
	w.top = 4
	w.commit(w.one("Error", "x0", "x1", "b0"))
	w.commit(w.one("b1", "b2", "b3", "b4"))
}

func chosenBehind(e *env, n int) {
	a, b, _ := e.priority.twoLevels()
	sayMany(e, b, n)
	e.dialog.sayTyped(a, noteType, "a0")
	e.dialog.sayTyped(a, noteType, "a1")
	var got []string
	for range 2 {
		d, err := e.h.Broker.Receive(e.ctx, homeQueue, model.ReceiveOptions{Max: 1, Conversation: e.dialog.endpoint(a).FarHandle})
		if err != nil || len(d) != 1 {
			e.t.Fatalf("received %d messages of the conversation, %v; want 1", len(d), err)
		}
		got = append(got, name(d[0].Unit.Messages[0]))
		e.token.settle(homeQueue, d[0].Token, model.Settlement{Unit: d[0].Unit}, model.Committed)
	}
	e.equal("received", got, "[a0 a1]")
}

func othersBehind(e *env, n int) {
	e.sendSession(plainQueue, "s", numbered("m", n)...)
	w := e.open(plainQueue, 1)
	u := w.one("m0")
	e.sendSession(plainQueue, "r", "next")
	v := e.open(plainQueue, 1)
	v.commit(v.one("next"))
	v.none()
	w.commit(u)
	w.one("m1")
}
