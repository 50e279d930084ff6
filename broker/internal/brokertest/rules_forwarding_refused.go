package brokertest

import (
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// refusedForwardRules test forwarding to a queue or topic that may reject the message.
var refusedForwardRules = []test{
	{"a topic routes dead letters by reason and source, and those that nobody wants stay (DL-8)", deadToTopic},
	{"a topic keeps a forwarded dead letter that nobody wants as one of its own (DL-8)", deadAtTopic},
	{"a dead letter that is forwarded through a topic is no duplicate (DL-8)", deadNoDuplicate},
	{"a dead letter without a session is not forwarded to a queue that requires one (DL-8)", deadToSessions},
	{"what is forwarded without a session to a queue that requires one is a dead letter (DL-5)", forwardedToSessions},
	{"a dead letter comes back to a subscription that requires sessions once an edit gives it one (SS-2)", backToSessions},
	{"nothing is resubmitted while the queue that it would be forwarded to does not take it (FW-5)", resubmitInVain},
	{"a circle in which dead letters would be forwarded for ever is refused (FW-4)", deadCircles},
	{"a queue that requires sessions does not forward (FW-2)", sessionsForward},
	{"the size of a message is judged where it is sent, not where it is forwarded to (SE-4)", forwardedLarge},
	{"what is forwarded through a topic keeps its hops and first number, and actions can change it (FW-4)", throughTopic},
}

// keepUntil runs maintenance, a second at a time, until ok.
func (e *env) keepUntil(what string, ok func() bool) {
	e.t.Helper()
	e.until(what, func() bool {
		e.advance(time.Second)
		return ok()
	})
}

func deadToTopic(e *env) {
	wants := sub("a", broker.Rule{Name: "r", SQL: "DeadLetterReason = 'Unwanted' AND sys.DeadLetterSource = 'plain'"})
	e.topic(broker.Topic{}, wants)
	e.bury(plainQueue, e.send(plainQueue, slices.Repeat([]string{"other"}, 40)...)...) // more than one batch
	e.died("m")
	before := *e.dead(plainQueue)[0].Dead
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.ForwardDeadTo = newsTopic })
	e.keepUntil("the last one arrives", func() bool { return len(e.peek(path("a"))) == 1 && len(e.dead(plainQueue)) <= 40 })
	e.equal("resting, and dropped", []any{e.queue(plainQueue).DeadLetters.Retrying, e.queue(newsTopic).Unrouted}, "[40 0]")
	e.equal("as it was", *e.dead(plainQueue)[0].Dead, before)
	e.topic(broker.Topic{}, wants, sub("b"))
	e.advance(5 * time.Minute)
	e.keepUntil("the others go once they are wanted", func() bool { return len(e.peek(path("b"))) == 40 && len(e.dead(plainQueue)) == 0 })
	e.audit()
}

func deadAtTopic(e *env) {
	e.topic(broker.Topic{})
	on := broker.DefaultSubscription("first", "on")
	on.ForwardTo = newsTopic
	_, err := e.h.Broker.Apply(e.ctx, broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultTopic("first"), on}}, false)
	e.must(err)
	e.send("first", "never dead")
	e.died("m")
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.ForwardDeadTo = "first" })
	e.keepUntil("both are judged", func() bool { return e.queue(newsTopic).Unrouted == 2 })
	e.equal("kept", []any{reasons(e, newsTopic), e.queue(newsTopic).Counts.DeadLetter}, "[[m NoMatchingSubscription] 1]")
	e.audit(newsTopic)
	number := e.dead(newsTopic)[0].SequenceNumber
	_, err = e.h.Broker.Resubmit(e.ctx, newsTopic, number)
	e.wantErr("still unwanted", err, broker.ErrNoSubscription)
	e.topic(broker.Topic{}, sub("a", broker.Rule{Name: "r", SQL: "DeadLetterReason = 'Unwanted' AND sys.DeadLetterSource = 'plain'"}))
	_, err = e.h.Broker.Resubmit(e.ctx, newsTopic, number)
	e.must(err)
	e.keepUntil("it arrives as what it was", func() bool { return len(e.peek(path("a"))) == 1 })
	e.equal("dead", reasons(e, newsTopic), "[]")
	e.audit(newsTopic)
}

func deadNoDuplicate(e *env) {
	once, on := broker.DefaultQueue("once", false), sub("on")
	once.DetectDuplicates, on.ForwardTo = true, once.Name
	_, err := e.h.Broker.Apply(e.ctx, broker.Definitions{Queues: []broker.QueueSettings{once}}, false)
	e.must(err)
	e.topic(broker.Topic{}, on)
	e.send(once.Name, "m")
	e.died("m")
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.ForwardDeadTo = newsTopic })
	e.keepUntil("it is through", func() bool { return len(e.peek(once.Name)) == 2 || e.queue(once.Name).Duplicates > 0 })
	e.equal("there", e.peek(once.Name), "[m m]")
	e.audit(once.Name)
}

func deadToSessions(e *env) {
	e.sessionQueue()
	e.died("without")
	e.bury(plainQueue, e.sendSession(plainQueue, "s", "with")...)
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.ForwardDeadTo = sessionQueue })
	e.keepUntil("one goes", func() bool { return len(e.dead(plainQueue)) < 2 })
	e.equal("there, and dead", []any{e.peek(sessionQueue), reasons(e, plainQueue)}, "[[with] [without Unwanted]]")
	e.audit()
}

