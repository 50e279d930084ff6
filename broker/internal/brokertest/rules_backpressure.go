package brokertest

import (
	"fmt"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// backpressureRules test queues that are held back because their sends have no room.
var backpressureRules = slices.Concat(forEachConsumer([]consumerTest{
	{"a send to a full queue waits in order, and holds its sender back (FC-7)", func(e *env, take consumer) {
		e.waitingSender(take)
		e.equal("held back", []any{len(take(4)), e.queue(plainQueue).Holds}, "[0 [{full_target sink}]]")
		e.equal("first", rowNames(e.drainAll(sinkQueue)), "[a0 a1]")
		e.advance(time.Second)
		e.equal("while a send still waits", len(take(4)), 0)
		e.equal("next", rowNames(e.drainAll(sinkQueue)), "[a2 a3]")
		e.advance(time.Second)
		e.equal("last", rowNames(e.drainAll(sinkQueue)), "[a4]")
		q := e.queue(plainQueue)
		e.equal("afterwards", []any{q.Holds, q.Counts.TransferDeadLetter, q.Blocked}, "[[] 0 []]")
		told := e.events(plainQueue, "held_back")
		e.equal("events", []any{len(told), told[0].Fields["reason"], told[0].Fields["target"]}, "[1 full_target sink]")
		e.audit()
	}},
	{"a queue resumes with one unit, and gets one more for each commit (FC-7)", func(e *env, take consumer) {
		e.waitingSender(take)
		e.quota(sinkQueue, 0)
		e.advance(time.Second)
		first := take(4)
		e.equal("at first", []int{len(first), len(take(4))}, "[1 0]")
		first[0]()
		e.equal("after a commit", len(take(4)), 2)
		e.advance(time.Second)
		e.equal("a second later", len(take(4)), 4)
	}},
	{"transfer dead letters beyond its max_size leave a queue one unit at a time, while the target is half empty (FC-8)", func(e *env, take consumer) {
		e.quota(plainQueue, 100)
		e.quota(sinkQueue, 100)
		e.send(plainQueue, numbered("m", 8)...)
		take(1)[0](rows(sinkQueue, "a", 4)...)
		e.advance(time.Second)
		e.equal("at its max_size", []any{e.queue(plainQueue).Counts.TransferDeadLetter, e.queue(plainQueue).Holds}, "[2 []]")
		take(1)[0](rows(sinkQueue, "b", 1)...)
		e.advance(time.Second)
		e.equal("beyond it", []any{len(take(4)), e.queue(plainQueue).Holds}, "[0 [{transfer_dead_letters sink}]]")
		target := e.open(sinkQueue, 1)
		target.commit(target.receive().Units[0])
		e.advance(time.Second)
		one := take(4)
		e.advance(time.Second)
		e.equal("once the target is half empty", []int{len(one), len(take(4))}, "[1 0]")
		one[0](rows(sinkQueue, "c", 1)...)
		e.advance(time.Second)
		e.equal("when it is full again", []int64{int64(len(take(4))), e.queue(plainQueue).Counts.TransferDeadLetter}, "[0 3]")
		_, err := e.h.Broker.Purge(e.ctx, transferPath)
		e.must(err)
		e.keepFor(2 * time.Second)
		e.equal("after a purge", []any{len(take(4)), e.queue(plainQueue).Holds}, "[4 []]")
	}},
}), []test{
	{"what an operator does to a full target or to the setting ends the wait (FC-7)", func(e *env) {
		for _, act := range []struct {
			name        string
			do          func()
			deadLetters int64
		}{
			{"raise max_size", func() { e.quota(sinkQueue, 1000) }, 0},
			{"purge twice", func() {
				for range 2 {
					_, err := e.h.Broker.Purge(e.ctx, sinkQueue)
					e.must(err)
					e.advance(time.Second)
				}
			}, 0},
			{"stop waiting", func() { e.alter(plainQueue, func(q *broker.QueueSettings) { q.WaitOnFullTarget = false }) }, 3},
			{"disable", func() { e.status(sinkQueue, broker.QueueDisabled) }, 3},
			{"delete and recreate", func() {
				e.must(e.h.Broker.DeleteQueue(e.ctx, sinkQueue))
				e.apply(broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue(sinkQueue, false)}})
			}, 0},
			{"delete", func() { e.must(e.h.Broker.DeleteQueue(e.ctx, sinkQueue)) }, 3},
		} {
			e.status(sinkQueue, broker.QueueActive)
			for _, path := range []string{sinkQueue, transferPath} {
				_, err := e.h.Broker.Purge(e.ctx, path)
				e.must(err)
			}
			e.waitingSender(e.tokenConsumer(plainQueue))
			e.equal("before", e.queue(plainQueue).Holds, "[{full_target sink}]")
			act.do()
			e.keepFor(2 * time.Second)
			q := e.queue(plainQueue)
			e.equal(act.name, []any{q.Holds, q.Counts.Transmission, q.Counts.TransferDeadLetter}, []any{"[]", 0, act.deadLetters})
			e.equal(act.name+": delivered", len(e.drainAll(plainQueue)), 7)
		}
	}},
	{"a queue stays held back until every target has taken its sends (FC-7)", func(e *env) {
		take := e.readerConsumer(plainQueue)
		e.quota(workQueue, 100)
		e.waitingSender(take, rows(workQueue, "b", 3)...)
		e.quota(sinkQueue, 0)
		e.advance(time.Second)
		e.equal("for the other", []any{len(take(1)), e.queue(plainQueue).Holds}, "[0 [{full_target work}]]")
	}},
	{"a queue that is full of its own rejected sends takes them back (FC-8)", func(e *env) {
		e.quota(plainQueue, 100)
		e.send(plainQueue, numbered("m", 1)...)
		e.readerConsumer(plainQueue)(1)[0](rows(plainQueue, "o", 5)...)
		dead, err := e.h.Broker.Peek(e.ctx, transferPath, 0, 10)
		e.must(err)
		e.equal("enough to fill it", len(dead) >= 3, true)
		for i := range dead {
			_, err := e.h.Broker.Resubmit(e.ctx, transferPath, dead[i].SequenceNumber)
			e.must(err)
		}
		e.keepFor(2 * time.Second)
		e.equal("delivered", rowNames(e.drainAll(plainQueue)), "[o0 o1 o2 o3 o4]")
	}},
	{"a send to the queue itself, and one that can never fit, do not wait (FC-7)", func(e *env) {
		take := e.readerConsumer(plainQueue)
		e.quota(plainQueue, 100)
		e.waitingSender(take, rows(plainQueue, "own", 2)...)
		e.equal("its own", e.queue(plainQueue).Counts.TransferDeadLetter, 1)
		e.alter(sinkQueue, func(q *broker.QueueSettings) { q.MaxSize, q.MaxMessageSize = rowSize-1, rowSize-1 })
		e.advance(time.Second)
		e.equal("too large", e.queue(plainQueue).Counts.TransferDeadLetter, 4)
	}},
	{"a long transmission holds back a queue that waits for its targets (FC-7)", func(e *env) {
		e.alter(plainQueue, func(q *broker.QueueSettings) { q.WaitOnFullTarget = true })
		e.status(sinkQueue, broker.QueueOff)
		e.send(plainQueue, numbered("m", 4)...)
		take := e.readerConsumer(plainQueue)
		take(1)[0](rows(sinkQueue, "a", 1000)...)
		take(1)[0](rows(sinkQueue, "b", 1)...)
		e.equal("held back", []any{len(take(2)), e.queue(plainQueue).Holds}, "[0 [{transmission sink}]]")
		e.status(sinkQueue, broker.QueueActive)
		e.transmitAll(plainQueue)
		e.status(sinkQueue, broker.QueueOff)
		take(1)[0](slices.Repeat([]model.Effect{largeSend(sinkQueue)}, 22)...)
		e.equal("by its bytes", len(take(1)), 0)
	}},
	{"a target that is disabled or deleted holds its sender back until it is there again (FC-8)", func(e *env) {
		e.quota(plainQueue, 100)
		e.send(plainQueue, numbered("m", 3)...)
		take := e.readerConsumer(plainQueue)
		e.status(sinkQueue, broker.QueueDisabled)
		take(1)[0](rows(sinkQueue, "a", 3)...)
		e.keepFor(2 * time.Second)
		e.equal("disabled", len(take(1)), 0)
		e.must(e.h.Broker.DeleteQueue(e.ctx, sinkQueue))
		e.advance(time.Second)
		e.equal("deleted", len(take(1)), 0)
		e.apply(broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue(sinkQueue, false)}})
		e.advance(time.Second)
		one := take(2)
		e.equal("recreated", len(one), 1)
		one[0]()
		e.quota(plainQueue, 1000)
		e.keepFor(2 * time.Second)
		e.equal("with a larger max_size", e.queue(plainQueue).Holds, "[]")
	}},
	{"transfer dead letters hold back no queue of a cycle (FC-8)", func(e *env) {
		next := map[string]string{plainQueue: sinkQueue, sinkQueue: plainQueue}
		for queue := range next {
			e.quota(queue, 100)
			e.send(queue, numbered("m", 4)...)
		}
		for range 4 {
			for _, queue := range []string{plainQueue, sinkQueue} {
				e.keepFor(2 * time.Second)
				take := e.tokenConsumer(queue)
				if got := take(1); len(got) > 0 {
					got[0](rows(next[queue], "a", 5)...)
				}
			}
		}
		for queue := range next {
			e.keepFor(2 * time.Second)
			e.drainAll(queue)
			q := e.queue(queue)
			e.equal(queue, []any{q.Counts.Ready, q.Holds, q.Counts.TransferDeadLetter > 2}, "[0 [] true]")
		}
	}},
	{"a queue that forwards cannot wait for its target (FC-7)", func(e *env) {
		q := broker.DefaultQueue("new", false)
		q.ForwardTo, q.WaitOnFullTarget = sinkQueue, true
		_, err := e.h.Broker.Apply(e.ctx, broker.Definitions{Queues: []broker.QueueSettings{q}}, false)
		e.wantErr("apply", err, broker.ErrInvalid)
	}},
})

