package brokertest

import (
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/broker"
	"parley/internal/model"
)

// propertyRules test typed properties and standard properties.
var propertyRules = []test{
	{"properties keep their types wherever a message goes (RU-7)", func(e *env) {
		m := saying("m")
		if _, err := e.h.Broker.Send(e.ctx, plainQueue, m, m); err != nil {
			e.t.Fatal(err)
		}
		for range 2 { // a client's second call takes the fast path
			if _, err := e.h.Broker.Send(e.ctx, plainQueue, m); err != nil {
				e.t.Fatal(err)
			}
		}
		peeked, err := e.h.Broker.Peek(e.ctx, plainQueue, 0, 10)
		e.equal("peek", []any{len(peeked), err}, []any{4, nil})
		w := e.open(plainQueue, 4)
		units := w.receive().Units
		e.equal("received", len(units), 4)
		for i, u := range units {
			checkSaid(e, "peek", &peeked[i], &m)
			checkSaid(e, "receive", &u.Messages[0], &m)
			w.want(model.DeadLettered, deadLetter(u))
		}
		for _, d := range e.dead(plainQueue) {
			checkSaid(e, "dead letter", &d, &m)
		}
	}},
	{"a resubmitted message says all that it said (RU-15)", func(e *env) {
		m := saying("m")
		if _, err := e.h.Broker.Send(e.ctx, workQueue, m); err != nil {
			e.t.Fatal(err)
		}
		w := e.open(workQueue, 1)
		w.want(model.DeadLettered, deadLetter(w.one("m")))
		e.parking.resubmit(1)
		back := w.one("m").Messages[0]
		delete(back.Properties, model.PropertyResubmitted)
		delete(back.Properties, model.PropertyResubmitCount)
		checkSaid(e, "resubmitted", &back, &m)
	}},
	{"properties keep their types on conversations, in transmission and until their time (RU-7)", propertiesElsewhere},
	{"a value that is not of its type is refused from every sender (RU-7)", func(e *env) {
		m := message("m")
		m.Properties, m.PropertyTypes = map[string]string{"qty": "nine"}, map[string]broker.PropertyType{"qty": broker.PropertyInteger}
		refusedBySenders(e, m, broker.ErrPropertyValue)
		m = message("m")
		m.Subject = "\xff"
		refusedBySenders(e, m, broker.ErrPropertyValue)
	}},
}

// saying returns a message with a property of each type and all standard ones.
func saying(id string) broker.Outgoing {
	m := message(id)
	for name, v := range map[string]any{
		"text": "2", "bytes": "\xff\x00", "integer": int64(2), "float": 2.0, "boolean": true, "time": time.Date(2026, 11, 30, 0, 0, 0, 0, time.UTC), "a,i": "2",
	} {
		if err := m.SetProperty(name, v); err != nil {
			panic(err)
		}
	}
	for _, name := range broker.StandardNames {
		*m.Standard(name) = "my " + name + "=&|,"
	}
	return m
}

// checkSaid expects m to have the properties with which want was sent.
func checkSaid(e *env, what string, m *broker.Message, want *broker.Outgoing) {
	e.t.Helper()
	if d := cmp.Diff([]any{want.Properties, want.PropertyTypes, want.StandardProperties}, []any{m.Properties, m.PropertyTypes, m.StandardProperties}); d != "" {
		e.t.Errorf("%s (-sent +got):\n%s", what, d)
	}
}

// propertiesElsewhere checks properties on the other paths: sent by a handler, to a queue that is off, and scheduled.
func propertiesElsewhere(e *env) {
	m, later := saying("m"), saying("later")
	e.status(workQueue, broker.QueueOff)
	c := e.dialog.begin()
	e.send(homeQueue, "go")
	h := e.open(homeQueue, 1)
	h.commit(h.one("go"), model.Effect{Kind: model.EffectSend, Conversation: c, Message: m}, model.Effect{Kind: model.EffectSendTo, Queue: plainQueue, Message: m})
	side, err := e.h.Broker.(model.DialogInspector).InspectDialog(e.ctx, c, 5)
	if err != nil || len(side) == 0 || len(side[0].Transit) != 1 {
		e.t.Fatalf("in transmission: %+v, %v", side, err)
	}
	checkSaid(e, "in transmission", &side[0].Transit[0], &m)
	e.status(workQueue, broker.QueueActive)
	e.transmitAll(homeQueue)
	checkSaid(e, "on a conversation", &e.open(workQueue, 1).one("m").Messages[0], &m)
	w := e.open(plainQueue, 1)
	u := w.one("m")
	checkSaid(e, "sent by a handler", &u.Messages[0], &m)
	w.commit(u)
	w.close()

	later.Delay = time.Minute
	if _, err := e.h.Broker.Send(e.ctx, plainQueue, later); err != nil {
		e.t.Fatal(err)
	}
	waiting, err := e.h.Broker.Peek(e.ctx, plainQueue, 0, 10)
	if err != nil || len(waiting) != 1 {
		e.t.Fatalf("scheduled: %+v, %v", waiting, err)
	}
	checkSaid(e, "scheduled", &waiting[0], &later)
	e.advance(2 * time.Minute)
	checkSaid(e, "when its time has come", &e.open(plainQueue, 1).one("later").Messages[0], &later)
}
