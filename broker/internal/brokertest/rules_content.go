package brokertest

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// contentRules are about bodies and properties: what is rejected, what comes out as it went in, and the exact counter of bytes (SE-4).
var contentRules = []test{
	{"a binary body stays as it is, from send to dead letter and back", binaryBody},
	{"bodies up to 256 KiB (SE-4)", sizeLimits},
	{"names of system properties are refused from every sender", func(e *env) {
		for _, name := range []string{"parley.resubmitted", "parley.schedule", "parley.", "$", "$DeadLetterReason"} {
			refusedBySenders(e, with(message("m"), name, "7"), broker.ErrReservedProperty)
		}
	}},
	{"the name of a property is text", func(e *env) {
		for _, name := range []string{"", "a\xff"} {
			refusedBySenders(e, with(message("m"), name, "v"), broker.ErrName)
		}
		if _, err := e.h.Broker.Send(e.ctx, plainQueue, with(message("m"), "parley", "\xff\x00")); err != nil {
			e.t.Fatalf("a value may be bytes: %v", err)
		}
	}},
	{"no sender marks a message as resubmitted", forgedMark},
	{"no plain message has a type of the system (CT-9)", func(e *env) {
		for _, typ := range []string{broker.TypeError, broker.TypeEndDialog, "parley/EventNotification"} {
			_, err := e.h.Broker.Send(e.ctx, plainQueue, typed(typ, ""))
			e.wantErr("send of "+typ, err, broker.ErrName)
			_, err = e.h.Broker.SendOn(e.ctx, e.dialog.begin(), typed(typ, ""))
			e.wantErr("send on a dialog of "+typ, err, broker.ErrTypeNotInContract)
		}
	}},
	{"no property passes a limit by its name (SE-4)", func(e *env) {
		e.alter(sinkQueue, func(q *broker.QueueSettings) { q.MaxMessageSize = 1 << 20 })
		large, many := strings.Repeat("v", model.MaxPropertySize), message("m")
		for _, name := range []string{"a", "b", "c"} {
			many = with(many, name, large[1:])
		}
		for _, c := range []struct {
			m    broker.Outgoing
			want error
		}{
			{with(message("m"), "k", large), broker.ErrPropertySize},
			{with(message("m"), large+"n", ""), broker.ErrPropertySize},
			{with(message("m"), "Traceparent", large), broker.ErrPropertySize},
			{with(message("m"), "traceparent", large[:model.MaxTraceContext+1]), broker.ErrTraceContextSize},
			{with(message("m"), "tracestate", large[:model.MaxTraceContext+1]), broker.ErrTraceContextSize},
			{with(message("m"), "baggage", large[:model.MaxBaggage+1]), broker.ErrTraceContextSize},
			{many, broker.ErrHeaderSize},
			{propertiesOf(model.MaxProperties + 1), broker.ErrPropertyCount},
		} {
			refusedBySenders(e, c.m, c.want)
			_, err := e.h.Broker.Send(e.ctx, sinkQueue, c.m)
			e.wantErr("send to a queue for large messages", err, c.want)
		}
		e.equal("stored", e.queue(sinkQueue).Counts.Total, 0)
	}},
	{"properties that are just allowed (SE-4)", func(e *env) {
		large := strings.Repeat("v", model.MaxPropertySize-1)
		m := with(with(with(message("m"), "a", large), "b", large), "traceparent", large[:model.MaxTraceContext])
		m.Body = make([]byte, broker.DefaultMaxMessageSize-model.MaxHeaderSize)
		n := with(with(propertiesOf(model.MaxProperties), "traceparent", "t"), "baggage", large[:model.MaxBaggage])
		if _, err := e.h.Broker.Send(e.ctx, plainQueue, m, n); err != nil {
			e.t.Fatal(err)
		}
		sized(e, plainQueue, m, n)
	}},
	{"a queue counts its bytes exactly, wherever a message goes (SE-4)", exactBytes},
	{"a queue counts the bytes of what nobody receives (SE-4)", exactBytesUnreceived},
	{"an audit mends the counter of bytes (SE-4)", func(e *env) {
		m := with(message("m"), "k", "v")
		if _, err := e.h.Broker.Send(e.ctx, plainQueue, m); err != nil {
			e.t.Fatal(err)
		}
		e.h.SetCounter(plainQueue, "bytes", -5)
		rep, err := e.h.Broker.Audit(e.ctx, plainQueue)
		e.equal("differences", []any{len(rep.Differences), err}, []any{1, nil})
		if _, err := e.h.Broker.Repair(e.ctx, plainQueue); err != nil {
			e.t.Fatal(err)
		}
		sized(e, plainQueue, m)
	}},
}

