package brokertest

import (
	"encoding/json"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// eventRules are about events, and those that are sent as messages.
var eventRules = []test{
	{"an event names things as they are named", func(e *env) {
		q := atOnce(broker.DefaultQueue("g:q%41", false))
		q.Poison.On = true
		e.apply(broker.Definitions{Queues: []broker.QueueSettings{q}})
		e.send(q.Name, "g:m")
		w := e.open(q.Name, 1)
		for range 5 {
			w.settle(failure(w.one("g:m")))
		}
		ev := e.events(q.Name, "queue_disabled")
		e.equal("events", len(ev), 1)
		e.equal("message id", ev[0].Fields["message_id"], "g:m")
	}},
	{"a notification is an ordinary message", notified},
	{"a notification comes once though the reply is lost", func(e *env) {
		watch(e)
		e.sendSession(workQueue, "m", "m")
		w := e.open(workQueue, 1)
		for range 4 {
			w.fail(w.one("m"))
		}
		u := w.one("m")
		e.h.LoseReply(0, 1)
		w.settle(failure(u))
		e.equal("status", e.queue(workQueue).Status, broker.QueueOff)
		e.equal("notified", len(e.drainAll("watch")), 1)
	}},
	{"a notification comes once though the watching queue is off", func(e *env) {
		watch(e)
		e.status("watch", broker.QueueOff)
		poison(e, "m")
		e.keepFor(10 * time.Second)
		e.equal("what a queue that is off took", e.queue("watch").Counts, broker.Counts{})
		e.status("watch", broker.QueueActive)
		e.keepFor(5 * time.Second)
		e.equal("notified", len(e.drainAll("watch")), 1)
		e.equal("transmission", e.queue(workQueue).Counts.Transmission, 0)
	}},
	{"a notification of a message that kills five hosts", func(e *env) {
		watch(e)
		e.sendSession(workQueue, "k", "KILL")
		e.equal("starts", crashes(e, workQueue, "KILL"), 5)
		e.equal("notified", len(e.drainAll("watch")), 1)
	}},
	{"events go on behind any of them", eventsGoOn},
	{"events asked for by queue, type and number", eventsAskedFor},
}

func notified(e *env) {
	watch(e)
	e.alter(workQueue, func(q *broker.QueueSettings) { q.MaxDelivery = 100 })
	c := e.dialog.begin()
	e.dialog.say(c, "bad")
	h := e.dialog.target("bad")
	w := e.open(workQueue, 1)
	for range 4 {
		w.fail(w.one("bad"))
	}
	w.want(model.QueueTurned, failure(w.one("bad")))
	v := e.open("watch", 1)
	u := v.receive().Units[0]
	var ev struct {
		Type, Queue, Reason string
		Rollbacks           int
		Handle              string `json:"conversation_handle"`
		Message             string `json:"message_id"`
		Last                string `json:"last_error"`
	}
	if err := json.Unmarshal(u.Messages[0].Body, &ev); err != nil {
		e.t.Fatalf("%s: %v", u.Messages[0].Body, err)
	}
	e.equal("event", []any{ev.Type, ev.Queue, ev.Reason, ev.Rollbacks, ev.Handle, ev.Message, ev.Last},
		[]any{"queue_disabled", workQueue, "poison", 5, h, "bad", "HandlerError: it broke"})
	v.commit(u)
	v.none()
	e.status(workQueue, broker.QueueActive)
	for range 4 {
		w.fail(w.one("bad"))
	}
	w.want(model.QueueTurned, failure(w.one("bad")))
	e.equal("again, one each time it goes off", len(e.drainAll("watch")), 1)
}

// watch has queue_disabled events of workQueue sent to a service of their own queue.
func watch(e *env) {
	e.t.Helper()
	e.apply(broker.Definitions{
		Queues:   []broker.QueueSettings{broker.DefaultQueue("watch", true)},
		Services: []broker.Service{{Name: "//t/Watch", Queue: "watch", Contracts: []string{broker.ContractDefault}}},
		Notify:   []broker.EventNotification{{Event: "queue_disabled", Queue: workQueue, To: "//t/Watch"}},
	})
}

func eventsGoOn(e *env) {
	manyEvents(e)
	all := told(e, broker.EventQuery{})
	e.equal("events", len(all), 80)
	e.equal("each once", len(slices.Compact(slices.Sorted(slices.Values(all)))), 80)
	for i, id := range all {
		e.equal("behind "+id, told(e, broker.EventQuery{After: id}), all[i+1:])
	}
	e.equal("the newest", told(e, broker.EventQuery{Last: 33}), all[47:])
	err := e.h.Broker.Events(e.ctx, broker.EventQuery{After: "yesterday"}, nil)
	e.wantErr("no id", err, broker.ErrInvalid)
}

// manyEvents emits events on two queues, alternately and, within one millisecond, simultaneously.
func manyEvents(e *env) {
	for range 20 {
		for _, q := range []string{workQueue, plainQueue} {
			e.status(q, broker.QueueDisabled)
			e.status(q, broker.QueueActive)
		}
	}
}

// told returns the IDs of the events that q asks for.
func told(e *env, q broker.EventQuery) []string {
	e.t.Helper()
	ids := []string{}
	if err := e.h.Broker.Events(e.ctx, q, func(ev broker.Event) bool { ids = append(ids, ev.ID); return true }); err != nil {
		e.t.Fatalf("events %+v: %v", q, err)
	}
	return ids
}

func eventsAskedFor(e *env) {
	manyEvents(e)
	e.equal("of a queue", len(told(e, broker.EventQuery{Queues: []string{workQueue}})), 40)
	e.equal("of a type", len(told(e, broker.EventQuery{Types: []string{"queue_enabled"}})), 40)
	q := broker.EventQuery{Queues: []string{workQueue}, Types: []string{"queue_enabled", "purged"}}
	both := told(e, q)
	q.Last = 3
	e.equal("both, the newest", told(e, q), both[17:])
	e.wantErr("unknown queue", e.h.Broker.Events(e.ctx, broker.EventQuery{Queues: []string{"nowhere"}}, nil), broker.ErrUnknownEntity)
}
