package brokertest

import (
	"fmt"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
)

const tenantKey = "tenant"

// fairnessRules are about fair queues (FC).
var fairnessRules = []test{
	{"keys are served round robin, and a key's oldest first (FC-3)", func(e *env) {
		e.fair(plainQueue, broker.Fairness{})
		e.sendAs(plainQueue, "a", numbered("a", 4)...)
		e.sendAs(plainQueue, "b", "b0", "b1")
		e.send(plainQueue, "none")
		e.equal("order", e.drainAll(plainQueue), "[a0 b0 none a1 b1 a2 a3]")
	}},
	{"a quiet key does not wait for a backlog (FC-3)", func(e *env) {
		e.fair(plainQueue, broker.Fairness{})
		e.sendAs(plainQueue, "loud", numbered("l", 1500)...)
		e.sendAs(plainQueue, "quiet", "q")
		e.equal("first", names(e.open(plainQueue, 3).receive().Units), "[l0 q l1]")
	}},
	{"the key is the whole value of that one property (FC-3)", keyIsTheProperty},
	{"priority comes before fairness, and conversations keep their order (FC-3)", fairDialogs},
	{"whatever way a message arrives, it is indexed (FC-3)", fairArrivals},
	{"a receiver of the next session gets the next key's (FC-3)", func(e *env) {
		e.fair(plainQueue, broker.Fairness{})
		for _, id := range []string{"a0", "a1", "a2", "b0"} {
			e.sendAll(plainQueue, inSession(id, ofTenant(id[:1], id)))
		}
		var got []string
		for range 5 {
			got = append(got, e.receive(plainQueue, model.ReceiveOptions{NextSession: true})...)
		}
		e.equal("order", got, "[a0 b0 a1 a2]")
	}},
	{"a key at its limit blocks no other (FC-4)", func(e *env) {
		e.fair(plainQueue, broker.Fairness{MaxConcurrency: 2})
		e.sendAs(plainQueue, "a", numbered("a", 1200)...)
		w := e.open(plainQueue, 6)
		first := w.receive().Units
		e.equal("received", names(first), "[a0 a1]")
		e.sendAs(plainQueue, "b", "b0")
		w.one("b0")
		w.none()
		w.commit(first[0])
		e.equal("asleep with a free slot", e.snapshot(plainQueue).Asleep, false)
		w.one("a2")
	}},
	{"the slots of a dead host and of an expired lock are released (FC-4)", func(e *env) {
		e.fair(plainQueue, broker.Fairness{MaxConcurrency: 2})
		e.sendAs(plainQueue, "a", numbered("a", 3)...)
		e.open(plainQueue, 1).one("a0")
		e.token.take(plainQueue, 2, "a1")
		e.advance(2 * broker.DefaultLockDuration)
		e.equal("received", names(e.open(plainQueue, 3).receive().Units), "[a0 a1]")
	}},
	{"the slot of a message that others acknowledged is released (FC-4)", func(e *env) {
		e.fair(plainQueue, broker.Fairness{MaxConcurrency: 1})
		e.sendAs(plainQueue, "a", "a0", "a1")
		e.h.Acknowledge(plainQueue, e.open(plainQueue, 1).one("a0").Messages[0].Ref)
		e.expire()
		w := e.open(plainQueue, 1)
		w.commit(w.one("a0"))
		w.close()
		e.open(plainQueue, 1).one("a1")
	}},
	{"the limits of a key hold for a receiver that names a session (FC-4)", func(e *env) {
		e.fair(plainQueue, broker.Fairness{Rate: perSecond(1), Burst: 2})
		e.sendAll(plainQueue, inSession("s", ofTenant("a", "s0")), inSession("s", ofTenant("a", "s1")), inSession("s", ofTenant("a", "s2")),
			inSession("t", ofTenant("a", "t0")))
		e.equal("burst", e.receive(plainQueue, model.ReceiveOptions{Session: "s", Top: 3}), "[s0 s1]")
		e.equal("without a token", e.receive(plainQueue, model.ReceiveOptions{Session: "t"}), "[]")
		e.h.Advance(time.Second)
		e.equal("with one", e.receive(plainQueue, model.ReceiveOptions{Session: "t"}), "[t0]")
	}},
	{"raised limits apply to keys that are held back (FC-4)", raisedKeyLimits},
	{"an idle key leaves nothing in the store (FC-5)", idleKeysLeaveNothing},
	{"fairness can be set, changed and removed while messages wait (FC-6)", changedFairness},
	{"a lost consumer group or entry does not stop a fair queue (FC-6)", func(e *env) {
		e.fair(plainQueue, broker.Fairness{MaxConcurrency: 1})
		e.sendAs(plainQueue, "a", "a0", "a1", "a2")
		e.sendAs(plainQueue, "b", "b0")
		e.open(plainQueue, 1).one("a0")
		e.h.LoseGroup(plainQueue)
		e.keep()
		e.open(plainQueue, 1).close()
		e.keep()
		e.h.LoseEntry(plainQueue, e.stored(plainQueue, "a1").Ref)
		e.equal("order", e.drainAll(plainQueue), "[a0 b0 a2]")
		e.equal("keys", e.queue(plainQueue).FairKeys, 0)
	}},
}