// fullStoreRules test queues whose commits would fill a full store further.
var fullStoreRules = forEachConsumer([]consumerTest{
	{"a queue that adds more than it frees gets one unit at a time, while its target is empty (FC-9)", func(e *env, take consumer) {
		e.send(plainQueue, numbered("m", 8)...)
		e.h.Full(true)
		defer e.h.Full(false)
		take(1)[0](rows(sinkQueue, "a", 1)...)
		take(1)[0](largeSend(sinkQueue))
		e.advance(time.Second)
		e.equal("held back", []any{len(take(4)), e.queue(plainQueue).Holds}, "[0 [{redis_full sink}]]")
		e.equal("the target drains", len(e.drainAll(sinkQueue)), 2)
		e.advance(time.Second)
		one := take(4)
		e.equal("once it is empty", []int{len(one), len(take(4))}, "[1 0]")
		one[0](largeSend(sinkQueue))
		e.advance(time.Second)
		e.equal("afterwards", len(take(4)), 0)
		e.h.Full(false)
		e.keepFor(2 * time.Second)
		e.equal("with room", []any{len(take(4)), e.queue(plainQueue).Holds}, "[4 []]")
	}},
	{"a queue whose state grows stops, even if it is empty, and one whose state does not goes on (FC-9)", func(e *env, take consumer) {
		put := func(keys ...string) (effects []model.Effect) {
			for _, key := range keys {
				effects = append(effects, model.Effect{Kind: model.EffectPutState, Key: key, Value: make([]byte, largeSize)})
			}
			return effects
		}
		e.sendSession(plainQueue, "cart", numbered("m", 4)...)
		take(1)[0](put(numbered("a", 12)...)...)
		e.h.Full(true)
		defer e.h.Full(false)
		take(1)[0](put(numbered("a", 12)...)...)
		take(1)[0](put(numbered("b", 6)...)...)
		e.equal("replaced, and grown a little", e.queue(plainQueue).Holds, "[]")
		later := model.Effect{Kind: model.EffectSendTo, Queue: plainQueue, Message: broker.Outgoing{Delay: 5 * time.Second}}
		take(1)[0](append(put(numbered("c", 6)...), later)...)
		e.keepFor(7 * time.Second)
		e.equal("grown", []any{len(take(1)), e.queue(plainQueue).Holds}, "[0 [{redis_full plain}]]")
		e.h.Full(false)
		e.keepFor(2 * time.Second)
		e.equal("with room", len(take(1)), 1)
	}},
	{"a queue that feeds itself stops (FC-9)", func(e *env, take consumer) {
		e.send(plainQueue, "m")
		e.h.Full(true)
		defer e.h.Full(false)
		take(1)[0](largeSend(plainQueue), largeSend(plainQueue))
		e.keepFor(2 * time.Second)
		e.equal("held back", []any{len(take(1)), e.queue(plainQueue).Holds}, "[0 [{redis_full plain}]]")
	}},
	{"a queue that frees more than it adds drains, although single commits add more (FC-9)", func(e *env, take consumer) {
		for range 3 {
			e.fill(plainQueue, "", 2*largeSize)
			e.send(plainQueue, "small")
		}
		e.h.Full(true)
		defer e.h.Full(false)
		for range 3 {
			take(1)[0](sendTo(sinkQueue, "small"))
			take(1)[0](largeSend(sinkQueue))
			e.equal("holds", e.queue(plainQueue).Holds, "[]")
		}
	}},
})

