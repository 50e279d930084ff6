package brokertest

import (
	"errors"
	"fmt"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// sessionRules test receiving from sessions, and queues that require them.
var sessionRules = []test{
	{"a queue with requires_session refuses messages without one, whoever sends them (SE-7)", sessionNeeded},
	{"a queue with requires_session wants to know which session a receive is for (SS-1)", sessionAsked},
	{"a receive is for one session, or for the next one (SS-3)", sessionChosen},
	{"a session id orders messages on every queue (SS-10)", func(e *env) {
		e.sendSession(plainQueue, "a", "a0", "a1")
		w := e.open(plainQueue, 2)
		u := w.one("a0")
		w.none()
		w.commit(u)
		w.commit(w.one("a1"))
	}},
	{"the sessions of a queue are listed, with their messages and state (SS-9)", sessionsListed},
	{"the state of a session is read and written while nobody has it (SS-8)", sessionState},
	{"the state of a conversation is seen from outside, and goes with its group", dialogState},
	{"a dead letter goes in one step with what was done for it, or stays (G1)", commitDead},
	{"whether a queue requires sessions cannot be altered (EN-6)", func(e *env) {
		q := atOnce(broker.DefaultQueue(plainQueue, false))
		q.RequiresSession = true
		_, err := e.h.Broker.Apply(e.ctx, broker.Definitions{Queues: []broker.QueueSettings{q}}, false)
		e.wantErr("apply", err, broker.ErrImmutable)
	}},
}

const sessionQueue = "sessions"

func (e *env) sessionQueue() {
	e.t.Helper()
	q := atOnce(broker.DefaultQueue(sessionQueue, false))
	q.RequiresSession = true
	e.apply(broker.Definitions{Queues: []broker.QueueSettings{q}})
}

func sessionNeeded(e *env) {
	e.sessionQueue()
	with := message("with")
	with.SessionID = "a"
	_, err := e.h.Broker.Send(e.ctx, sessionQueue, with, message("without"))
	e.wantErr("send", err, broker.ErrNoSession)
	e.equal("nothing of it is stored", e.queue(sessionQueue).Counts.Total, 0)
	e.send(plainQueue, "m")
	w := e.open(plainQueue, 1)
	u := w.one("m")
	eff := sendTo(sessionQueue, "staged")
	e.wantErr("by a handler", e.h.Broker.CheckEffect(e.ctx, u, &eff), broker.ErrNoSession)
	eff.Message.SessionID = "a"
	if err := e.h.Broker.CheckEffect(e.ctx, u, &eff); err != nil {
		e.t.Fatal(err)
	}
	w.commit(u, eff)
	e.transmitAll(plainQueue)
	e.equal("received by a host", e.drainAll(sessionQueue), "[staged]")
}

func sessionAsked(e *env) {
	e.sessionQueue()
	e.sendSession(sessionQueue, "a", "m0", "m1")
	_, err := e.h.Broker.Receive(e.ctx, sessionQueue, model.ReceiveOptions{})
	e.wantErr("receive", err, broker.ErrNoSession)
	got := e.ofSession(sessionQueue, "[m0]", model.ReceiveOptions{Session: "a"})
	e.token.settle(sessionQueue, got[0].Token, model.Settlement{Verdict: model.VerdictDeadLetter}, model.DeadLettered)
	path := broker.FormatDeadLetterPath(sessionQueue)
	_, err = e.h.Broker.Receive(e.ctx, path, model.ReceiveOptions{Session: "a"})
	e.wantErr("a session of a dead-letter queue", err, broker.ErrInvalid)
	e.equal("a dead letter keeps its session", e.token.take(path, 1, "m0")[0].Unit.Messages[0].SessionID, "a")
}

// ofSession receives with opt, and asserts that it got ids.
func (e *env) ofSession(queue, ids string, opt model.ReceiveOptions) []model.Delivery {
	e.t.Helper()
	got, err := e.h.Broker.Receive(e.ctx, queue, opt)
	e.equal("received", []any{deliveryNames(got), err}, fmt.Sprintf("[%s <nil>]", ids))
	return got
}

func sessionChosen(e *env) {
	e.send(plainQueue, "plain")
	e.sendSession(plainQueue, "a", "a0", "a1", "a2")
	e.sendSession(plainQueue, "b", "b0", "b1")
	next := model.ReceiveOptions{NextSession: true, Max: 9, Top: 2}
	a := e.ofSession(plainQueue, "[a0 a1]", next)
	e.ofSession(plainQueue, "[]", model.ReceiveOptions{Session: "a"}) // session a is locked
	b := e.ofSession(plainQueue, "[b0]", model.ReceiveOptions{Session: "b"})
	e.ofSession(plainQueue, "[]", next)
	e.ofSession(plainQueue, "[]", model.ReceiveOptions{Session: "never was"})
	for _, d := range append(a, b...) {
		e.token.settle(plainQueue, d.Token, commit(d.Unit), model.Committed)
	}
	e.ofSession(plainQueue, "[b1]", model.ReceiveOptions{Session: "b", Wait: time.Minute})
	e.ofSession(plainQueue, "[a2]", next)
	for _, opt := range []model.ReceiveOptions{{Session: "a", NextSession: true}, {Session: "a", Group: "g"}} {
		_, err := e.h.Broker.Receive(e.ctx, plainQueue, opt)
		e.wantErr("two at once", err, broker.ErrInvalid)
	}
	e.audit()
}

func sessionsListed(e *env) {
	e.send(plainQueue, "plain")
	e.sendSession(plainQueue, "a", "a0", "a1", "a2")
	e.sendSession(plainQueue, "b&|", "b0")
	e.token.putSession(plainQueue, "b&|", broker.GroupState{"k": []byte("v")})
	e.token.putSession(plainQueue, "empty", broker.GroupState{"k": []byte("v"), "l": {}})
	e.ofSession(plainQueue, "[a0]", model.ReceiveOptions{Session: "a"})
	all, err := e.h.Broker.Sessions(e.ctx, plainQueue)
	if err != nil {
		e.t.Fatal(err)
	}
	var got []string
	for _, s := range all {
		got = append(got, fmt.Sprint(s.ID, s.Ready, s.Locked, s.Retrying, s.Deferred, s.StateKeys, s.Oldest.IsZero()))
	}
	e.equal("sessions", got, "[a2 1 0 0 0 false b&|1 0 0 0 1 false empty0 0 0 0 2 true]")
}

// putSession changes the state of an unlocked session.
func (ts tokens) putSession(queue, session string, change broker.GroupState) {
	ts.t.Helper()
	if err := ts.h.Broker.SetSessionState(ts.ctx, queue, session, change); err != nil {
		ts.t.Fatalf("state of %s: %v", session, err)
	}
}

func sessionState(e *env) {
	e.token.putSession(plainQueue, "a", broker.GroupState{"k": []byte("v"), "b&": {0xff, 0}})
	e.sendSession(plainQueue, "a", "a0")
	w := e.open(plainQueue, 1)
	u := w.one("a0")
	e.equal("a handler has it", u.State, "map[b&:[255 0] k:[118]]")
	e.wantErr("while a handler has it", e.h.Broker.SetSessionState(e.ctx, plainQueue, "a", broker.GroupState{"k": nil}), broker.ErrGroupLocked)
	w.commit(u, model.Effect{Kind: model.EffectPutState, Key: "k", Value: []byte("new")})
	state, err := e.h.Broker.SessionState(e.ctx, plainQueue, "a")
	e.equal("read", []any{string(state["k"]), len(state), err}, "[new 2 <nil>]")
	e.token.putSession(plainQueue, "a", broker.GroupState{"k": nil, "b&": nil})
	state, err = e.h.Broker.SessionState(e.ctx, plainQueue, "a")
	e.equal("cleared", []any{len(state), err}, "[0 <nil>]")
	large := broker.GroupState{"k": make([]byte, broker.DefaultMaxMessageSize)}
	e.wantErr("too large", e.h.Broker.SetSessionState(e.ctx, plainQueue, "a", large), broker.ErrMessageSize)
	e.wantErr("without a session", e.h.Broker.SetSessionState(e.ctx, plainQueue, "", large), broker.ErrInvalid)
	e.audit()
}

func dialogState(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m0", "m1")
	w := e.open(workQueue, 1)
	u := w.one("m0")
	h := u.Messages[0].Conversation
	look := func() string {
		state, err := e.h.Broker.(model.DialogInspector).DialogState(e.ctx, h)
		return fmt.Sprintf("%d %q %v", len(state), state["k&"], errors.Is(err, broker.ErrUnknownConversation))
	}
	e.equal("before", look(), `0 "" false`)
	w.commit(u, model.Effect{Kind: model.EffectPutState, Key: "k&", Value: []byte("v")})
	e.equal("after", look(), `1 "v" false`)
	w.commit(w.one("m1"), model.Effect{Kind: model.EffectEnd, Conversation: h})
	e.equal("of a conversation that has ended", look(), `0 "" true`)
}

func commitDead(e *env) {
	e.token.putSession(plainQueue, "a", broker.GroupState{"k&": []byte("1"), "b": {0xff}, "": {}})
	e.sendSession(plainQueue, "a", "a0", "a1")
	w := e.open(plainQueue, 1)
	w.want(model.DeadLettered, deadLetter(w.one("a0")))
	dead, err := e.h.Broker.List(e.ctx, plainQueue, 0, 1)
	if err != nil || len(dead) != 1 {
		e.t.Fatalf("dead letters: %v, %v", dead, err)
	}
	state, err := e.h.Broker.SessionState(e.ctx, plainQueue, "a")
	if err != nil {
		e.t.Fatal(err)
	}
	effects := []model.Effect{
		{Kind: model.EffectSendTo, Queue: sinkQueue, Message: broker.Outgoing{Body: []byte("done")}},
		{Kind: model.EffectPutState, Key: "k&", Value: []byte("2")},
	}
	commit := func() error { return e.h.Broker.CommitDead(e.ctx, plainQueue, &dead[0], state, effects) }
	u := w.one("a1")
	e.wantErr("while a handler has the session", commit(), broker.ErrGroupLocked)
	w.commit(u, model.Effect{Kind: model.EffectPutState, Key: "new", Value: []byte("3")})
	e.wantErr("when the state is another one", commit(), broker.ErrGroupLocked)
	e.equal("nothing was sent", e.queue(sinkQueue).Counts.Total, 0)
	state["new"] = []byte("3")
	if err := commit(); err != nil {
		e.t.Fatal(err)
	}
	e.wantErr("again", commit(), broker.ErrUnknownMessage)
	after, err := e.h.Broker.SessionState(e.ctx, plainQueue, "a")
	e.equal("state", []any{string(after["k&"]), len(after), err}, "[2 4 <nil>]")
	e.transmitAll(plainQueue)
	e.equal("sent once", e.open(sinkQueue, 1).drain(), "[done]")
	e.equal("dead letters", e.queue(plainQueue).Counts.DeadLetter, 0)
	e.audit()
}