func binaryBody(e *env) {
	const sum = "c941553e3c5f10e58a21a31eb011614eac184ef80b8f411b806ab7b32d659558"
	body := []byte{0x00, 0xff, 0xfe, 0x0d, 0x0a, 0x80}
	check := func(what string, got []byte) {
		e.t.Helper()
		e.equal(what, fmt.Sprintf("%x %d", sha256.Sum256(got), len(got)), sum+" 6")
	}
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.MaxDelivery = 2 })
	if _, err := e.h.Broker.Send(e.ctx, plainQueue, broker.Outgoing{Body: body, Properties: map[string]string{"k|%=": "v\xff|\n"}}); err != nil {
		e.t.Fatal(err)
	}
	for round := range 2 {
		w := e.open(plainQueue, 1)
		for range 2 {
			u := w.receive().Units[0]
			check("handler sees", u.Messages[0].Body)
			e.equal("property", u.Messages[0].Properties["k|%="], "v\xff|\n")
			w.settle(failure(u))
		}
		w.close()
		d := e.dead(plainQueue)
		e.equal("dead letters", len(d), 1)
		check("dead letter", d[0].Body)
		if round == 0 {
			if _, err := e.h.Broker.Resubmit(e.ctx, plainQueue, d[0].SequenceNumber); err != nil {
				e.t.Fatalf("resubmit: %v", err)
			}
		}
	}
}

func sizeLimits(e *env) {
	send := func(n int) error {
		_, err := e.h.Broker.Send(e.ctx, plainQueue, broker.Outgoing{Body: bytes.Repeat([]byte("x"), n)})
		return err
	}
	for _, n := range []int{0, 1, 262144} {
		if err := send(n); err != nil {
			e.t.Fatalf("send %d bytes: %v", n, err)
		}
	}
	for _, n := range []int{262145, 1 << 20} {
		e.wantErr(fmt.Sprint("send ", n, " bytes"), send(n), broker.ErrMessageSize)
	}
	_, err := e.h.Broker.Send(e.ctx, plainQueue, broker.Outgoing{Body: bytes.Repeat([]byte("x"), 262143), Properties: map[string]string{"k": "v"}})
	e.wantErr("own properties count too", err, broker.ErrMessageSize)
	e.equal("stored", e.queue(plainQueue).Counts.Ready, 3)
	w := e.open(plainQueue, 3)
	var big *model.Unit
	for _, u := range w.receive().Units {
		if len(u.Messages[0].Body) == 262144 {
			big = u
		}
	}
	w.want(model.DeadLettered, model.Settlement{Unit: big, Verdict: model.VerdictDeadLetter, Reason: "Big"})
	if _, err := e.h.Broker.Resubmit(e.ctx, plainQueue, big.Messages[0].SequenceNumber); err != nil {
		e.t.Fatalf("resubmit: %v", err)
	}
	e.equal("back", len(w.receive().Units), 1)
}

// refusedBySenders sends m in every possible way, and asserts the same error each time and that nothing is stored.
func refusedBySenders(e *env, m broker.Outgoing, want error) {
	e.t.Helper()
	_, err := e.h.Broker.Send(e.ctx, plainQueue, m)
	e.wantErr("send", err, want)
	c := e.dialog.begin()
	_, err = e.h.Broker.SendOn(e.ctx, c, m)
	e.wantErr("send on a dialog", err, want)
	for _, eff := range []model.Effect{
		{Kind: model.EffectSendTo, Queue: plainQueue, Message: m}, {Kind: model.EffectSend, Conversation: c, Message: m},
	} {
		e.wantErr("send of a handler", e.h.Broker.CheckEffect(e.ctx, nil, &eff), want)
	}
	e.equal("stored", []any{e.queue(plainQueue).Counts.Total, e.queue(workQueue).Counts.Total}, []any{0, 0})
}

// forgedMark sneaks a message with the resubmitted property into a conversation, and checks that the broker ignores that property.
func forgedMark(e *env) {
	c := e.dialog.begin()
	e.send(homeQueue, "go")
	w := e.open(homeQueue, 1)
	w.commit(w.one("go"), model.Effect{Kind: model.EffectSend, Conversation: c, Message: with(message("m0"), model.PropertyResubmitted, "7")})
	e.dialog.say(c, "m1")
	e.equal("number", e.stored(workQueue, "m0").Resubmitted, 0)
	endOfAll(e, "m0")
}

// endOfAll drains workQueue, ends the conversation that had the message named id, and checks that nothing is left in the counters.
func endOfAll(e *env, id string) {
	e.t.Helper()
	h := e.dialog.target(id)
	e.equal("received", len(e.drainAll(workQueue)), 2)
	e.equal("waiting", e.dialog.endpoint(h).Waiting, 0)
	e.dialog.end(h, 0)
	e.equal("ready", e.queue(workQueue).Counts.Ready, 0)
	e.audit()
}

