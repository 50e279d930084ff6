package brokertest

import (
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// abandonRules test the property changes that a receiver makes when it abandons a delivery.
var abandonRules = []test{
	{"properties that an abandon changes are those of the next deliveries (ST-2)", changedProperties},
	{"a dead letter has the properties that receivers changed, and so has what is resubmitted (ST-2)", changedDies},
	{"an abandon removes properties, also from the dead letter (ST-2)", removedProperties},
	{"dead-lettering changes properties, over those of an abandon (ST-2)", deadLetterChanges},
	{"what an abandon may not change is refused, and the lock stays (ST-5)", changesRefused},
	{"an abandon says how long its message rests, and holds up no other (BT-6)", func(e *env) {
		e.send(plainQueue, "m", "other")
		st := pause(nil, time.Hour)
		st.Properties = map[string]string{"k": "v"}
		e.token.settle(plainQueue, e.token.take(plainQueue, 1, "m")[0].Token, st, model.RolledBack)
		e.equal("other", e.drainAll(plainQueue), "[other]")
		e.advance(time.Hour)
		e.equal("rested", e.token.take(plainQueue, 1, "m")[0].Unit.Messages[0].Properties, "map[k:v]")
	}},
}

// abandoning is a rollback that changes properties, of which the first is a number.
func abandoning(number string, props ...string) model.Settlement {
	st := failure(nil)
	st.Properties, st.PropertyTypes = map[string]string{"n": number}, map[string]broker.PropertyType{"n": broker.PropertyInteger}
	for i := 0; i < len(props); i += 2 {
		st.Properties[props[i]] = props[i+1]
	}
	return st
}

// propertied sends a message with properties to a session of queue.
func (e *env) propertied(queue, id string) int64 {
	e.t.Helper()
	m := message(id)
	m.SessionID, m.Subject, m.Properties = "x", "subject", map[string]string{"a": "1", "b&": "=|,%"}
	rs, err := e.h.Broker.Send(e.ctx, queue, m)
	if err != nil {
		e.t.Fatal(err)
	}
	return rs[0].SequenceNumber
}

// has asserts m's properties and their types.
func (e *env) has(what string, m *broker.Message, want string) {
	e.t.Helper()
	e.equal(what, []any{m.Subject, m.Properties, m.PropertyTypes}, "[subject "+want+" map[n:integer]]")
}

func changedProperties(e *env) {
	seq := e.propertied(plainQueue, "m")
	e.token.settle(plainQueue, e.token.take(plainQueue, 1, "m")[0].Token, abandoning("7", "a", "one"), model.RolledBack)
	e.audit()
	d := e.token.take(plainQueue, 1, "m")[0]
	e.has("received", &d.Unit.Messages[0], "map[a:one b&:=|,% n:7]")
	e.token.settle(plainQueue, d.Token, abandoning("8", "c", "&,"), model.RolledBack)
	all, err := e.h.Broker.Peek(e.ctx, plainQueue, 0, 1)
	if err != nil {
		e.t.Fatal(err)
	}
	e.has("peeked", &all[0], "map[a:one b&:=|,% c:&, n:8]")
	w := e.open(plainQueue, 1)
	u := w.one("m")
	e.has("received by a host", &u.Messages[0], "map[a:one b&:=|,% c:&, n:8]")
	w.fail(u)
	w.settle(release(w.one("m")))
	w.close()
	e.token.putAside(plainQueue, "m")
	d = e.token.recall(plainQueue, "m", seq)[0]
	e.has("received by its number", &d.Unit.Messages[0], "map[a:one b&:=|,% c:&, n:8]")
	e.token.settle(plainQueue, d.Token, commit(d.Unit), model.Committed)
	e.equal("attempts kept", e.snapshot(plainQueue).Attempts, 0)
	e.audit()
}

func changedDies(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.MaxDelivery, q.DeadLetterTTL = 2, true })
	abandon := func(id string) model.Settlement {
		e.t.Helper()
		e.token.settle(plainQueue, e.token.take(plainQueue, 1, id)[0].Token, abandoning("1", "a", "one"), model.RolledBack)
		return abandoning("2")
	}
	var seqs []int64
	for _, how := range []string{"limit", "asked", "single", "operator"} {
		seqs = append(seqs, e.propertied(plainQueue, how))
		last := abandon(how)
		if how == "operator" {
			if err := e.h.Broker.DeadLetterMessage(e.ctx, plainQueue, seqs[3], "Mine", ""); err != nil {
				e.t.Fatal(err)
			}
			continue
		}
		d := e.token.take(plainQueue, 1, how)[0]
		switch how {
		case "limit":
			e.token.settle(plainQueue, d.Token, last, model.DeadLettered)
		case "asked":
			e.token.settle(plainQueue, d.Token, model.Settlement{Verdict: model.VerdictDeadLetter, Reason: "R"}, model.DeadLettered)
		case "single":
			e.token.settle(plainQueue, d.Token, commit(d.Unit, bury(0, "R")), model.Committed)
		}
	}
	e.living(plainQueue, time.Minute, "old")
	abandon("old")
	e.advance(time.Hour)
	dead := e.dead(plainQueue)
	e.equal("dead", len(dead), 5)
	for i := range 4 {
		e.has(dead[i].MessageID, &dead[i], "map[a:one b&:=|,% n:"+map[bool]string{true: "2", false: "1"}[i == 0]+"]")
	}
	e.equal("expired", dead[4].Properties, "map[a:one n:1]")
	e.audit()
	if _, err := e.h.Broker.Resubmit(e.ctx, plainQueue, seqs[0]); err != nil {
		e.t.Fatal(err)
	}
	e.has("resubmitted", &e.token.take(plainQueue, 1, "limit")[0].Unit.Messages[0], "map[a:one b&:=|,% n:2 parley.resubmit_count:1 parley.resubmitted:1]")
	e.audit()
}

