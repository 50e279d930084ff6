package brokertest

import (
	"fmt"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// route is a way from a handler of plainQueue to a queue that keeps messages.
type route struct {
	name   string
	define func(e *env) (first, last string)
}

var routes = []route{
	{"a forward", func(e *env) (first, last string) {
		e.chain("old", "new")
		return "old", "new"
	}},
	{"three forwards", func(e *env) (first, last string) {
		e.chain("a", "b", "c", "d")
		return "a", "d"
	}},
	{"a topic", func(e *env) (first, last string) {
		e.topic(broker.Topic{}, sub("slow"), sub("unbounded"))
		return newsTopic, path("slow")
	}},
	{"a forward, a topic and a subscription that forwards", func(e *env) (first, last string) {
		on, old := sub("on"), broker.DefaultQueue("old", false)
		on.ForwardTo, old.ForwardTo = sinkQueue, newsTopic
		e.topic(broker.Topic{}, on)
		e.apply(broker.Definitions{Queues: []broker.QueueSettings{old}})
		return "old", sinkQueue
	}},
}

// onEachRoute gives a test a plainQueue that waits, and a route whose last queue holds two rows.
func onEachRoute(name string, run func(e *env, first, last string)) (all []test) {
	for _, r := range routes {
		all = append(all, test{"behind " + r.name + ", " + name, func(e *env) {
			first, last := r.define(e)
			e.setWait(plainQueue)
			e.quota(last, 2*rowSize)
			run(e, first, last)
		}})
	}
	return all
}

// routedBackpressureRules test sends that wait for room behind forwards and topics, and how they share it.
var routedBackpressureRules = slices.Concat(
	onEachRoute("a full queue holds the sender back, and its sends arrive in order (FC-10)", func(e *env, first, last string) {
		e.send(plainQueue, numbered("m", 4)...)
		take := e.readerConsumer(plainQueue)
		take(1)[0](rows(first, "a", 4)...)
		e.keepFor(5 * time.Second)
		for _, prefix := range []string{"b", "c", "d"} { // each queue on the way may take one more commit before it finds the next one full
			if got := take(1); len(got) > 0 {
				got[0](rows(first, prefix, 1)...)
			} else {
				break
			}
			e.keepFor(5 * time.Second)
		}
		e.equal("held back", e.queue(plainQueue).Holds, "[{full_target "+first+"}]")
		want := []string{"a0", "a1", "a2", "a3", "b0", "c0", "d0"}[:7-e.queue(plainQueue).Counts.Ready]
		e.equal("arrived", e.drainSlowly(last, len(want)), want)
		e.keepFor(3 * time.Second)
		e.equal("afterwards", []any{e.queue(plainQueue).Holds, e.queue(first).Holds, e.queue(first).Blocked}, "[[] [] []]")
		e.audit()
	}),
	onEachRoute("a delayed send waits for room when it is due (FC-10)", func(e *env, first, last string) {
		e.send(plainQueue, "m")
		e.readerConsumer(plainQueue)(1)[0](delayed(rows(first, "a", 5), 2*time.Second)...)
		e.keepFor(8 * time.Second)
		e.equal("arrived", e.drainSlowly(last, 5), "[a0 a1 a2 a3 a4]")
	}),
	onEachRoute("a large send gets in between the small ones of a busy sender (FC-11)", func(e *env, first, last string) {
		e.overtakesFlood(first, last)
	}),
	roomRules,
	[]test{
		{"a large send gets in between the small ones of a busy sender (FC-11)", func(e *env) {
			e.setWait(plainQueue)
			e.quota(sinkQueue, 2*rowSize)
			e.overtakesFlood(sinkQueue, sinkQueue)
		}},
		{"no send from outside takes the room of one that waits, until that is gone (FC-11)", func(e *env) {
			e.waitsWithDoubleRow()
			e.wantErr("while it waits", e.sized(sinkQueue, 10), broker.ErrQuota)
			e.alter(workQueue, func(q *broker.QueueSettings) { q.WaitOnFullTarget = false })
			e.keepFor(7 * time.Second)
			e.wantErr("once it is a dead letter", e.sized(sinkQueue, 10), nil)
		}},
		{"a send for which dead letters leave no room reserves none (FC-11)", func(e *env) {
			e.waitsWithDoubleRow()
			w := e.open(sinkQueue, 1)
			w.want(model.DeadLettered, deadLetter(w.receive().Units[0]))
			e.wantErr("send", e.sized(sinkQueue, 10), nil)
		}},
		{"a queue's send to itself may take reserved room (FC-11)", func(e *env) {
			e.waitsWithDoubleRow()
			e.readerConsumer(sinkQueue)(1)[0](rows(sinkQueue, "own", 1)...)
			e.equal("rejected", e.queue(sinkQueue).Counts.TransferDeadLetter, 0)
		}},
		{"a forward takes a mebibyte for a queue that is off, and then holds the sender back (FC-10)", func(e *env) {
			e.chain("old", "new")
			e.status("new", broker.QueueOff)
			e.setWait(plainQueue)
			e.send(plainQueue, "m")
			e.readerConsumer(plainQueue)(1)[0](slices.Repeat([]model.Effect{largeSend("old")}, 13)...)
			e.keepFor(2 * time.Second)
			e.equal("taken", []any{e.queue("old").Counts.Transmission, e.queue(plainQueue).Holds}, "[10 [{full_target old}]]")
			e.status("new", broker.QueueActive)
			e.keepUntil("all arrive", func() bool { return e.queue("new").Counts.Ready == 13 })
		}},
		{"an empty forward takes a send above a mebibyte (FC-10)", func(e *env) {
			e.chain("old", "new")
			for _, queue := range []string{plainQueue, "old", "new"} {
				e.alter(queue, func(q *broker.QueueSettings) { q.MaxMessageSize = 2 << 20 })
			}
			e.setWait(plainQueue)
			e.send(plainQueue, "m")
			e.readerConsumer(plainQueue)(1)[0](model.Effect{Kind: model.EffectSendTo, Queue: "old", Message: broker.Outgoing{Body: make([]byte, 1<<20+1)}})
			e.keepFor(2 * time.Second)
			e.equal("arrived", []any{e.queue("new").Counts.Ready, e.queue(plainQueue).Holds}, "[1 []]")
		}},
		{"a forward dead-letters what did not come from a sender that waits (FC-10)", func(e *env) {
			e.chain("old", "new")
			e.quota("new", 2*rowSize)
			e.setWait(plainQueue)
			e.send(plainQueue, "m")
			e.readerConsumer(plainQueue)(1)[0](rows("old", "a", 2)...)
			e.keepFor(2 * time.Second)
			e.fill("old", "outside", rowSize)
			e.forwarded("old")
			e.equal("dead", messageIDs(e.dead("old")), "[outside]")
		}},
		{"a send arrives once if its transmitter dies and its queue is then held back (FC-7)", func(e *env) {
			e.setWait(plainQueue)
			faultyCalls(e, func(k int, keep func()) {
				e.send(plainQueue, numbered(fmt.Sprint(k, "m"), 2)...)
				commits := e.tokenConsumer(plainQueue)(2)
				e.status(sinkQueue, broker.QueueOff)
				commits[0](slices.Repeat([]model.Effect{largeSend(sinkQueue)}, 3)...)
				e.status(sinkQueue, broker.QueueActive)
				e.h.LoseCall(k, 100)
				keep()
				e.quota(sinkQueue, largeSize)
				commits[1](slices.Repeat([]model.Effect{largeSend(sinkQueue)}, 2)...)
				e.keepFor(6 * time.Second)
				e.quota(sinkQueue, 0)
				e.transmitAll(plainQueue)
				e.equal(fmt.Sprint("after a death at call ", k), len(e.drainAll(sinkQueue)), 5)
				e.keepFor(2 * time.Second)
			})
		}},
		{"a delay counts from the commit, however long its send waits (FC-12)", func(e *env) {
			e.setWait(plainQueue)
			e.quota(sinkQueue, rowSize*2)
			e.fill(sinkQueue, "old", rowSize*2)
			e.send(plainQueue, "m")
			e.readerConsumer(plainQueue)(1)[0](delayed(rows(sinkQueue, "a", 3), 8*time.Second)...)
			e.keepFor(5 * time.Second)
			e.drainAll(sinkQueue)
			e.keepFor(2 * time.Second)
			e.equal("after 7 s", e.drainAll(sinkQueue), "[]")
			e.advance(time.Second)
			e.equal("after 8 s", rowNames(e.drainAll(sinkQueue)), "[a0 a1]")
			e.keepFor(2 * time.Second)
			e.equal("one that is overdue", rowNames(e.drainAll(sinkQueue)), "[a2]")
			e.audit()
		}},
		{"a send whose delay ends in transmission arrives by hints alone, with no further wait (FC-12)", func(e *env) {
			e.status(sinkQueue, broker.QueueOff)
			e.send(plainQueue, "m")
			e.readerConsumer(plainQueue)(1)[0](delayed(rows(sinkQueue, "a", 1), time.Second)...)
			e.keepFor(2 * time.Second)
			e.status(sinkQueue, broker.QueueActive)
			e.h.Advance(time.Minute)
			for range 2 {
				e.h.Hints(true)
				e.keep()
			}
			e.h.Hints(false)
			e.equal("ready", e.queue(sinkQueue).Counts.Ready, 1)
			e.audit()
		}},
	})

func (e *env) setWait(queue string) {
	e.t.Helper()
	e.alter(queue, func(q *broker.QueueSettings) { q.WaitOnFullTarget = true })
}

func delayed(sends []model.Effect, delay time.Duration) []model.Effect {
	for i := range sends {
		sends[i].Message.Delay = delay
	}
	return sends
}

// sendDoubleRow has a handler of workQueue, which waits, send a row that needs all of its last queue.
func (e *env) sendDoubleRow(first string) {
	e.setWait(workQueue)
	e.send(workQueue, "m")
	e.readerConsumer(workQueue)(1)[0](model.Effect{Kind: model.EffectSendTo, Queue: first, Message: broker.Outgoing{Body: fmt.Appendf(nil, "%-*s", 2*rowSize, "XL")}})
	e.advance(time.Second)
}

// waitsWithDoubleRow leaves sinkQueue half full, and a send waiting that needs all of it.
func (e *env) waitsWithDoubleRow() {
	e.quota(sinkQueue, 2*rowSize)
	e.fill(sinkQueue, "old", rowSize)
	e.sendDoubleRow(sinkQueue)
}

// drainSlowly returns the names of the next count rows of a queue.
func (e *env) drainSlowly(queue string, count int) (names []string) {
	e.t.Helper()
	for i := 0; len(names) < count && i < 10*count; i++ {
		names = append(names, rowNames(e.drainAll(queue))...)
		e.advance(time.Second)
	}
	return names
}

// overtakesFlood consumes one row a second, while plainQueue sends more whenever it may. The double row must not wait for the end of those.
func (e *env) overtakesFlood(first, last string) {
	const rounds = 40
	e.send(plainQueue, numbered("m", rounds+1)...)
	flood, consume := e.tokenConsumer(plainQueue), e.open(last, 1)
	flood(1)[0](rows(first, "a", 4)...)
	e.keepFor(5 * time.Second)
	e.sendDoubleRow(first)
	for range rounds {
		for _, commit := range flood(1) {
			commit(rows(first, "b", 2)...)
		}
		for _, unit := range consume.window(0, 1) {
			if len(unit.Messages[0].Body) > rowSize {
				return
			}
			consume.commit(unit)
		}
		e.advance(time.Second)
	}
	e.t.Fatalf("the large send has not arrived; its queue has %+v", e.queue(workQueue).Counts)
}
