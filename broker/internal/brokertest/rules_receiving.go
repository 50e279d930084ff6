package brokertest

import (
	"context"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// receivingRules are about what a receive asks for, waits for and finds (RC).
var receivingRules = []test{
	{"groups that have ended hide nothing behind them", endedGroupsHide},
	{"an ended group with an uncertain death hides nothing behind it", endedUncertainHides},
	{"expired messages hide nothing behind them", expiredHide},
	{"messages of an ended conversation hide nothing behind them", endedHides},
	{"messages that wait for their group hide nothing behind them", waitingHides},
	{"TOP 1 returns the timer alone (RC-4)", timerAlone},
	{"an unknown conversation is an error, an empty one is not (RC-5)", unknownAndEmpty},
	{"a receive waits for a first message (RC-6)", waitFirst},
	{"turning the queue OFF ends a wait (RC-7)", offEndsWait},
	{"TOP never spans two groups (RC-4)", topOneGroup},
	{"a receive from one conversation of a group (RC-5)", pickConversation},
}

func endedGroupsHide(e *env) {
	targets := backlogs(e, 8)
	for _, h := range targets[:7] {
		e.dialog.end(h, 0)
	}
	w := e.open(workQueue, 2)
	rep := w.receive()
	if len(rep.Units) != 1 || rep.Units[0].Messages[0].Conversation != targets[7] {
		e.t.Fatalf("got %v, want the one message that is left", names(rep.Units))
	}
}

// backlogs makes n conversations with one message in each backlog, and returns their targets.
func backlogs(e *env, n int) (targets []string) {
	e.t.Helper()
	ids := numbered("c", n)
	for _, id := range ids {
		e.dialog.say(e.dialog.begin(), id)
	}
	w := e.open(workQueue, n)
	for _, u := range w.receive().Units {
		targets = append(targets, u.Messages[0].Conversation)
		w.want(model.Released, release(u))
	}
	w.close()
	e.equal("conversations", len(targets), n)
	return targets
}

func endedUncertainHides(e *env) {
	e.dialog.say(e.dialog.begin(), "c0")
	e.dialog.say(e.dialog.begin(), "c1")
	w := e.open(workQueue, 1)
	e.equal("window", names(w.window(0, 2)), "[c0 c1]")
	e.expire() // the host dies with two units in one slot, so both attempts are uncertain
	e.dialog.end(e.dialog.target("c0"), 0)
	e.dialog.end(e.dialog.target("c1"), 0)
	e.send(workQueue, "m")
	e.open(workQueue, 1).one("m")
}

func expiredHide(e *env) {
	for range 3 {
		if _, err := e.h.Broker.Send(e.ctx, plainQueue, broker.Outgoing{Body: []byte("old"), TTL: time.Second}); err != nil {
			e.t.Fatal(err)
		}
	}
	e.send(plainQueue, "m")
	w := e.open(plainQueue, 4)
	for _, u := range w.receive().Units {
		w.want(model.Released, release(u)) // all now wait as released messages
	}
	e.advance(2 * time.Second)
	w.close()
	e.open(plainQueue, 1).one("m")
}

func endedHides(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, numbered("m", 5)...)
	e.send(workQueue, "p")
	e.dialog.end(e.dialog.target("m0"), 0)
	w := e.open(workQueue, 1)
	w.one("p") // one slot suffices to get past the five messages of the ended conversation
}

func waitingHides(e *env) {
	e.sendSession(workQueue, "a", numbered("m", 6)...)
	e.send(workQueue, "p")
	w := e.open(workQueue, 1)
	w.one("m0")
	v := e.open(workQueue, 1)
	v.one("p") // one slot suffices to get past five messages that move to backlogs
}

func timerAlone(e *env) {
	c, _ := e.dialog.timerScene()
	e.dialog.end(c, 12)
	e.advance(2 * time.Second)
	e.open(workQueue, 1).one("Timer")
}