// fair makes queue fair by tenantKey, unless f names another key.
func (e *env) fair(queue string, f broker.Fairness) {
	e.t.Helper()
	if f.Key == "" {
		f.Key = tenantKey
	}
	e.alter(queue, func(q *broker.QueueSettings) { q.Fairness = f })
}

// ofTenant is the message id with that tenant, or with none for "".
func ofTenant(tenant, id string) broker.Outgoing {
	out := message(id)
	if tenant != "" {
		out.Properties = map[string]string{tenantKey: tenant}
	}
	return out
}

func inSession(session string, out broker.Outgoing) broker.Outgoing {
	out.SessionID = session
	return out
}

func (e *env) sendAll(queue string, all ...broker.Outgoing) {
	e.t.Helper()
	if _, err := e.h.Broker.Send(e.ctx, queue, all...); err != nil {
		e.t.Fatalf("send to %s: %v", queue, err)
	}
}

func (e *env) sendAs(queue, tenant string, ids ...string) {
	e.t.Helper()
	all := make([]broker.Outgoing, len(ids))
	for i, id := range ids {
		all[i] = ofTenant(tenant, id)
	}
	e.sendAll(queue, all...)
}

// receive takes messages under lock tokens and returns their names.
func (e *env) receive(queue string, opt model.ReceiveOptions) []string {
	e.t.Helper()
	got, err := e.h.Broker.Receive(e.ctx, queue, opt)
	if err != nil {
		e.t.Fatalf("receive from %s: %v", queue, err)
	}
	return deliveryNames(got)
}

func keyIsTheProperty(e *env) {
	e.fair(plainQueue, broker.Fairness{Key: "a.b-c"})
	long := strings.Repeat("&", model.MaxFairKeySize-18) // the cut before the hash would split a two-byte character appended to this
	tail := "é" + strings.Repeat("x", 20)
	for _, properties := range []map[string]string{
		{"a.b-c": "7"}, {"a.b-c": "7", "0": "x", "z": "y"}, {"aXb-c": "7"}, {"a.b-cd": "7", "x": "a.b-c=7"}, {"a.b-c": long + tail + "1"}, {"a.b-c": long + tail + "2"},
	} {
		e.sendAll(plainQueue, broker.Outgoing{Properties: properties})
	}
	e.sendAll(plainQueue, broker.Outgoing{Properties: map[string]string{"a.b-c": "7"}, PropertyTypes: map[string]broker.PropertyType{"a.b-c": broker.PropertyInteger}})
	keys := e.queue(plainQueue).LargestKeys
	e.equal("how many keys", len(keys), 4)
	e.equal("keys", keys[:2], []broker.KeyBacklog{{Key: "7", Waiting: 3}, {Key: "", Waiting: 2}})
	for _, k := range keys[2:] {
		e.equal("a long key", []any{strings.HasPrefix(k.Key, long+"~"), len(k.Key) <= model.MaxFairKeySize, k.Waiting}, "[true true 1]")
	}
}

func fairDialogs(e *env) {
	e.fair(workQueue, broker.Fairness{MaxConcurrency: 1})
	say := func(tenant string, ids ...string) {
		handle := e.dialog.begin()
		for _, id := range ids {
			_, err := e.h.Broker.SendOn(e.ctx, handle, ofTenant(tenant, id))
			e.equal("send", err, nil)
		}
		e.transmitAll(homeQueue)
	}
	say("a", "a0", "a1")
	say("a", "a2")
	say("b", "b0")
	e.priority.set(broker.PriorityRule{Local: workSvc, Level: 9})
	say("c", "c0")
	say("c", "c1")
	e.equal("order", e.drainAll(workQueue), "[c0 c1 a0 b0 a1 a2]")
}