func removedProperties(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.MaxDelivery = 4 })
	e.propertied(plainQueue, "m")
	abandon := func(want string, change func(*model.Settlement), to model.Consequence) {
		e.t.Helper()
		d := e.token.take(plainQueue, 1, "m")[0]
		e.has("received", &d.Unit.Messages[0], want)
		st := failure(nil)
		change(&st)
		e.token.settle(plainQueue, d.Token, st, to)
		e.audit()
	}
	e.token.settle(plainQueue, e.token.take(plainQueue, 1, "m")[0].Token, abandoning("7"), model.RolledBack)
	abandon("map[a:1 b&:=|,% n:7]", func(st *model.Settlement) { st.Removed = []string{"b&", "a", "never"} }, model.RolledBack)
	abandon("map[n:7]", func(st *model.Settlement) { *st = abandoning("8", "b&", "again") }, model.RolledBack)
	all, err := e.h.Broker.Peek(e.ctx, plainQueue, 0, 1)
	if err != nil {
		e.t.Fatal(err)
	}
	e.has("peeked", &all[0], "map[b&:again n:8]")
	abandon("map[b&:again n:8]", func(st *model.Settlement) { st.Removed = []string{"b&"} }, model.DeadLettered)
	e.has("dead", &e.dead(plainQueue)[0], "map[n:8]")
	st := failure(nil)
	st.Removed = []string{"parley.x"}
	e.send(plainQueue, "y")
	_, err = e.h.Broker.Settle(e.ctx, plainQueue, e.token.take(plainQueue, 1, "y")[0].Token, st)
	e.wantErr("of the system", err, broker.ErrReservedProperty)
	st.Removed = []string{"a"}
	_, err = e.h.Broker.Settle(e.ctx, deadPath, e.token.take(deadPath, 1, "m")[0].Token, st)
	e.wantErr("of a dead letter", err, broker.ErrInvalid)
}

func deadLetterChanges(e *env) {
	e.propertied(plainQueue, "m")
	e.token.settle(plainQueue, e.token.take(plainQueue, 1, "m")[0].Token, abandoning("7", "kept", "k", "gone", "g"), model.RolledBack)
	token := e.token.take(plainQueue, 1, "m")[0].Token
	dead := func(number string, props ...string) model.Settlement {
		st := abandoning(number, props...)
		st.Verdict, st.Reason, st.Removed = model.VerdictDeadLetter, "Bad", []string{"a", "gone"}
		return st
	}
	_, err := e.h.Broker.Settle(e.ctx, plainQueue, token, dead("8", "parley.x", "y"))
	e.wantErr("of the system", err, broker.ErrReservedProperty)
	half := strings.Repeat("y", 32<<10-15)
	_, err = e.h.Broker.Settle(e.ctx, plainQueue, token, dead("8", "x", half, "y", half))
	e.wantErr("too large together", err, broker.ErrHeaderSize)
	e.token.settle(plainQueue, token, dead("8", "why", "|&"), model.DeadLettered)
	e.equal("properties", e.dead(plainQueue)[0].Properties, "map[b&:=|,% kept:k n:8 why:|&]")
	e.equal("type", e.dead(plainQueue)[0].PropertyTypes["n"], broker.PropertyInteger)
	e.audit()
}

func changesRefused(e *env) {
	m := message("m")
	m.Properties = map[string]string{"a": strings.Repeat("x", 30<<10), "b": strings.Repeat("x", 30<<10)}
	if _, err := e.h.Broker.Send(e.ctx, plainQueue, m); err != nil {
		e.t.Fatal(err)
	}
	d := e.token.take(plainQueue, 1, "m")[0]
	for name, want := range map[string]error{"parley.x": broker.ErrReservedProperty, "large": broker.ErrPropertySize, "sum": broker.ErrHeaderSize} {
		st := failure(nil)
		st.Properties = map[string]string{name: strings.Repeat("y", map[string]int{"large": 33 << 10, "sum": 5 << 10}[name])}
		_, err := e.h.Broker.Settle(e.ctx, plainQueue, d.Token, st)
		e.wantErr(name, err, want)
		e.equal("still held, and not counted", e.queue(plainQueue).Counts.Locked, 1)
	}
	st := failure(nil)
	st.Properties = map[string]string{"b": strings.Repeat("y", 31<<10)} // replaces the existing properties
	e.token.settle(plainQueue, d.Token, st, model.RolledBack)
	e.equal("counted once", e.stored(plainQueue, "m").DeliveryCount, 1)
	w := e.open(plainQueue, 1)
	u := w.one("m")
	_, err := w.turn(model.TurnRequest{Settle: []model.Settlement{{Unit: u, Verdict: model.VerdictRollback, Properties: st.Properties}}})
	e.wantErr("by a reader", err, broker.ErrInvalid)
	w.commit(u)
	e.audit()
}
