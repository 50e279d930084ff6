package brokertest

import (
	"time"

	"parley/broker"
	"parley/internal/model"
)

// groupRules test conversation groups: their locks, owners and state, and moves between them.
var groupRules = []test{
	{"state that is put behind the END of the last conversation is not kept", stateBehindEnd},
	{"a held group is given to nobody else (G3)", heldGivenOnce},
	{"unread messages move with their conversation (DG-9)", unreadMoved},
	{"messages that wait for their group move with their conversation (DG-9)", waitingMoved},
	{"a held group is not moved (GL-4)", heldNotMoved},
	{"a group's name is any text", namedGroups},
	{"MOVE stays within a service (DG-9)", func(e *env) {
		c := e.dialog.begin()
		e.dialog.say(c, "m")
		e.apply(broker.Definitions{Services: []broker.Service{{Name: "//t/Twin", Queue: workQueue, Contracts: []string{broker.ContractDefault}}}})
		e.dialog.say(e.dialog.beginWith("//t/Twin", ""), "n")
		err := e.h.Broker.Move(e.ctx, e.dialog.target("m"), e.dialog.endpoint(e.dialog.target("n")).Group, 0)
		e.wantErr("move to a group of another service", err, broker.ErrMoveTarget)
	}},
	{"a group belongs to one service (DG-6)", func(e *env) {
		e.apply(broker.Definitions{Services: []broker.Service{{Name: "//t/Other", Queue: homeQueue, Contracts: []string{broker.ContractDefault}}}})
		group := e.dialog.endpoint(e.dialog.begin()).Group
		e.equal("joined by a dialog of the same service", e.dialog.endpoint(e.dialog.beginIn(group)).Group, group)
		before := len(e.snapshot(homeQueue).Conversations)
		_, err := e.h.Broker.Begin(e.ctx, broker.Dialog{From: "//t/Other", To: workSvc, Group: group})
		e.wantErr("begin in the group of another service", err, broker.ErrGroupService)
		e.equal("conversations afterwards", len(e.snapshot(homeQueue).Conversations), before)
	}},
	{"a handler cannot join the group of another service (DG-6)", func(e *env) {
		e.apply(broker.Definitions{Services: []broker.Service{{Name: "//t/Other", Queue: workQueue, Contracts: []string{broker.ContractDefault}}}})
		e.dialog.say(e.dialog.begin(), "m")
		w := e.open(workQueue, 1)
		u := w.one("m")
		h, err := e.h.Broker.NewHandle(workQueue)
		if err != nil {
			e.t.Fatal(err)
		}
		r := w.settle(commit(u, model.Effect{
			Kind: model.EffectBegin, Conversation: h, From: "//t/Other", To: homeSvc, Contract: broker.ContractDefault, Group: u.Messages[0].Group,
		}))
		e.equal("consequence", r.Consequence, model.Refused)
		e.wantErr("its error", r.Err, broker.ErrGroupService)
	}},
	{"the state of a group goes with its last conversation", func(e *env) {
		const group = "6d0b9a2e-3f5c-4b60-9d1f-1c9b6f0a7e55"
		a, b := e.dialog.beginIn(group), e.dialog.beginIn(group)
		e.equal("state kept while a conversation is left", stateAfterEnd(e, a, b), "v")
		e.dialog.end(a, 0)
		w := e.open(workQueue, 1)
		w.commit(w.one("EndDialog"))
		c := e.dialog.beginIn(group)
		e.dialog.say(c, "again")
		u := w.one("again")
		w.commit(u, reply(u, "answer"))
		home := e.open(homeQueue, 1)
		e.equal("state of a new conversation in the same group", len(home.one("answer").State), 0)
	}},
	{"MOVE into a held group is refused (DG-9)", func(e *env) {
		a, b := e.dialog.begin(), e.dialog.begin()
		e.dialog.say(a, "a0")
		e.dialog.say(b, "b0", "b1")
		to := e.dialog.endpoint(e.dialog.target("b0")).Group
		from := e.dialog.endpoint(e.dialog.target("a0")).Group
		v := e.open(workQueue, 2)
		units := v.receive().Units
		e.equal("groups held", len(units), 2)
		i := 0
		if units[i].Messages[0].MessageID != "a0" {
			i = 1
		}
		r := v.settle(commit(units[i], model.Effect{Kind: model.EffectMove, Conversation: e.dialog.target("a0"), Group: to}))
		e.equal("consequence", r.Consequence, model.Refused)
		e.wantErr("move into a held group", r.Err, broker.ErrGroupLocked)
		e.wantErr("move into a held group, by an operator", e.h.Broker.Move(e.ctx, e.dialog.target("a0"), to, 0), broker.ErrGroupLocked)
		e.equal("its group", e.dialog.endpoint(e.dialog.target("a0")).Group, from)
		e.snapshot(workQueue)
	}},
	{"a group has one reader (G3)", twoInOneGroup},
	{"a held group takes arrivals (G3)", func(e *env) {
		c := e.dialog.begin()
		e.dialog.say(c, "m0")
		w := e.open(workQueue, 1)
		u := w.one("m0")
		e.dialog.say(c, "m1")
		e.open(workQueue, 1).none()
		w.commit(u)
		e.equal("later", e.drainAll(workQueue), "[m1]")
	}},
	{"an unknown group is made with the id that was asked for (DG-5)", func(e *env) {
		const g = "6d0b9a2e-3f5c-4b60-9d1f-1c9b6f0a7e55"
		e.equal("group", e.dialog.endpoint(e.dialog.beginIn(g)).Group, g)
		e.equal("group joined", e.dialog.endpoint(e.dialog.beginIn(g)).Group, g)
	}},
	{"the target has a group of its own (DG-7)", func(e *env) {
		c := e.dialog.begin()
		e.dialog.say(c, "m")
		a, b := e.dialog.endpoint(c), e.dialog.endpoint(e.dialog.target("m"))
		if a.Group == b.Group || a.ConversationID != b.ConversationID || a.Handle == b.Handle {
			e.t.Fatalf("the two sides are %+v and %+v", a, b)
		}
	}},
	{"the lock of a group holds on one side (GL-3)", oneSidedLock},
}

