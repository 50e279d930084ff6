package brokertest

import (
	"fmt"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// Names of the entities that topic tests use.
const newsTopic = "news"

// topicRules are about topics, and what their subscriptions get.
var topicRules = []test{
	{"every subscription gets a copy of its own (RU-20)", func(e *env) {
		e.topic(broker.Topic{}, sub("a"), sub("b"))
		e.equal("numbers", e.send(newsTopic, "m0", "m1"), "[1 2]")
		e.equal("a", e.drainAll(path("a")), "[m0 m1]")
		w := e.open(path("b"), 1)
		for i := range 10 {
			u := w.one("m0")
			e.equal("delivery", u.Messages[0].DeliveryCount, i)
			w.settle(failure(u))
		}
		w.close()
		e.equal("b", e.drainAll(path("b")), "[m1]")
		e.equal("dead", deadOf(e, path("b")), "[m0 MaxDeliveryCountExceeded "+path("b")+"]")
		e.equal("a is not concerned", deadOf(e, path("a")), "[]")
		e.audit()
	}},
	{"a subscription without rules gets everything, and one whose rules are none gets nothing (RU-1)", func(e *env) {
		e.topic(broker.Topic{}, sub("all"), sub("none", []broker.Rule{}...))
		e.send(newsTopic, "m")
		e.equal("all", e.drainAll(path("all")), "[m]")
		e.equal("none", e.drainAll(path("none")), "[]")
	}},
	{"rules without an action make one copy, and each with one its own (RU-3)", func(e *env) {
		e.topic(broker.Topic{}, sub(
			"s",
			broker.Rule{Name: "r1", SQL: "n > 1"}, broker.Rule{Name: "r2", SQL: "n > 2"}, broker.Rule{Name: "r3"},
			broker.Rule{Name: "a1", Action: "SET n = n + 1"}, broker.Rule{Name: "a2", SQL: "n = 5", Action: "SET sys.Label = 'five'; REMOVE n"},
		), sub("other"))
		m := message("m")
		e.must(m.SetProperty("n", 5))
		e.sendTo(newsTopic, m)
		e.equal("copies", props(e, path("s"), "n", "RuleName"), "[5 <nil> 6 a1 <nil> a2]")
		e.equal("the others' copy is as it was sent (RU-4)", props(e, path("other"), "n", "RuleName"), "[5 <nil>]")
	}},
	{"what a rule cannot judge is a dead letter of the subscription, and its other rules go on (RU-18)", filterErrors},
	{"an action that makes a message too large makes a dead letter of it (DL-5)", func(e *env) {
		e.topic(broker.Topic{}, sub("s", broker.Rule{Name: "grow", Action: "SET x = x + x + x"}))
		m := message("m")
		e.must(m.SetProperty("x", strings.Repeat("x", 20_000)))
		e.sendTo(newsTopic, m)
		e.equal("dead", deadOf(e, path("s")), "[m RuleActionException "+path("s")+"]")
		e.equal("as it was sent", len(e.dead(path("s"))[0].Properties["x"]), 20_000)
	}},
	{"what no subscription wants is counted, and kept where the topic says so (BT-9)", unrouted},
	{"rules that have changed count for the next message, whoever sends it", changedRules},
	{"a topic message whose answer is lost is stored once (TX-4)", func(e *env) {
		e.topic(broker.Topic{}, sub("a"), sub("b"))
		e.send(newsTopic, "m0")
		e.h.LoseReply(0, 1)
		n := e.send(newsTopic, "m1")
		e.h.LoseCall(0, 1)
		e.equal("numbers", append(n, e.send(newsTopic, "m2")...), "[2 3]")
		for _, s := range []string{"a", "b"} {
			e.equal(s, e.drainAll(path(s)), "[m0 m1 m2]")
		}
	}},
	{"a scheduled message waits at the topic (SC-2)", scheduledAtTopic},
	{"a handler publishes with its commit, or not at all", handlerPublishes},
	{"the shortest time to live of message, topic and subscription counts (TL-1)", func(e *env) {
		short := sub("short")
		short.DefaultTTL = time.Minute
		e.topic(broker.Topic{}, short, sub("long"))
		e.alter(newsTopic, func(q *broker.QueueSettings) { q.DefaultTTL = time.Hour })
		e.living(newsTopic, 0, "none")
		e.living(newsTopic, time.Second, "own")
		e.equal("short", lives(e, path("short")), "[none 1m0s own 1s]")
		e.equal("long", lives(e, path("long")), "[none 1h0m0s own 1s]")
	}},
	{"sessions are handled in order in each subscription (SS-5)", func(e *env) {
		e.topic(broker.Topic{}, sub("a"), sub("b", broker.Rule{Name: "one", Action: "SET sys.SessionId = 'one'"}))
		e.sendSession(newsTopic, "s", "m0", "m1")
		e.sendSession(newsTopic, "t", "m2")
		for name, want := range map[string]string{"a": "[m0 m2]", "b": "[m0]"} {
			w := e.open(path(name), 4)
			us := w.receive().Units
			e.equal(name+" gives out (RU-5)", names(us), want)
			for _, u := range us {
				w.settle(release(u))
			}
			w.close()
		}
	}},
	{"copies that are too many for one call are all made, once (SE-1)", manyCopies},
	{"a disabled topic takes nothing, and its subscriptions can be drained (ES-2)", func(e *env) {
		e.topic(broker.Topic{}, sub("a"), sub("b"))
		e.send(newsTopic, "m0")
		e.status(path("b"), broker.QueueDisabled)
		e.send(newsTopic, "m1")
		e.status(newsTopic, broker.QueueDisabled)
		_, err := e.h.Broker.Send(e.ctx, newsTopic, message("m2"))
		e.wantErr("send to a disabled topic", err, broker.ErrQueueDisabled)
		e.equal("a", e.drainAll(path("a")), "[m0 m1]")
		_, err = e.h.Broker.Receive(e.ctx, path("b"), model.ReceiveOptions{})
		e.wantErr("receive from a disabled subscription", err, broker.ErrQueueDisabled)
		e.status(path("b"), broker.QueueActive)
		e.equal("b got what came meanwhile (ES-2)", e.drainAll(path("b")), "[m0 m1]")
	}},
	{"a topic that detects duplicates drops them for all its subscriptions (DD-4)", func(e *env) {
		q := broker.DefaultTopic(newsTopic)
		q.DetectDuplicates = true
		e.apply(broker.Definitions{Queues: []broker.QueueSettings{q, sub("a"), sub("b")}})
		e.send(newsTopic, "m0", "m1")
		e.send(newsTopic, "m0", "m2")
		for _, s := range []string{"a", "b"} {
			e.equal(s, e.drainAll(path(s)), "[m0 m1 m2]")
		}
	}},
	{"a subscription without room refuses the message for all, and a scheduled one waits for room (SE-5)", func(e *env) {
		small := sub("small")
		small.MaxMessageSize, small.MaxSize = 10, 10
		e.topic(broker.Topic{}, small, sub("other"))
		e.sendTo(newsTopic, broker.Outgoing{MessageID: "m0", Body: []byte("12345678")})
		late := broker.Outgoing{MessageID: "m1", Body: []byte("123")}
		late.Delay = time.Second
		e.sendTo(newsTopic, late)
		_, err := e.h.Broker.Send(e.ctx, newsTopic, broker.Outgoing{MessageID: "m2", Body: []byte("123")})
		e.wantErr("send", err, broker.ErrQuota)
		e.advance(time.Second)
		e.equal("waits", []any{e.queue(newsTopic).Counts.Ready, ids(e.snapshot(path("other")))}, "[1 [m0]]")
		e.must(e.h.Broker.DeleteMessage(e.ctx, path("small"), 1))
		e.keep()
		e.equal("small", ids(e.snapshot(path("small"))), "[m1]")
		e.equal("other", ids(e.snapshot(path("other"))), "[m0 m1]")
	}},
	{"a subscription that requires sessions makes a dead letter of what has none (SS-2)", func(e *env) {
		strict := sub("strict")
		strict.RequiresSession = true
		e.topic(broker.Topic{}, strict, sub("other"))
		e.send(newsTopic, "m0")
		e.sendSession(newsTopic, "s", "m1")
		e.equal("other", ids(e.snapshot(path("other"))), "[m0 m1]")
		e.equal("strict", ids(e.snapshot(path("strict"))), "[m1]")
		e.equal("dead", deadOf(e, path("strict")), "[m0 Session ID is null. "+path("strict")+"]")
	}},
	{"topics are not received from, subscriptions not sent to (EN-1)", func(e *env) {
		e.topic(broker.Topic{}, sub("a"))
		_, err := e.h.Broker.Receive(e.ctx, newsTopic, model.ReceiveOptions{})
		e.wantErr("receive", err, broker.ErrTopicReceive)
		_, err = e.h.Broker.OpenReader(e.ctx, newsTopic, model.ReaderOptions{Slots: 1})
		e.wantErr("open a reader", err, broker.ErrTopicReceive)
		_, err = e.h.Broker.Send(e.ctx, path("a"), message("m"))
		e.wantErr("send", err, broker.ErrSubscriptionSend)
		err = e.h.Broker.CheckEffect(e.ctx, nil, &model.Effect{Kind: model.EffectSendTo, Queue: path("a"), Message: message("m")})
		e.wantErr("send of a handler", err, broker.ErrSubscriptionSend)
	}},
	{"definitions of topics that cannot be are refused whole (EN-6)", refusedTopics},
	{"a topic goes when its subscriptions have gone (EN-3)", func(e *env) {
		before, _ := e.h.Usage()
		e.topic(broker.Topic{}, sub("a"), sub("b"))
		e.send(newsTopic, "m")
		e.wantErr("delete a topic with subscriptions", e.h.Broker.DeleteQueue(e.ctx, newsTopic), broker.ErrInUse)
		e.must(e.h.Broker.DeleteQueue(e.ctx, "news/subscriptions/a"))
		e.send(newsTopic, "n")
		e.equal("the other one goes on", e.drainAll(path("b")), "[m n]")
		e.must(e.h.Broker.DeleteQueue(e.ctx, path("b")))
		e.must(e.h.Broker.DeleteQueue(e.ctx, newsTopic))
		after, _ := e.h.Usage()
		e.equal("keys left", after-before <= 1, true) // one key may stay: the namespace's event stream
	}},
}

// sub returns a subscription of the topic news that retries at once. Without rules it gets everything.
func sub(name string, rules ...broker.Rule) broker.QueueSettings {
	q := atOnce(broker.DefaultSubscription(newsTopic, name))
	if rules != nil {
		q.Subscription.Rules = rules
	}
	return q
}

// path is the path of a subscription of the topic news.
func path(name string) string { return broker.FormatSubscriptionPath(newsTopic, name) }

// topic defines the topic news with subscriptions.
func (e *env) topic(t broker.Topic, subs ...broker.QueueSettings) {
	e.t.Helper()
	q := broker.DefaultTopic(newsTopic)
	q.Topic = &t
	e.apply(broker.Definitions{Queues: append([]broker.QueueSettings{q}, subs...)})
}

// must fails the test for an error.
func (b *base) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

// sendTo sends one message.
func (e *env) sendTo(queue string, m broker.Outgoing) {
	e.t.Helper()
	_, err := e.h.Broker.Send(e.ctx, queue, m)
	e.must(err)
}

// props are properties of all messages of a queue.
func props(e *env, queue string, names ...string) []any {
	e.t.Helper()
	ms, err := e.h.Broker.Peek(e.ctx, queue, 0, 100)
	e.must(err)
	var out []any
	for i := range ms {
		for _, n := range names {
			out = append(out, ms[i].Property(n))
		}
	}
	return out
}

// deadOf are the dead letters of a queue: what, why and from where.
func deadOf(e *env, queue string) []string {
	e.t.Helper()
	var out []string
	for _, d := range e.dead(queue) {
		out = append(out, d.MessageID, d.Dead.Reason, d.Dead.Source)
	}
	return out
}

func filterErrors(e *env) {
	drops := sub("drops", broker.Rule{Name: "size", SQL: "size > 8"})
	drops.Subscription.DropFailures = true
	e.topic(broker.Topic{}, sub("s", broker.Rule{Name: "bad", SQL: "size > 8"}, broker.Rule{Name: "good"}), drops, sub("other"))
	m := message("m")
	m.TTL = time.Hour
	e.must(m.SetProperty("size", "9"))
	e.sendTo(newsTopic, m)
	e.equal("s", e.drainAll(path("s")), "[m]")
	e.equal("other", e.drainAll(path("other")), "[m]")
	e.equal("drops", fmt.Sprint(e.drainAll(path("drops")), deadOf(e, path("drops"))), "[] []")
	e.equal("dead", deadOf(e, path("s")), "[m FilterException "+path("s")+"]")
	d := e.dead(path("s"))[0]
	if !strings.Contains(d.Dead.Description, "bad") || !strings.Contains(d.Dead.Description, "size") {
		e.t.Errorf("the description names neither rule nor property: %s", d.Dead.Description)
	}
	for _, sql := range []string{"size > 8", "size = '8'", "size = '9'"} {
		e.apply(broker.Definitions{Queues: []broker.QueueSettings{sub("s", broker.Rule{Name: "bad", SQL: sql}, broker.Rule{Name: "good"})}})
		if _, err := e.h.Broker.Resubmit(e.ctx, path("s"), d.SequenceNumber); sql == "size = '9'" {
			e.must(err)
		} else {
			e.wantErr("resubmit under the rule "+sql, err, broker.ErrNoSubscription)
		}
	}
	e.equal("resubmitted to its own subscription only (BT-4)", fmt.Sprint(e.drainAll(path("s")), e.drainAll(path("other"))), "[m] []")

	e.apply(broker.Definitions{Queues: []broker.QueueSettings{sub("s", broker.Rule{Name: "bad", SQL: "size > 8", Action: "REMOVE secret"})}})
	e.sendTo(newsTopic, m)
	d = e.dead(path("s"))[0]
	for _, size := range []any{"9", 8, 9} {
		edited := broker.Outgoing{Properties: map[string]string{"secret": "x"}}
		e.must(edited.SetProperty("size", size))
		if _, err := e.h.Broker.EditMessage(e.ctx, broker.FormatDeadLetterPath(path("s")), d.SequenceNumber, edited); size == 9 {
			e.must(err)
		} else {
			e.wantErr(fmt.Sprintf("an edit to the size %#v", size), err, broker.ErrNoSubscription)
		}
	}
	waiting, err := e.h.Broker.Peek(e.ctx, path("s"), 0, 9)
	e.must(err)
	e.equal("edited, after the action", fmt.Sprint(len(waiting), " ", waiting[0].Properties["size"], waiting[0].Properties["secret"]), "1 9")
	e.audit()
}

func unrouted(e *env) {
	red := sub("red", broker.Rule{Name: "red", SQL: "color = 'red'"})
	e.topic(broker.Topic{}, red)
	e.send(newsTopic, "lost")
	e.equal("counted, and no error (SE-9)", e.queue(newsTopic).Unrouted, 1)
	e.topic(broker.Topic{Unrouted: "rest"}, red, sub("rest", []broker.Rule{}...))
	e.send(newsTopic, "kept")
	m := message("m")
	e.must(m.SetProperty("color", "red"))
	e.sendTo(newsTopic, m)
	e.equal("red", e.drainAll(path("red")), "[m]")
	e.equal("the rest", e.drainAll(path("rest")), "[kept]")
	e.equal("counted", e.queue(newsTopic).Unrouted, 2)
}

func changedRules(e *env) {
	e.topic(broker.Topic{}, sub("s", broker.Rule{Name: "r", SQL: "n = 1"}))
	send := func(b Broker, id string, n int) {
		m := message(id)
		e.must(m.SetProperty("n", n))
		_, err := b.Send(e.ctx, newsTopic, m)
		e.must(err)
	}
	send(e.h.Broker, "m0", 1)
	send(e.h.Peer, "m1", 1)
	e.apply(broker.Definitions{Queues: []broker.QueueSettings{sub("s", broker.Rule{Name: "r", SQL: "n = 2"}), sub("new")}})
	send(e.h.Peer, "m2", 1) // the peer still has the old rules cached
	send(e.h.Broker, "m3", 2)
	send(e.h.Peer, "m4", 2)
	e.equal("s", e.drainAll(path("s")), "[m0 m1 m3 m4]")
	e.equal("new", e.drainAll(path("new")), "[m2 m3 m4]")
}

func scheduledAtTopic(e *env) {
	e.topic(broker.Topic{}, sub("a"), sub("b", broker.Rule{Name: "r", SQL: "sys.Label = 'x'"}))
	m := message("m")
	m.Delay, m.TTL, m.Subject = time.Minute, time.Hour, "x"
	if _, err := e.h.Broker.Send(e.ctx, newsTopic, m, message("now")); err != nil {
		e.t.Fatal(err)
	}
	e.equal("scheduled at the topic", []any{e.queue(newsTopic).Counts.Scheduled, e.queue(path("a")).Counts.Total}, "[1 1]")
	e.h.Hints(true)
	e.advance(time.Minute)
	e.h.Hints(false)
	e.equal("left at the topic", e.queue(newsTopic).Counts.Total, 0)
	e.equal("a, as if it was sent now (SC-3)", lives(e, path("a")), "[now for ever m 1h0m0s]")
	e.equal("b", e.drainAll(path("b")), "[m]")
	n := message("n")
	n.Delay, n.Subject = time.Minute, "x"
	e.sendTo(newsTopic, n)
	e.h.Advance(time.Minute) // and no maintenance runs
	e.equal("without a host", e.peek(path("b")), "[n]")
	e.audit()
}

func handlerPublishes(e *env) {
	e.topic(broker.Topic{}, sub("a"), sub("b"))
	e.h.Hints(true)
	w := e.open(plainQueue, 1)
	for i, verdict := range []func(*model.Unit, ...model.Effect) model.Settlement{commit, func(u *model.Unit, effects ...model.Effect) model.Settlement {
		s := failure(u)
		s.Effects = effects
		return s
	}} {
		id := fmt.Sprint("m", i)
		e.send(plainQueue, id)
		w.settle(verdict(w.one(id), model.Effect{Kind: model.EffectSendTo, Queue: newsTopic, Message: message("to " + id)}))
	}
	w.close()
	e.keep()
	e.h.Hints(false)
	for _, s := range []string{"a", "b"} {
		e.equal(s, ids(e.snapshot(path(s))), "[to m0]")
	}
	e.audit()
}

// manyCopies needs more copies than one script call makes: once in one send, and once for one message.
func manyCopies(e *env) {
	var subs []broker.QueueSettings
	for i := range 12 {
		subs = append(subs, sub(fmt.Sprintf("s%02d", i)))
	}
	e.topic(broker.Topic{}, subs...)
	e.alter(newsTopic, func(q *broker.QueueSettings) { q.MaxMessageSize = 4 << 20 })
	e.equal("number", e.send(newsTopic, numbered("m", 300)...)[299], 300)
	large := message("large")
	large.Body = make([]byte, 3<<20) // 36 MiB in all
	e.sendTo(newsTopic, large)
	e.equal("left at the topic", e.queue(newsTopic).Counts.Total, 0)
	for i := range subs {
		got := ids(e.snapshot(subs[i].Name))
		e.equal(subs[i].Name, []any{len(got), got[0], got[299], got[300]}, "[301 m0 m299 large]")
	}
	e.audit()
}

func refusedTopics(e *env) {
	e.topic(broker.Topic{}, sub("a"))
	refuse := func(what string, want error, queues ...broker.QueueSettings) {
		e.t.Helper()
		_, err := e.h.Broker.Apply(e.ctx, broker.Definitions{Queues: queues}, false)
		e.wantErr(what, err, want)
	}
	topic := func(change func(*broker.QueueSettings)) broker.QueueSettings {
		q := broker.DefaultTopic("other")
		change(&q)
		return q
	}
	refuse("a subscription of nothing", broker.ErrUnknownEntity, broker.DefaultSubscription("nowhere", "s"))
	refuse("a subscription of a queue", broker.ErrInvalid, broker.DefaultSubscription(plainQueue, "s"))
	refuse("a queue that becomes a topic", broker.ErrImmutable, broker.DefaultTopic(plainQueue))
	refuse("a topic that becomes a queue", broker.ErrImmutable, broker.DefaultQueue(newsTopic, false))
	refuse("a name with a slash", broker.ErrName, sub("a:b"))
	refuse("a long name", broker.ErrName, sub(strings.Repeat("a", 51)))
	refuse("a topic with a setting of readers", broker.ErrInvalid, topic(func(q *broker.QueueSettings) { q.MaxDelivery = 3 }))
	refuse("unrouted messages to nowhere", broker.ErrInvalid, topic(func(q *broker.QueueSettings) { q.Topic.Unrouted = "x" }))
	refuse("unrouted messages to one with rules", broker.ErrInvalid, func() broker.QueueSettings {
		q := broker.DefaultTopic(newsTopic)
		q.Topic.Unrouted = "a"
		return q
	}())
	refuse("a filter that is none", broker.ErrInvalid, sub("b", broker.Rule{Name: "r", SQL: "color ="}))
	refuse("an action that is none", broker.ErrInvalid, sub("b", broker.Rule{Name: "r", Action: "DROP x"}))
	refuse("two rules of one name", broker.ErrInvalid, sub("b", broker.Rule{Name: "r"}, broker.Rule{Name: "R"}))
	_, err := e.h.Broker.Apply(e.ctx, broker.Definitions{Services: []broker.Service{{Name: "//t/News", Queue: newsTopic}}}, false)
	e.wantErr("a service on a topic", err, broker.ErrInvalid)
	defs, err := e.h.Broker.Defined(e.ctx)
	e.must(err)
	e.equal("nothing was changed", len(defs.Queues), 6)
}