func unknownAndEmpty(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m")
	h := e.dialog.target("m")
	e.equal("drained", e.drainAll(workQueue), "[m]")
	got, err := e.h.Broker.Receive(e.ctx, workQueue, model.ReceiveOptions{Max: 1, Top: 1, Conversation: h})
	e.equal("known and empty", []any{len(got), err}, "[0 <nil>]")
	other := e.dialog.begin() // lives on another queue
	for _, bad := range []string{other, h[:len(h)-1] + flip(h[len(h)-1]), "nonsense"} {
		_, err = e.h.Broker.Receive(e.ctx, workQueue, model.ReceiveOptions{Max: 1, Top: 1, Conversation: bad})
		e.wantErr("receive on "+bad, err, broker.ErrUnknownConversation)
	}
	_, err = e.h.Broker.Receive(e.ctx, workQueue, model.ReceiveOptions{Max: 1, Top: 1, Group: "6d0b9a2e-3f5c-4b60-9d1f-1c9b6f0a7e55"})
	e.wantErr("receive of an unknown group", err, broker.ErrUnknownGroup)
	_, err = e.h.Broker.Receive(e.ctx, "nowhere", model.ReceiveOptions{Max: 1, Top: 1})
	e.wantErr("receive from an unknown queue", err, broker.ErrUnknownEntity)
}

func waitFirst(e *env) {
	began := time.Now()
	got, err := e.h.Broker.Receive(e.ctx, plainQueue, model.ReceiveOptions{Max: 1, Top: 1, Wait: 500 * time.Millisecond})
	took := time.Since(began)
	e.equal("empty", []any{len(got), err}, "[0 <nil>]")
	if took < 500*time.Millisecond {
		e.t.Fatalf("waited %v, want at least 500 ms", took)
	}
	type answer struct {
		got []model.Delivery
		err error
	}
	done := make(chan answer, 1)
	go func() {
		got, err := e.h.Peer.Receive(e.ctx, plainQueue, model.ReceiveOptions{Max: 1, Top: 1, Wait: 30 * time.Second})
		done <- answer{got, err}
	}()
	e.until("a waiting receiver sleeps", func() bool { return e.snapshot(plainQueue).Asleep })
	e.send(plainQueue, "m")
	select {
	case a := <-done:
		e.equal("woken", []any{len(a.got), a.err}, "[1 <nil>]")
	case <-time.After(25 * time.Second):
		e.t.Fatalf("the waiting receiver was not woken")
	}
}

func offEndsWait(e *env) {
	done := make(chan error, 1)
	ctx, cancel := context.WithCancel(e.ctx)
	defer cancel()
	go func() {
		_, err := e.h.Peer.Receive(ctx, workQueue, model.ReceiveOptions{Max: 1, Top: 1, Wait: 30 * time.Second})
		done <- err
	}()
	e.until("a waiting receiver sleeps", func() bool { return e.snapshot(workQueue).Asleep })
	e.status(workQueue, broker.QueueOff)
	select {
	case err := <-done:
		e.wantErr("wait on a queue that is turned off", err, broker.ErrQueueDisabled)
	case <-time.After(25 * time.Second):
		e.t.Fatalf("the waiting receiver did not hear that the queue is off")
	}
	_, err := e.h.Broker.Receive(e.ctx, workQueue, model.ReceiveOptions{Max: 1, Top: 1})
	e.wantErr("receive from a queue that is off", err, broker.ErrQueueDisabled)
}

func topOneGroup(e *env) {
	a, b := e.dialog.begin(), e.dialog.begin()
	for i := range 3 {
		e.dialog.say(a, numbered("a", 3)[i])
		e.dialog.say(b, numbered("b", 3)[i])
	}
	w := e.open(workQueue, 1)
	w.top = 100
	first := w.one("a0", "a1", "a2")
	w.commit(first)
	got, err := e.h.Broker.Receive(e.ctx, workQueue, model.ReceiveOptions{Max: 1, Top: 100})
	e.equal("the other group", []any{deliveryNames(got), err}, "[[b0 b1 b2] <nil>]")
}

func pickConversation(e *env) {
	a, b := e.dialog.sharedGroup()
	got, err := e.h.Broker.Receive(e.ctx, homeQueue, model.ReceiveOptions{Max: 1, Top: 10, Conversation: b})
	e.equal("only that conversation", []any{deliveryNames(got), err}, "[[b0 b1] <nil>]")
	other, err := e.h.Broker.Receive(e.ctx, homeQueue, model.ReceiveOptions{Max: 1, Top: 10, Conversation: a})
	e.equal("its group is held", []any{len(other), err}, "[0 <nil>]")
	for _, d := range got {
		if _, err := e.h.Broker.Settle(e.ctx, homeQueue, d.Token, commit(d.Unit)); err != nil {
			e.t.Fatalf("settle: %v", err)
		}
	}
	e.equal("the rest", e.drainAll(homeQueue), "[a0 a1]")
}
