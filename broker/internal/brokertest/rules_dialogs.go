package brokertest

import (
	"slices"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// leakSlack is the extra memory that the same keys may take: a stream that was long does not shrink to the byte.
const leakSlack = 16 << 10

// leakStep is how many effects one unit has.
const leakStep = 200

// dialogRules are about the beginning and the states of dialogs (DG, ST-1), and what is left of them.
var dialogRules = []test{
	{"conversations that are never ended stay in sight, and leave nothing once they are", neverEnded},
	{"a dialog from an unknown service or under an unknown contract (DG-1)", func(e *env) {
		_, err := e.h.Broker.Begin(e.ctx, broker.Dialog{From: "//t/Nobody", To: workSvc})
		e.wantErr("from an unknown service", err, broker.ErrUnknownService)
		_, err = e.h.Broker.Begin(e.ctx, broker.Dialog{From: homeSvc, To: workSvc, Contract: "//t/None"})
		e.wantErr("unknown contract", err, broker.ErrUnknownContract)
	}},
	// Also covers DG-2 (BEGIN creates only the initiator's endpoint) and DG-4 (the sides share a conversation id, but not a handle).
	{"the states of both sides (ST-1)", states},
}

// neverEnded has initiators end while their targets do not, with retention. What they leave stays visible until the
// targets end too, and is gone from the store half an hour later.
func neverEnded(e *env) {
	n := 100
	if e.h.Full != nil && !testing.Short() {
		n = 4_000
	}
	e.alter(workQueue, func(q *broker.QueueSettings) { q.Retention = true })
	endAll(e, leak(e, 1)) // so that all the keys which queues keep for ever are there
	keys, bytes := leftAfter(e, 2)

	handles := leak(e, n)
	e.equal("half closed", []int{endpoints(e, workQueue, "DI"), endpoints(e, homeQueue, "DO")}, []int{n, n})
	e.equal("kept", e.queue(workQueue).Counts.Retained, 3*n)
	e.equal("one of them", e.retention.rows(handles[0]), "[m=0 r=3 EndDialog=0]")
	e.advance(24 * time.Hour)
	e.equal("half closed after a day", endpoints(e, workQueue, "DI"), n)
	full, _ := e.h.Usage()
	if full < keys+n {
		e.t.Fatalf("%d conversations with what they keep have %d keys; is the namespace counted?", n, full-keys)
	}

	endAll(e, handles)
	e.equal("kept after END", e.queue(workQueue).Counts.Retained, 0)
	e.equal("initiators", endpoints(e, homeQueue, ""), 0)
	e.equal("closed targets", endpoints(e, workQueue, "CD"), n)
	keysAfter, bytesAfter := leftAfter(e, n)
	e.equal("keys", keysAfter, keys)
	if bytesAfter > bytes+leakSlack {
		e.t.Fatalf("%d bytes are left of %d conversations", bytesAfter-bytes, n)
	}
}

// endAll ends conversations of workQueue.
func endAll(e *env, handles []string) {
	e.t.Helper()
	ends := make([]model.Effect, len(handles))
	for i, h := range handles {
		ends[i] = model.Effect{Kind: model.EffectEnd, Conversation: h}
	}
	do(e, workQueue, ends)
}

// do commits effects in as many units of plain messages as it takes.
func do(e *env, queue string, effects []model.Effect) {
	e.t.Helper()
	w := e.open(queue, 1)
	defer w.close()
	for some := range slices.Chunk(effects, leakStep) {
		e.send(queue, "p")
		w.commit(w.one("p"), some...)
	}
}

// leak plays n dialogs whose initiators send one message and end after the answer, and whose targets never end. It returns the
// targets' handles.
func leak(e *env, n int) []string {
	e.t.Helper()
	begins := make([]model.Effect, 0, 2*n)
	for range n {
		h, err := e.h.Broker.NewHandle(homeQueue)
		if err != nil {
			e.t.Fatal(err)
		}
		begins = append(begins, model.Effect{Kind: model.EffectBegin, Conversation: h, From: homeSvc, To: workSvc},
			model.Effect{Kind: model.EffectSend, Conversation: h, Message: message("m")})
	}
	do(e, homeQueue, begins)
	handles := commitAll(e, workQueue, "m", model.Effect{Kind: model.EffectSend, Message: message("r")})
	commitAll(e, homeQueue, "r", model.Effect{Kind: model.EffectEnd})
	commitAll(e, workQueue, "EndDialog")
	e.equal("targets", len(handles), n)
	return handles
}

// commitAll commits all units of queue, each of one message of that name, with effects on its conversation, and returns the
// conversations.
func commitAll(e *env, queue, want string, effects ...model.Effect) []string {
	e.t.Helper()
	w := e.open(queue, 64)
	defer w.close()
	var handles []string
	for rep := w.receive(); len(rep.Units) > 0; {
		var settle []model.Settlement
		for _, u := range rep.Units {
			e.equal("received", unitNames(u), "["+want+"]")
			own := slices.Clone(effects)
			for i := range own {
				own[i].Conversation = u.Messages[0].Conversation
			}
			handles = append(handles, u.Messages[0].Conversation)
			settle = append(settle, commit(u, own...))
		}
		rep = w.settleTake(settle...)
	}
	return handles
}

// leftAfter lets the time of n closed conversations pass and returns what is left in the store.
func leftAfter(e *env, n int) (keys int, bytes int64) {
	e.t.Helper()
	e.h.Advance(30*time.Minute + time.Minute)
	for range n/100 + 2 { // one maintenance pass removes only some of the closed conversations
		e.keep()
	}
	e.equal("endpoints", endpoints(e, "", ""), 0)
	return e.h.Usage()
}

// endpoints counts the endpoints of queue in a state, or in any.
func endpoints(e *env, queue, state string) int {
	e.t.Helper()
	n := 0
	err := e.h.Broker.Endpoints(e.ctx, queue, state, func(broker.Endpoint) bool { n++; return true })
	if err != nil {
		e.t.Fatalf("endpoints of %s: %v", queue, err)
	}
	return n
}

func states(e *env) {
	c := e.dialog.begin()
	e.equal("begun", e.dialog.endpoint(c).State, broker.StateStartedOutbound)
	e.dialog.say(c, "m0")
	h := e.dialog.target("m0")
	e.equal("sent", []broker.State{e.dialog.endpoint(c).State, e.dialog.endpoint(h).State}, "[CO CO]")
	e.dialog.end(h, 0)
	e.equal("target ended", []broker.State{e.dialog.endpoint(c).State, e.dialog.endpoint(h).State}, "[DI DO]")
	d := e.dialog.begin()
	e.dialog.say(d, "n0")
	g := e.dialog.target("n0")
	e.dialog.end(d, 12)
	e.equal("initiator ended with an error", []broker.State{e.dialog.endpoint(d).State, e.dialog.endpoint(g).State}, "[DO ER]")
	last := e.dialog.begin()
	e.dialog.end(last, 0)
	_, err := e.h.Broker.Endpoint(e.ctx, last)
	e.wantErr("ended before anything was sent", err, broker.ErrUnknownConversation)
}
