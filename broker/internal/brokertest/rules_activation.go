package brokertest

import (
	"encoding/json"
	"fmt"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// activationRules are the broker's part of activation (the AC rules): what a host may start, how much work there is for it, and the events of external
// activation. The host's part is tested in package host.
var activationRules = []test{
	{"a thousand messages of one group keep one reader working (AC-13)", oneGroupOneReader},
	{"readers of all hosts share the limit (AC-11)", sharedLimit},
	// Also covers AC-19: with external activation, an event signals that another reader would have work.
	{"one activation event until somebody receives (AC-20)", oneCall},
	{"an activation event that nobody follows is sent again (AC-20)", toldAgain},
	{"a receive that finds nothing keeps it quiet for 5 seconds (AC-10)", emptyKeepsQuiet},
	{"a further reader would have work (AC-10)", furtherReader},
	{"one group needs one reader (AC-13)", oneGroup},
	{"a receive from one conversation counts for nothing (AC-14)", fromOneConversation},
	{"no activation event while the queue is off, and one at once when it is on (AC-8)", func(e *env) {
		calling(e, workQueue)
		e.send(workQueue, "m")
		e.status(workQueue, broker.QueueReceiveDisabled)
		e.advance(2 * time.Minute)
		e.equal("off", calls(e, workQueue), 1)
		e.status(workQueue, broker.QueueActive)
		e.equal("on", calls(e, workQueue), 2)
	}},
	{"what waits already when activation is applied (AC-17)", func(e *env) {
		e.send(plainQueue, "m")
		calling(e, plainQueue)
		e.keep()
		e.equal("called", calls(e, plainQueue), 1)
		calling(e, plainQueue) // applying the same notification again changes nothing
		e.keep()
		e.equal("called", calls(e, plainQueue), 1)
	}},
	{"dialogs, timers and rollbacks need readers too (AC-9)", dialogsCall},
	{"scheduled messages need a reader when they are due (AC-9)", func(e *env) {
		calling(e, plainQueue)
		m := message("later")
		m.Delay = time.Minute
		if _, err := e.h.Broker.Send(e.ctx, plainQueue, m); err != nil {
			e.t.Fatal(err)
		}
		e.advance(59 * time.Second)
		e.equal("not yet", calls(e, plainQueue), 0)
		e.advance(time.Second)
		e.equal("due", calls(e, plainQueue), 1)
	}},
	{"what is parked needs no reader (AC-10)", func(e *env) {
		calling(e, workQueue)
		e.parking.session("m0", "m1")
		e.advance(2 * time.Minute)
		e.equal("parked", calls(e, workQueue), 1) // the only event is from the arrival of m0
		e.parking.resubmit(1)
		e.equal("goes on", calls(e, workQueue), 2)
	}},
	{"activation of an unknown queue is refused", func(e *env) {
		_, err := e.h.Broker.Apply(e.ctx, broker.Definitions{Notify: []broker.EventNotification{{Event: model.EventQueueActivation, Queue: "nowhere", To: homeSvc}}}, true)
		e.wantErr("apply", err, broker.ErrUnknownEntity)
	}},
}

// oneGroupOneReader runs five readers of two hosts on a thousand messages of one group.
func oneGroupOneReader(e *env) {
	const n = 1000
	e.sendSession(plainQueue, "g", numbered("m", n)...)
	var readers []*worker
	for i := range 5 {
		readers = append(readers, e.openAt([]Broker{e.h.Broker, e.h.Peer}[i%2], plainQueue, 2))
	}
	handled := 0
	for round := range n / 20 { // the readers take turns at holding the group
		w := readers[round%len(readers)]
		u := w.one(fmt.Sprint("m", handled))
		for _, o := range readers {
			o.none()
		}
		for range 19 {
			handled++
			u = w.settleTake(commit(u)).Units[0]
			e.equal("next", name(u.Messages[0]), fmt.Sprint("m", handled))
		}
		handled++
		w.commit(u)
	}
	for _, w := range readers {
		w.none()
	}
}

// sharedLimit opens readers at two hosts under a limit of seven slots.
func sharedLimit(e *env) {
	open := func(b Broker, want int) model.Reader {
		e.t.Helper()
		r, err := b.OpenReader(e.ctx, plainQueue, model.ReaderOptions{Slots: 4, Limit: 7})
		if err != nil {
			e.t.Fatal(err)
		}
		got := 0
		if r != nil {
			got = r.Slots()
		}
		e.equal("slots granted of 4", got, want)
		return r
	}
	for _, session := range numbered("g", 40) {
		e.sendSession(plainQueue, session, "m")
	}
	a, b := open(e.h.Broker, 4), open(e.h.Peer, 3)
	open(e.h.Broker, 0)
	open(e.h.Peer, 0)
	units := 0
	for _, r := range []model.Reader{a, b} {
		w := &worker{e: e, r: r, top: 1, slots: make([][]*model.Unit, r.Slots())}
		units += len(w.receive().Units)
	}
	e.equal("units at once", units, 7)
	if err := a.Close(e.ctx); err != nil {
		e.t.Fatal(err)
	}
	a = open(e.h.Peer, 4)
	e.expire() // both hosts are killed
	open(e.h.Broker, 4)
	open(e.h.Peer, 3)
	_, err := a.Turn(e.ctx, model.TurnRequest{Free: []int{0}, Empty: 1, Top: 1})
	e.wantErr(fmt.Sprint("a turn of ", a.Name(), ", which was reaped"), err, broker.ErrLockLost)
}

func oneCall(e *env) {
	calling(e, plainQueue)
	e.send(plainQueue, "p0")
	e.equal("at once", calls(e, plainQueue), 1)
	e.send(plainQueue, "p1")
	e.advance(30 * time.Second)
	e.equal("quiet", calls(e, plainQueue), 1)
	ev := e.events(plainQueue, model.EventQueueActivation)[0]
	e.equal("waiting", ev.Fields["ready"], 1)
	e.equal("received", e.drainAll(plainQueue), "[p0 p1]")
	e.advance(10 * time.Second)
	e.equal("nothing waits", calls(e, plainQueue), 1)
	e.send(plainQueue, "p2")
	e.equal("the next one", calls(e, plainQueue), 2)
	e.audit()
}

// calling turns on queue's activation events, which go to homeQueue.
func calling(e *env, queue string) {
	e.t.Helper()
	e.apply(broker.Definitions{Notify: []broker.EventNotification{{Event: model.EventQueueActivation, Queue: queue, To: homeSvc}}})
}

// calls returns how many activation events queue has emitted, each with its message.
func calls(e *env, queue string) int {
	e.t.Helper()
	e.transmitAll(queue)
	n := len(e.events(queue, model.EventQueueActivation))
	ms, err := e.h.Broker.Peek(e.ctx, homeQueue, 0, 1000)
	if err != nil {
		e.t.Fatal(err)
	}
	told := 0
	for _, m := range ms {
		var ev struct{ Type, Queue, Namespace string }
		if m.Type != "parley/EventNotification" {
			continue
		}
		if err := json.Unmarshal(m.Body, &ev); err != nil {
			e.t.Fatalf("%s: %v", m.Body, err)
		}
		if ev.Type == model.EventQueueActivation && ev.Queue == queue && ev.Namespace != "" {
			told++
		}
	}
	e.equal("messages and events", told, n)
	return n
}

func toldAgain(e *env) {
	calling(e, plainQueue)
	e.send(plainQueue, "p")
	e.advance(59 * time.Second)
	e.equal("quiet", calls(e, plainQueue), 1)
	e.advance(time.Second)
	e.equal("again", calls(e, plainQueue), 2)
	if _, err := e.h.Broker.Purge(e.ctx, plainQueue); err != nil {
		e.t.Fatal(err)
	}
	e.advance(5 * time.Minute)
	e.equal("nothing waits", calls(e, plainQueue), 2)
}

func emptyKeepsQuiet(e *env) {
	calling(e, plainQueue)
	w := e.open(plainQueue, 1)
	w.none()
	e.advance(2 * time.Second)
	w.none()
	e.send(plainQueue, "p")
	e.advance(4 * time.Second)
	e.equal("whoever looked 4 s ago may look again", calls(e, plainQueue), 0)
	e.advance(time.Second)
	e.equal("after 5 s", calls(e, plainQueue), 1)
}

// furtherReader checks that a busy reader with a backlog triggers an activation event, at most one every 5 s.
func furtherReader(e *env) {
	calling(e, plainQueue)
	e.send(plainQueue, numbered("p", 3)...)
	e.equal("the first", calls(e, plainQueue), 1)
	w := e.open(plainQueue, 1)
	u := w.one("p0")
	e.advance(4 * time.Second)
	e.equal("not yet", calls(e, plainQueue), 1)
	e.advance(time.Second)
	e.equal("another", calls(e, plainQueue), 2)
	w.commit(u)
	v := e.open(plainQueue, 3)
	e.equal("the other", names(v.receive().Units), "[p1 p2]") // this receive also finds the queue empty, for its third worker
	e.advance(9 * time.Second)
	e.equal("enough", calls(e, plainQueue), 2)
}

func oneGroup(e *env) {
	calling(e, plainQueue)
	e.sendSession(plainQueue, "a", numbered("m", 3)...)
	w := e.open(plainQueue, 1)
	w.one("m0")
	e.advance(9 * time.Second)
	e.equal("the others wait for the first", calls(e, plainQueue), 1)
	e.sendSession(plainQueue, "b", "n")
	e.equal("another group", calls(e, plainQueue), 2)
}

func fromOneConversation(e *env) {
	calling(e, workQueue)
	c := e.dialog.begin()
	e.dialog.say(c, "m0")
	h := e.dialog.target("m0")
	d, err := e.h.Broker.Receive(e.ctx, workQueue, model.ReceiveOptions{Max: 1, Top: 1, Conversation: h})
	if err != nil || len(d) != 1 {
		e.t.Fatalf("receive: %v, %v", d, err)
	}
	if _, err := e.h.Broker.Settle(e.ctx, workQueue, d[0].Token, model.Settlement{Verdict: model.VerdictCommit}); err != nil {
		e.t.Fatal(err)
	}
	e.dialog.say(c, "m1")
	e.advance(59 * time.Second)
	e.equal("nobody came for the rest", calls(e, workQueue), 1)
	e.advance(time.Second)
	e.equal("so it is told again", calls(e, workQueue), 2)
}

func dialogsCall(e *env) {
	calling(e, workQueue)
	c := e.dialog.begin()
	e.dialog.say(c, "m")
	e.equal("a dialog", calls(e, workQueue), 1)
	w := e.open(workQueue, 1)
	u := w.one("m")
	h := u.Messages[0].Conversation
	w.commit(u, arm(h, 20*time.Second))
	e.advance(20 * time.Second)
	e.equal("its timer", calls(e, workQueue), 2)
	w = e.open(workQueue, 1) // the first reader's lease has expired
	u = w.one("Timer")
	e.advance(6 * time.Second)
	w.fail(u)
	e.equal("a rollback", calls(e, workQueue), 3)
}