// propertiesOf is a message with n properties of a few bytes.
func propertiesOf(n int) broker.Outgoing {
	m := message("many")
	m.Properties = map[string]string{}
	for i := range n {
		m.Properties[strconv.Itoa(i)] = "v"
	}
	return m
}

// sized asserts that queue's byte counter equals the size of msgs, its only messages.
func sized(e *env, queue string, msgs ...broker.Outgoing) {
	e.t.Helper()
	want := 0
	for i := range msgs {
		want += msgs[i].Size()
	}
	e.equal("bytes of "+queue, e.queue(queue).Bytes, want)
	e.audit(queue)
}

// exactBytes sends messages along every path through a queue, and checks that the byte counter returns to zero.
func exactBytes(e *env) {
	p, q, t := propertied("p"), propertied("q"), propertied("t")
	t.SessionID = "a"
	later := propertied("later")
	later.Delay = time.Minute
	send := func(queue string, msgs ...broker.Outgoing) {
		e.t.Helper()
		if _, err := e.h.Broker.Send(e.ctx, queue, msgs...); err != nil {
			e.t.Fatal(err)
		}
	}
	empty := func(what, queue string) {
		e.t.Helper()
		e.equal("bytes of "+queue+" after "+what, e.queue(queue).Bytes, 0)
		e.audit()
	}
	for range 2 { // a client's second call takes the fast path
		send(plainQueue, p, q)
	}
	sized(e, plainQueue, p, q, p, q)
	e.drainAll(plainQueue)
	empty("commits", plainQueue)

	send(plainQueue, p, t, later)
	sized(e, plainQueue, p, t)
	e.advance(2 * time.Minute)
	sized(e, plainQueue, p, t, later)
	for _, d := range e.token.take(plainQueue, 9, "p", "t", "later") {
		e.token.settle(plainQueue, d.Token, model.Settlement{Unit: d.Unit, Verdict: model.VerdictCommit}, model.Committed)
	}
	empty("settlements by token", plainQueue)

	send(workQueue, p, t)
	w := e.open(workQueue, 2)
	for _, u := range w.receive().Units {
		w.want(model.DeadLettered, deadLetter(u))
	}
	empty("dead-lettering", workQueue)
	e.parking.resubmit(1, 2)
	sized(e, workQueue, p, t)
	if _, err := e.h.Broker.Purge(e.ctx, workQueue); err != nil {
		e.t.Fatal(err)
	}
	empty("a purge", workQueue)

	c := e.dialog.begin()
	send(homeQueue, message("go"))
	h := e.open(homeQueue, 1)
	h.commit(h.one("go"), model.Effect{Kind: model.EffectSend, Conversation: c, Message: p}, model.Effect{Kind: model.EffectSendTo, Queue: workQueue, Message: q})
	sized(e, workQueue, p, q)
	e.equal("received", len(w.drain()), 2)
	empty("what handlers sent", workQueue)
}

// propertied returns a message with every kind of property: escaped bytes, trace context, empty, typed and standard ones.
func propertied(id string) broker.Outgoing {
	return with(with(with(with(saying(id), "a b|&=%,", "\x00\xff %41=&"), "traceparent", "00-1-2-01"), "tracestate", "a=b,c=d"), "empty", "")
}

// exactBytesUnreceived lets messages wait in transmission, expire, and lose their conversation.
func exactBytesUnreceived(e *env) {
	p, old := propertied("p"), propertied("old")
	old.TTL = time.Second
	e.status(workQueue, broker.QueueOff)
	c := e.dialog.begin()
	if _, err := e.h.Broker.SendOn(e.ctx, c, p); err != nil {
		e.t.Fatal(err)
	}
	sized(e, homeQueue)
	e.status(workQueue, broker.QueueActive)
	e.transmitAll(homeQueue)
	sized(e, workQueue, p)
	e.dialog.end(e.dialog.target("p"), 0)
	e.equal("received", e.drainAll(workQueue), "[]")
	e.advance(time.Minute)
	sized(e, workQueue)

	for _, dead := range []bool{false, true} {
		e.alter(plainQueue, func(q *broker.QueueSettings) { q.DeadLetterTTL = dead })
		if _, err := e.h.Broker.Send(e.ctx, plainQueue, old, p); err != nil {
			e.t.Fatal(err)
		}
		sized(e, plainQueue, old, p)
		e.advance(time.Minute)
		e.equal("received", e.drainAll(plainQueue), "[p]")
		sized(e, plainQueue)
	}
	e.equal("dead letters", len(e.dead(plainQueue)), 1)
	e.audit()
}