func forwardedToSessions(e *env) {
	e.sessionQueue()
	e.quota(sessionQueue, 100)
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.ForwardTo = sessionQueue })
	e.send(plainQueue, "without")
	e.sendTo(plainQueue, broker.Outgoing{MessageID: "large", SessionID: "s", Body: []byte("large"), Properties: map[string]string{"k": string(make([]byte, 100))}})
	e.sendSession(plainQueue, "s", "with")
	e.forwarded(plainQueue)
	e.equal("each has its reason", reasons(e, plainQueue), "[without Session ID is null. large ForwardDestinationQuotaExceeded]")
	e.edit(deadPath, 1, broker.Outgoing{SessionID: "s", Body: []byte("edited")})
	e.forwarded(plainQueue)
	e.equal("there", e.peek(sessionQueue), "[with edited]")
	e.audit()
}

func backToSessions(e *env) {
	strict := sub("strict")
	strict.RequiresSession = true
	e.topic(broker.Topic{}, strict)
	e.send(newsTopic, "m")
	_, err := e.h.Broker.Resubmit(e.ctx, strict.Name, 1)
	e.wantErr("resubmit", err, broker.ErrResubmitNoSession)
	job := e.plan(strict.Name)
	back, refused, err := e.resubmitMany(e.ctx, &job, model.ResubmitOptions{}, nil)
	e.equal("with all others", []any{back, refused, err}, "[[] [1] <nil>]")
	e.edit(broker.FormatDeadLetterPath(strict.Name), 1, broker.Outgoing{SessionID: "s", Body: []byte("edited")})
	got, err := e.h.Broker.Receive(e.ctx, strict.Name, model.ReceiveOptions{Max: 1, Top: 1, Session: "s"})
	e.must(err)
	e.equal("received", deliveryNames(got), "[edited]")
	e.audit(strict.Name)
}

func resubmitInVain(e *env) {
	e.chain("a", "b")
	e.status("b", broker.QueueDisabled)
	e.send("a", "m")
	e.forwarded("a")
	refused := func(what string, want error) {
		_, err := e.h.Broker.Resubmit(e.ctx, "a", 1)
		e.wantErr(what, err, want)
		e.equal("its number", e.dead("a")[0].SequenceNumber, 1)
	}
	refused("disabled", broker.ErrQueueDisabled)
	_, err := e.h.Broker.PlanResubmit(e.ctx, "a")
	e.wantErr("all", err, broker.ErrQueueDisabled)
	e.must(e.h.Broker.DeleteQueue(e.ctx, "b"))
	refused("gone", broker.ErrQueueDisabled)
	e.sessionQueue()
	e.topic(broker.Topic{})
	for to, want := range map[string]error{sessionQueue: broker.ErrResubmitNoSession, newsTopic: broker.ErrNoSubscription} {
		e.alter("a", func(q *broker.QueueSettings) { q.ForwardTo = to })
		refused(to, want)
	}
	e.audit("a")
}

func deadCircles(e *env) {
	queue := func(name, to, deadTo string) broker.QueueSettings {
		q := broker.DefaultQueue(name, false)
		q.ForwardTo, q.ForwardDeadTo = to, deadTo
		return q
	}
	apply := func(queues ...broker.QueueSettings) error {
		_, err := e.h.Broker.Apply(e.ctx, broker.Definitions{Queues: queues}, false)
		return err
	}
	e.wantErr("two", apply(queue("a", "b", "b"), queue("b", "a", "a")), broker.ErrForwardCircle)
	e.wantErr("queues that keep messages", apply(queue("a", "", "b"), queue("b", "", "a")), nil)
	e.wantErr("one of them", apply(queue("a", sinkQueue, "b")), nil)
	e.wantErr("closed later", apply(queue("b", "a", "")), broker.ErrForwardCircle)
	back := sub("back")
	back.ForwardTo = "a"
	e.topic(broker.Topic{}, back)
	e.wantErr("through a topic", apply(queue("a", sinkQueue, newsTopic)), broker.ErrForwardCircle)
}

func sessionsForward(e *env) {
	q := broker.DefaultQueue("a", false)
	q.RequiresSession, q.ForwardTo = true, sinkQueue
	_, err := e.h.Broker.Apply(e.ctx, broker.Definitions{Queues: []broker.QueueSettings{q}}, false)
	e.wantErr("apply", err, broker.ErrForwardOfSessions)
}

func forwardedLarge(e *env) {
	e.chain("a", "b")
	e.alter("b", func(q *broker.QueueSettings) { q.MaxMessageSize = 1024 })
	e.fill("a", "large", 2048)
	e.forwarded("a")
	e.equal("there", e.queue("b").Bytes, 2048)
}

func throughTopic(e *env) {
	on := sub("on", broker.Rule{Name: "r", SQL: "sys.EnqueuedSequenceNumber = 2", Action: "SET zone = 'north'"})
	on.ForwardTo = sinkQueue
	e.topic(broker.Topic{}, on)
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.ForwardTo = newsTopic })
	e.send(plainQueue, "first", "m")
	e.keepUntil("it is through", func() bool { return len(e.peek(sinkQueue))+len(e.dead(on.Name)) > 0 })
	e.equal("dead", reasons(e, on.Name), "[]")
	p := e.stored(sinkQueue, "m").Properties
	e.equal("it says", []string{p["zone"], p[model.PropertyHops], p[model.PropertyEnqueuedNumber]}, "[north 2 2]")
}
