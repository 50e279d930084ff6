package brokertest

import (
	"errors"
	"fmt"
	"strings"

	"parley/broker"
	"parley/internal/model"
)

// endingRules are about END CONVERSATION (EC).
var endingRules = []test{
	{"END deletes unread messages from the counters too, and tells the far side (EC-4)", endUnread},
	{"END deletes messages that wait for their group (EC-4)", endWaiting},
	{"a held conversation is not ended from outside (GL-4)", endHeld},
	{"every form of END in every state (EC-2)", endTable},
	{"END of a dialog with messages in transmission (EC-8)", endWithWaiting},
	{"an END WITH ERROR that drops the first message comes back to nobody (EC-8)", func(e *env) {
		e.status(workQueue, broker.QueueOff)
		c := e.dialog.begin()
		e.dialog.say(c, "m0")
		e.status(workQueue, broker.QueueActive)
		e.dialog.say(c, "m1") // behind m0, which still waits for transmission
		e.dialog.end(c, 127)
		for _, m := range e.snapshot(homeQueue).Messages {
			if m.Place != model.PlaceTransit { // dropped messages stay there until the transmitter reaches them
				e.t.Fatalf("an Error came back at once: %+v", m)
			}
		}
	}},
	{"an ended handle does nothing any more (EC-3)", func(e *env) {
		c := e.dialog.begin()
		e.dialog.say(c, "m")
		h := e.dialog.target("m")
		e.dialog.end(h, 0)
		e.dialog.end(c, 0)
		_, err := e.h.Broker.SendOn(e.ctx, h, message("x"))
		e.wantErr("send in CD", err, broker.ErrUnknownConversation)
		_, err = e.h.Broker.Receive(e.ctx, workQueue, model.ReceiveOptions{Max: 1, Top: 1, Conversation: h})
		e.wantErr("receive in CD", err, broker.ErrUnknownConversation)
		e.wantErr("move in CD", e.h.Broker.Move(e.ctx, h, "6d0b9a2e-3f5c-4b60-9d1f-1c9b6f0a7e55", 0), broker.ErrMoveState)
		_, err = e.h.Broker.SendOn(e.ctx, c, message("x"))
		e.wantErr("send on a handle that is gone", err, broker.ErrUnknownConversation)
		e.wantErr("END of a handle that is gone", e.h.Broker.End(e.ctx, c, model.Ending{}, 0), broker.ErrUnknownConversation)
	}},
	{"an operator ends a poisoned conversation while its queue is off (EC-5)", endByOperator},
	{"END comes after what was sent before it (SM-7)", func(e *env) {
		c := e.dialog.begin()
		e.dialog.say(c, "m0", "m1")
		e.dialog.end(c, 0)
		e.equal("order", e.drainAll(workQueue), "[m0 m1 EndDialog]")
	}},
	{"END WITH ERROR drops what still waits for transmission (EC-8)", errorDrops},
	{"END after an END of the far side sends nothing (EC-2)", endAfterEnd},
	{"END deletes unread messages (EC-4)", func(e *env) {
		c := e.dialog.begin()
		e.dialog.say(c, "m0", "m1")
		e.dialog.end(e.dialog.target("m0"), 0)
		e.equal("received", e.drainAll(workQueue), "[]")
	}},
	{"bad codes and texts of END WITH ERROR (EC-1)", badCodes},
	{"END WITH CLEANUP tells nobody (EC-6)", func(e *env) {
		c := e.dialog.begin()
		e.dialog.say(c, "m0")
		h := e.dialog.target("m0")
		if err := e.h.Broker.End(e.ctx, h, model.Ending{Cleanup: true}, 0); err != nil {
			e.t.Fatal(err)
		}
		e.equal("far side", e.dialog.endpoint(c).State, broker.StateConversing)
		e.equal("far queue", e.drainAll(homeQueue), "[]")
		_, err := e.h.Broker.Endpoint(e.ctx, h)
		e.wantErr("cleaned endpoint", err, broker.ErrUnknownConversation)
	}},
	{"END twice is refused (EC-3)", func(e *env) {
		c := e.dialog.begin()
		e.dialog.say(c, "m0")
		e.dialog.end(c, 0)
		err := e.h.Broker.End(e.ctx, c, model.Ending{}, 0)
		e.wantErr("END twice", err, broker.ErrConversationState)
		_, err = e.h.Broker.SendOn(e.ctx, c, message("late"))
		e.wantErr("send after END", err, broker.ErrUnknownConversation)
	}},
	{"an END in a failed unit never happened (EC-7)", endRolledBack},
	{"the side that ends hears nothing (EC-5)", func(e *env) {
		c := e.dialog.begin()
		e.dialog.say(c, "m0")
		e.dialog.end(e.dialog.target("m0"), 12)
		e.equal("own queue", e.drainAll(workQueue), "[]")
		e.equal("far queue", e.drainAll(homeQueue), "[Error]")
	}},
	{"END waits for the last lock token of the group (GL-4)", sharedEnd},
}

