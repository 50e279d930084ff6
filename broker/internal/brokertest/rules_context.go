package brokertest

import (
	"fmt"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// contextRules are about the trace context of messages that the broker writes (the TC rules of rules.md).
var contextRules = []test{
	{"a timer, an Error and the end of a dialog bring the context of who caused them (TC-1)", causedContext},
	{"a repeating timer brings its context each time, and a timer that is armed again the new one (TC-1)", timerContext},
	{"an Error of the broker brings the context of the message that it is about (TC-2)", brokenContext},
}

// cause returns e with the trace context of a span.
func cause(e model.Effect, span string) model.Effect {
	e.Message.Properties = map[string]string{
		broker.PropertyTraceparent: span, broker.PropertyTracestate: "a=b", broker.PropertyBaggage: "user=1&2", "other": "is nobody's",
	}
	return e
}

// brought describes a message's trace context, and any properties that it must not have.
func brought(m *broker.Message) string {
	return fmt.Sprint(m.Properties[broker.PropertyTraceparent], " ", m.Properties[broker.PropertyTracestate], " ", m.Properties[broker.PropertyBaggage], " ", m.Properties["other"])
}

func causedContext(e *env) {
	for code, arrives := range map[int]string{0: "EndDialog", 12: "Error"} {
		c := e.dialog.begun("m0")
		w, home := e.open(workQueue, 1), e.open(homeQueue, 1)
		u := w.one("m0")
		h := u.Messages[0].Conversation
		w.commit(u, cause(arm(h, time.Second), "timer"))
		e.advance(time.Second)
		u = w.one("Timer")
		e.equal("timer", brought(&u.Messages[0]), "timer a=b user=1&2 ")
		w.commit(u, cause(model.Effect{Kind: model.EffectEnd, Conversation: h, Code: code, Text: "no"}, "end"))
		u = home.one(arrives)
		e.equal(arrives, brought(&u.Messages[0]), "end a=b user=1&2 ")
		home.commit(u, model.Effect{Kind: model.EffectEnd, Conversation: c})
		w.close()
		home.close()
	}
}

func timerContext(e *env) {
	c := e.dialog.begun("m0", "m1")
	w := e.open(workQueue, 1)
	u := w.one("m0")
	h := u.Messages[0].Conversation
	w.commit(u, cause(model.Effect{Kind: model.EffectTimer, Conversation: h, Cron: "*/10 * * * * *"}, "first"))
	w.commit(w.one("m1"))
	for range 2 {
		e.advance(10 * time.Second)
		u = w.one("Timer")
		m := &u.Messages[0]
		e.equal("a repeating timer", []any{brought(m), m.Properties[model.PropertyPlanned] != ""}, "[first a=b user=1&2  true]")
		w.commit(u)
	}
	e.dialog.say(c, "m2")
	w.commit(w.one("m2"), cause(arm(h, time.Second), "second"))
	e.advance(time.Second)
	u = w.one("Timer")
	e.equal("a timer that was armed again", []any{brought(&u.Messages[0]), u.Messages[0].Properties[model.PropertyPlanned]}, "[second a=b user=1&2  ]")
	w.commit(u, arm(h, time.Second))
	e.advance(time.Second)
	e.equal("one that was armed without a context", brought(&w.one("Timer").Messages[0]), "   ")
}

func brokenContext(e *env) {
	e.alter(workQueue, func(q *broker.QueueSettings) { q.OnDeadLetter = "end" })
	c := e.dialog.begin()
	if _, err := e.h.Broker.SendOn(e.ctx, c, cause(model.Effect{Message: message("m0")}, "sent").Message); err != nil {
		e.t.Fatal(err)
	}
	w, home := e.open(workQueue, 1), e.open(homeQueue, 1)
	w.want(model.DeadLettered, model.Settlement{Unit: w.one("m0"), Verdict: model.VerdictDeadLetter, Reason: "Unwanted"})
	u := home.one("Error")
	e.equal("behind a dead letter", brought(&u.Messages[0]), "sent a=b user=1&2 ")
	home.commit(u)

	e.contract.define()
	d := e.dialog.beginWith(askSvc, askContract)
	m := cause(model.Effect{Message: typed(askType, "no XML")}, "asked").Message
	if _, err := e.h.Broker.SendOn(e.ctx, d, m); err != nil {
		e.t.Fatal(err)
	}
	u = home.one("Error")
	e.equal("about a body that is not valid", brought(&u.Messages[0]), "asked a=b user=1&2 ")
}