// consumer receives up to n messages, and returns a function that commits each.
type consumer func(n int) []func(effects ...model.Effect)

// consumerTest gets a consumer of plainQueue.
type consumerTest struct {
	name string
	run  func(*env, consumer)
}

func forEachConsumer(tests []consumerTest) (all []test) {
	for _, t := range tests {
		all = append(all,
			test{"with a reader, " + t.name, func(e *env) { t.run(e, e.readerConsumer(plainQueue)) }},
			test{"with lock tokens, " + t.name, func(e *env) { t.run(e, e.tokenConsumer(plainQueue)) }})
	}
	return all
}

func (e *env) readerConsumer(queue string) consumer {
	w := e.openWith(e.h.Broker, queue, model.ReaderOptions{Slots: 1, Limit: 1000, Lease: time.Minute})
	return func(n int) (commits []func(...model.Effect)) {
		for _, u := range w.window(0, n) {
			commits = append(commits, func(effects ...model.Effect) { w.commit(u, effects...) })
		}
		return commits
	}
}

func (e *env) tokenConsumer(queue string) consumer {
	return func(n int) (commits []func(...model.Effect)) {
		got, err := e.h.Broker.Receive(e.ctx, queue, model.ReceiveOptions{Max: n, Top: 1})
		e.must(err)
		for _, d := range got {
			commits = append(commits, func(effects ...model.Effect) {
				e.token.settle(queue, d.Token, commit(d.Unit, effects...), model.Committed)
			})
		}
		return commits
	}
}

// waitingSender leaves plainQueue with seven messages, and with three rows that wait for sinkQueue, which holds two.
func (e *env) waitingSender(take consumer, further ...model.Effect) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.WaitOnFullTarget = true })
	e.quota(sinkQueue, 2*rowSize)
	e.send(plainQueue, numbered("m", 8)...)
	take(1)[0](append(rows(sinkQueue, "a", 5), further...)...)
	e.advance(time.Second)
}

const (
	rowSize   = 50
	largeSize = 100_000
)

// rows are n sends of rowSize bytes, which begin with the prefix and their number.
func rows(queue, prefix string, n int) (sends []model.Effect) {
	for _, name := range numbered(prefix, n) {
		sends = append(sends, model.Effect{Kind: model.EffectSendTo, Queue: queue, Message: broker.Outgoing{Body: fmt.Appendf(nil, "%-*s", rowSize, name)}})
	}
	return sends
}

func rowNames(bodies []string) []string {
	for i := range bodies {
		bodies[i] = bodies[i][:2]
	}
	return bodies
}

func largeSend(queue string) model.Effect {
	return model.Effect{Kind: model.EffectSendTo, Queue: queue, Message: broker.Outgoing{Body: make([]byte, largeSize)}}
}