func endUnread(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m0", "m1")
	e.dialog.end(e.dialog.target("m0"), 0)
	e.equal("ready", e.queue(workQueue).Counts.Ready, 0)
	w := e.open(workQueue, 1)
	w.none()
	e.equal("left", len(e.snapshot(workQueue).Messages), 0)
	e.equal("the ending side hears nothing itself, the other one does", names(e.open(homeQueue, 1).receive().Units), "[EndDialog]")
}

func endWaiting(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m0", "m1", "m2")
	w := e.open(workQueue, 2)
	u := w.one("m0")
	w.none() // moves m1 and m2 to the backlog
	handle := u.Messages[0].Conversation
	w.fail(u)
	e.dialog.end(handle, 0)
	e.equal("ready", e.queue(workQueue).Counts.Ready, 0)
	w.none()
	snap := e.snapshot(workQueue)
	e.equal("messages, locks, ready", []int{len(snap.Messages), len(snap.Locks), len(snap.Ready)}, "[0 0 0]")
}

func endHeld(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m0")
	w := e.open(workQueue, 1)
	u := w.one("m0")
	err := e.h.Broker.End(e.ctx, u.Messages[0].Conversation, model.Ending{}, 0)
	e.wantErr("END of a held conversation", err, broker.ErrGroupLocked)
	w.commit(u)
	e.dialog.end(u.Messages[0].Conversation, 0)
}

func endTable(e *env) {
	n := 0
	for _, initiator := range []bool{true, false} {
		states := []broker.State{broker.StateConversing, broker.StateDisconnectedInbound, broker.StateError, broker.StateDisconnectedOutbound}
		if initiator {
			states = append(states, broker.StateStartedOutbound)
		} else {
			states = append(states, broker.StateClosed)
		}
		for _, st := range states {
			for _, f := range forms {
				n++
				endOnce(e, n, initiator, st, f)
			}
		}
	}
}

var forms = []form{{"plain", model.Ending{}}, {"WITH ERROR", model.Ending{Code: 12, Text: "no"}}, {"WITH CLEANUP", model.Ending{Cleanup: true}}}

// form is a way to end a conversation.
type form struct {
	name string
	e    model.Ending
}

// endOnce brings a fresh dialog into st and ends that side.
func endOnce(e *env, n int, initiator bool, st broker.State, f form) {
	e.t.Helper()
	what := fmt.Sprintf("END %s in %s, initiator %v: ", f.name, st, initiator)
	me, far := inState(e, n, initiator, st)
	own, other := workQueue, homeQueue
	if initiator {
		own, other = homeQueue, workQueue
	}
	e.drainAll(other)
	want := outcomeOf(st, f, initiator)
	err := e.h.Broker.End(e.ctx, me, f.e, 0)
	if want.err != nil {
		e.wantErr(what, err, want.err)
	} else if err != nil {
		e.t.Fatalf("%s%v", what, err)
	}
	e.equal(what+"far side hears", e.drainAll(other), want.hears)
	e.equal(what+"own queue", e.drainAll(own), "[]")
	e.equal(what+"states", []broker.State{stateOf(e, me), stateOf(e, far)}, []broker.State{want.here, want.far})
	e.equal(what+"counts", []broker.Counts{e.snapshot(own).Counts, e.snapshot(other).Counts}, []broker.Counts{{}, {}})
}