// fairArrivals delivers one message with its own key by each route, behind a backlog, and expects it among the first.
func fairArrivals(e *env) {
	e.fair(sinkQueue, broker.Fairness{})
	e.sendAs(sinkQueue, "resubmitted", "resubmitted")
	w := e.open(sinkQueue, 1)
	u := w.one("resubmitted")
	w.want(model.DeadLettered, deadLetter(u))
	e.sendAs(sinkQueue, "loud", numbered("l", 20)...)

	_, err := e.h.Broker.Resubmit(e.ctx, sinkQueue, u.Messages[0].SequenceNumber)
	e.equal("resubmit", err, nil)
	scheduled := ofTenant("scheduled", "scheduled")
	scheduled.Delay = time.Second
	e.sendAll(sinkQueue, scheduled)
	e.advance(time.Second)
	e.send(plainQueue, "cause")
	handler := e.open(plainQueue, 1)
	handler.commit(handler.one("cause"), model.Effect{Kind: model.EffectSendTo, Queue: sinkQueue, Message: ofTenant("sent", "sent")})
	e.transmitAll(plainQueue)
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.ForwardTo = sinkQueue })
	e.sendAs(plainQueue, "forwarded", "forwarded")
	e.transmitAll(plainQueue)
	e.equal("keys before a reader looks", e.queue(sinkQueue).FairKeys, 5)
	e.equal("first", names(e.open(sinkQueue, 5).receive().Units), "[l0 resubmitted scheduled sent forwarded]")

	subscription := broker.DefaultSubscription(newsTopic, "all")
	subscription.Fairness.Key = tenantKey
	e.apply(broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultTopic(newsTopic), subscription}})
	e.sendAs(newsTopic, "a", "a0", "a1")
	e.sendAs(newsTopic, "b", "b0")
	e.equal("keys of a subscription", e.queue(subscription.Name).LargestKeys, "[{a 2 0} {b 1 0}]")
}

func raisedKeyLimits(e *env) {
	e.fair(plainQueue, broker.Fairness{Rate: broker.Rate{Count: 1, Per: time.Hour}, Burst: 1})
	e.sendAs(plainQueue, "a", numbered("a", 6)...)
	w := e.open(plainQueue, 6)
	w.one("a0")
	e.fair(plainQueue, broker.Fairness{MaxConcurrency: 1})
	w.one("a1")
	e.fair(plainQueue, broker.Fairness{MaxConcurrency: 2})
	e.keep()
	w.one("a2")
	e.fair(plainQueue, broker.Fairness{})
	e.keep()
	e.equal("without limits", names(w.receive().Units), "[a3 a4 a5]")
}

func idleKeysLeaveNothing(e *env) {
	e.fair(plainQueue, broker.Fairness{MaxConcurrency: 1, Rate: perSecond(1), Burst: 1})
	round := func(keys int) int {
		for i := range keys {
			tenant, expiring := fmt.Sprint("t", i), ofTenant(fmt.Sprint("t", i), "expires")
			expiring.TTL = time.Second
			e.sendAll(plainQueue, ofTenant(tenant, "plain"), expiring, inSession(tenant, expiring), inSession(tenant, ofTenant(tenant, "purged")))
		}
		e.equal("committed", len(e.drainAll(plainQueue)), keys)
		e.advance(time.Second)
		_, err := e.h.Broker.Purge(e.ctx, plainQueue)
		e.equal("purge", err, nil)
		e.advance(5 * time.Second)
		e.equal("keys", e.queue(plainQueue).FairKeys, 0)
		records, _ := e.h.Usage()
		return records
	}
	after := round(5)
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.Fairness = broker.Fairness{} })
	without, _ := e.h.Usage()
	e.equal("records of an idle fair queue", after, without)
}

func changedFairness(e *env) {
	send := func(id, region string) {
		out := ofTenant(id[:1], id)
		if out.Properties["region"] = region; id == "a1" {
			out.SessionID = "s"
		}
		e.sendAll(plainQueue, out)
	}
	send("a0", "eu")
	send("a1", "eu")
	w := e.open(plainQueue, 2)
	for _, u := range w.receive().Units {
		w.want(model.Released, release(u))
	}
	send("a2", "us")
	send("a3", "us")
	send("b0", "eu")
	send("b1", "eu")
	e.fair(plainQueue, broker.Fairness{})
	e.equal("tenants", e.queue(plainQueue).LargestKeys, "[{a 4 0} {b 2 0}]")
	e.equal("by tenant", names(w.receive().Units), "[a0 b0]")
	e.fair(plainQueue, broker.Fairness{Key: "region"})
	e.equal("regions", e.queue(plainQueue).LargestKeys, "[{eu 2 2} {us 2 0}]")
	e.equal("by region", names(e.open(plainQueue, 2).receive().Units), "[a2 a1]")
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.Fairness = broker.Fairness{} })
	e.equal("without fairness", e.drainAll(plainQueue), "[a3 b1]")
	e.audit(plainQueue)
}