func stateBehindEnd(e *env) {
	put := model.Effect{Kind: model.EffectPutState, Key: "k", Value: []byte("v")}
	h := e.dialog.begunTarget("m")
	w := e.open(workQueue, 1)
	w.commit(w.one("m"), model.Effect{Kind: model.EffectEnd, Conversation: h}, put)
	e.equal("behind an END", len(e.snapshot(workQueue).States), 0)
	h = e.dialog.begunTarget("n")
	group := e.dialog.endpoint(h).Group
	w.commit(w.one("n"), model.Effect{Kind: model.EffectMove, Conversation: h, Group: "6d0b9a2e-3f5c-4b60-9d1f-1c9b6f0a7e55"},
		put, model.Effect{Kind: model.EffectMove, Conversation: h, Group: group}, put)
	e.equal("behind a move there and back", len(e.snapshot(workQueue).States), 1)
}

func heldGivenOnce(e *env) {
	e.sendSession(workQueue, "a", "m0", "m1")
	w := e.open(workQueue, 2)
	u := w.one("m0")
	w.none()
	e.sendSession(workQueue, "a", "m2")
	w.none()
	w.fail(u)
	e.equal("order after the rollback", w.drain(), "[m0 m1 m2]")
}

func unreadMoved(e *env) {
	e.send(workQueue, "p")
	w := e.open(workQueue, 1)
	p := w.one("p")
	a, b := e.dialog.begin(), e.dialog.begin()
	e.dialog.say(a, "a0")
	e.dialog.say(b, "b0")
	to := e.dialog.endpoint(e.dialog.target("b0")).Group
	w.commit(p, model.Effect{Kind: model.EffectMove, Conversation: e.dialog.target("a0"), Group: to})
	e.snapshot(workQueue)
	e.equal("group of the moved one", e.dialog.endpoint(e.dialog.target("a0")).Group, to)
	v := e.open(workQueue, 2)
	rep := v.receive()
	e.equal("units of one group at once", len(rep.Units), 1)
	e.equal("its group", rep.Units[0].Group, "g:"+to)
	v.commit(rep.Units[0])
	rep = v.receive()
	e.equal("its group", rep.Units[0].Group, "g:"+to)
}