// inState begins a dialog and brings one side of it into st, with a message unread on it unless it has ended.
func inState(e *env, n int, initiator bool, st broker.State) (me, far string) {
	e.t.Helper()
	c := e.dialog.begin()
	if st == broker.StateStartedOutbound {
		return c, ""
	}
	e.dialog.say(c, fmt.Sprint("m", n))
	h := e.dialog.target(fmt.Sprint("m", n))
	e.dialog.say(h, fmt.Sprint("r", n))
	me, far = h, c
	if initiator {
		me, far = c, h
	}
	switch st {
	case broker.StateDisconnectedInbound:
		e.dialog.end(far, 0)
	case broker.StateError:
		e.dialog.end(far, 12)
	case broker.StateDisconnectedOutbound:
		e.dialog.end(me, 0)
	case broker.StateClosed:
		e.dialog.end(far, 0)
		e.dialog.end(me, 0)
	}
	e.equal("state", stateOf(e, me), st)
	return me, far
}

// stateOf is the state of handle, "" when there is no such endpoint.
func stateOf(e *env, handle string) broker.State {
	e.t.Helper()
	if handle == "" {
		return ""
	}
	side, err := e.h.Broker.Endpoint(e.ctx, handle)
	if err != nil {
		e.wantErr("endpoint "+handle, err, broker.ErrUnknownConversation)
	}
	return side.State
}

// outcomeOf returns the expected outcome according to the EC rules. A closed initiator is deleted at once.
func outcomeOf(st broker.State, f form, initiator bool) outcome {
	closed, farClosed := broker.StateClosed, broker.State("")
	if initiator {
		closed, farClosed = "", broker.StateClosed
	}
	cleanup := f.e.Cleanup
	switch st {
	case broker.StateStartedOutbound:
		return outcome{hears: "[]"}
	case broker.StateConversing:
		switch {
		case cleanup:
			return outcome{nil, "[]", "", broker.StateConversing}
		case f.e.Code > 0:
			return outcome{nil, "[Error]", broker.StateDisconnectedOutbound, broker.StateError}
		}
		return outcome{nil, "[EndDialog]", broker.StateDisconnectedOutbound, broker.StateDisconnectedInbound}
	case broker.StateDisconnectedInbound, broker.StateError:
		if cleanup {
			return outcome{nil, "[]", "", broker.StateDisconnectedOutbound}
		}
		return outcome{nil, "[]", closed, farClosed}
	case broker.StateDisconnectedOutbound:
		if cleanup {
			return outcome{nil, "[]", "", broker.StateDisconnectedInbound}
		}
		return outcome{broker.ErrConversationState, "[]", st, broker.StateDisconnectedInbound}
	}
	if cleanup {
		return outcome{nil, "[]", "", ""}
	}
	return outcome{broker.ErrConversationState, "[]", st, ""}
}

// outcome is what END leads to: its error, or what the far side hears and the states of both sides; "" is an endpoint that is
// gone.
type outcome struct {
	err       error
	hears     string
	here, far broker.State
}

// endWithWaiting ends an initiator that has messages in its transmission queue.
func endWithWaiting(e *env) {
	for i, want := range []string{"[m1 m2 EndDialog]", "[Error]", "[]"} {
		c := e.dialog.begin()
		e.dialog.say(c, "m0")
		e.drainAll(workQueue)
		e.status(workQueue, broker.QueueOff)
		e.dialog.say(c, "m1", "m2")
		if err := e.h.Broker.End(e.ctx, c, forms[i].e, 0); err != nil {
			e.t.Fatal(err)
		}
		e.snapshot(homeQueue)
		e.status(workQueue, broker.QueueActive)
		e.transmitAll(homeQueue)
		e.equal(forms[i].name+" in CO", e.drainAll(workQueue), want)
	}
	for i, code := range []int{0, 12} { // the far side ended: nothing more goes to it
		c := e.dialog.begin()
		id := fmt.Sprint("n", i)
		e.dialog.say(c, id)
		h := e.dialog.target(id)
		e.status(workQueue, broker.QueueOff)
		e.dialog.say(c, "late")
		e.dialog.end(h, code)
		e.dialog.end(c, 0)
		e.status(workQueue, broker.QueueActive)
		e.transmitAll(homeQueue)
		e.equal("target", e.drainAll(workQueue), "[]")
		e.equal("states", []broker.State{stateOf(e, c), stateOf(e, h)}, []broker.State{"", broker.StateClosed})
	}
}

func endByOperator(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "bad", "behind")
	w := e.open(workQueue, 1)
	for range 4 {
		w.fail(w.one("bad"))
	}
	w.want(model.QueueTurned, failure(w.one("bad")))
	w.close()
	e.dialog.end(e.dialog.target("bad"), 127) // works while the queue is off
	e.status(workQueue, broker.QueueActive)
	e.equal("own handler hears", e.drainAll(workQueue), "[]")
	v := e.open(homeQueue, 1)
	m := v.one("Error").Messages[0]
	e.equal("code", contains(string(m.Body), "<Code>127</Code>"), true)
}

func errorDrops(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m0")
	e.status(workQueue, broker.QueueOff)
	e.dialog.say(c, "m1", "m2")
	e.dialog.end(c, 12)
	e.snapshot(homeQueue)
	e.status(workQueue, broker.QueueActive)
	e.transmitAll(homeQueue)
	e.equal("received", e.drainAll(workQueue), "[Error m0]")
}

func endAfterEnd(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m0")
	h := e.dialog.target("m0")
	e.dialog.end(c, 0)
	e.equal("state", e.dialog.endpoint(h).State, broker.StateDisconnectedInbound)
	e.dialog.end(h, 0)
	e.equal("far queue", e.drainAll(homeQueue), "[]")
	e.equal("target", e.dialog.endpoint(h).State, broker.StateClosed)
	e.keep()
	_, err := e.h.Broker.Endpoint(e.ctx, c)
	e.wantErr("the closed initiator is gone at once", err, broker.ErrUnknownConversation)
	e.advance(closedTargetLife)
	_, err = e.h.Broker.Endpoint(e.ctx, h)
	e.wantErr("the closed target is gone after its time", err, broker.ErrUnknownConversation)
}

func badCodes(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m0")
	for _, bad := range []struct {
		e    model.Ending
		want error
	}{
		{model.Ending{Code: -1, Text: "x"}, broker.ErrErrorCode},
		{model.Ending{Code: 1}, broker.ErrErrorText},
		{model.Ending{Code: 1, Text: strings.Repeat("é", 3001)}, broker.ErrErrorTextLong},
		{model.Ending{Text: "text without a code"}, broker.ErrErrorCode},
	} {
		e.wantErr("bad ending", e.h.Broker.End(e.ctx, c, bad.e, 0), bad.want)
	}
	e.equal("state", e.dialog.endpoint(c).State, broker.StateConversing)
	if err := e.h.Broker.End(e.ctx, c, model.Ending{Code: 1, Text: strings.Repeat("é", 3000)}, 0); err != nil {
		e.t.Fatalf("3,000 characters: %v", err)
	}
}

func endRolledBack(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m0", "m1")
	w := e.open(workQueue, 1)
	u := w.one("m0")
	h := u.Messages[0].Conversation
	r := w.settle(commit(u, model.Effect{Kind: model.EffectEnd, Conversation: h},
		model.Effect{Kind: model.EffectSend, Conversation: h, Message: message("after END")}))
	e.equal("consequence", r.Consequence, model.Refused)
	e.equal("state", e.dialog.endpoint(h).State, broker.StateConversing)
	e.equal("still there", w.drain(), "[m0 m1]")
	e.equal("far queue", e.drainAll(homeQueue), "[]")
}

func sharedEnd(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m0", "m1")
	far := e.dialog.target("m0")
	got := e.token.take(workQueue, 2, "m0", "m1")
	end := model.Effect{Kind: model.EffectEnd, Conversation: far}
	r, err := e.h.Broker.Settle(e.ctx, workQueue, got[1].Token, commit(got[1].Unit, end))
	e.equal("while another is open", []any{r.Consequence, errors.Is(err, broker.ErrGroupLocked)}, []any{model.Refused, true})
	e.token.settle(workQueue, got[0].Token, commit(nil), model.Committed)
	again := e.token.take(workQueue, 2, "m1")
	e.equal("uncounted", again[0].Unit.Messages[0].PoisonCount, 0)
	e.token.settle(workQueue, again[0].Token, commit(again[0].Unit, end), model.Committed)
	e.equal("state", e.dialog.endpoint(far).State, broker.StateDisconnectedOutbound)
	e.audit()
}