func namedGroups(e *env) {
	for _, name := range []string{"order-17", "Order-17", "s:a b|c,%41&{ü}=", "g:"} {
		e.equal("begun in it", e.dialog.endpoint(e.dialog.beginIn(name)).Group, name)
		e.dialog.say(e.dialog.begin(), "m0", "m1")
		target := e.dialog.target("m0")
		e.wantErr("move", e.h.Broker.Move(e.ctx, target, name, 0), nil)
		w := e.open(workQueue, 1)
		first := w.one("m0")
		e.equal("the message's group", first.Messages[0].Group, name)
		e.equal("state of a new group", len(first.State), 0)
		w.commit(first, model.Effect{Kind: model.EffectPutState, Key: "k", Value: []byte(name)})
		second := w.one("m1")
		e.equal("its state", string(second.State["k"]), name)
		w.commit(second)
		w.close()
		e.audit()
	}
	const uuid = "00000000-0000-4000-8000-00000000000"
	e.equal("a UUID in capitals", e.dialog.endpoint(e.dialog.beginIn(uuid+"A")).Group, uuid+"a")
}

func waitingMoved(e *env) {
	e.send(workQueue, "p")
	w := e.open(workQueue, 1)
	p := w.one("p")
	a, b := e.dialog.begin(), e.dialog.begin()
	e.dialog.say(a, "a0", "a1")
	v := e.open(workQueue, 2)
	ua := v.one("a0")
	e.dialog.say(a, "a2")
	v.none() // moves a1 and a2 to the backlog
	e.dialog.say(b, "b0", "b1")
	v.want(model.RolledBack, pause(ua, time.Minute)) // all of a is in backoff
	ub := v.one("b0")
	v.want(model.Released, release(ub))
	w.commit(p, model.Effect{Kind: model.EffectMove, Conversation: e.dialog.target("a0"), Group: e.dialog.endpoint(e.dialog.target("b0")).Group})
	var got []string
	for _, id := range v.drain() {
		if id[0] == 'a' {
			got = append(got, id)
		}
	}
	e.equal("no pause is left, the order is kept", got, "[a0 a1 a2]")
	snap := e.snapshot(workQueue)
	e.equal("locks, ready, retry, messages", []int{len(snap.Locks), len(snap.Ready), len(snap.Retry), len(snap.Messages)}, "[0 0 0 0]")
}

func heldNotMoved(e *env) {
	e.send(workQueue, "p")
	w := e.open(workQueue, 1)
	p := w.one("p")
	a, b := e.dialog.begin(), e.dialog.begin()
	e.dialog.say(a, "a0")
	v := e.open(workQueue, 1)
	u := v.one("a0")
	e.dialog.say(b, "b0")
	r := w.settle(commit(p, model.Effect{
		Kind: model.EffectMove, Conversation: e.dialog.target("a0"), Group: e.dialog.endpoint(e.dialog.target("b0")).Group,
	}))
	e.equal("consequence", r.Consequence, model.Refused)
	e.wantErr("move of a held group", r.Err, broker.ErrGroupLocked)
	e.equal("rolled back uncounted", e.stored(workQueue, "p").DeliveryCount, 0)
	v.commit(u)
}

// stateAfterEnd stores state on a's initiator side, ends b, which is in the same group, and returns the group's state at a's next
// message.
func stateAfterEnd(e *env, a, b string) string {
	e.t.Helper()
	home, w := e.open(homeQueue, 1), e.open(workQueue, 1)
	e.dialog.say(a, "q0")
	u := w.one("q0")
	w.commit(u, reply(u, "r0"))
	u = home.one("r0")
	home.commit(u, model.Effect{Kind: model.EffectPutState, Key: "k", Value: []byte("v")})
	e.dialog.end(b, 0)
	e.dialog.say(a, "q1")
	u = w.one("q1")
	w.commit(u, reply(u, "r1"))
	u = home.one("r1")
	home.commit(u)
	return string(u.State["k"])
}

func twoInOneGroup(e *env) {
	e.dialog.sharedGroup()
	w, v := e.open(homeQueue, 1), e.open(homeQueue, 1)
	u := w.one("a0")
	v.none()
	e.send(homeQueue, "other")
	v.one("other")
	w.commit(u)
}

func oneSidedLock(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "q")
	e.dialog.say(e.dialog.target("q"), "r")
	w := e.open(homeQueue, 1)
	u := w.one("r")
	v := e.open(workQueue, 1)
	v.commit(v.one("q"))
	w.commit(u)
}
