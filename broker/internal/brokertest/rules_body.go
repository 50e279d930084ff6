package brokertest

import (
	"fmt"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// bodyRules are about rules that read a message's body.
var bodyRules = []test{
	{"a rule reads the body by each way into a topic, compressed or not", func(e *env) {
		large := broker.Rule{Name: "large", SQL: "body.data.quantity > 1000", Action: "SET tenant = body.account"}
		e.topic(broker.Topic{}, sub("large", large), sub("small", broker.Rule{Name: "small", SQL: "body.data.quantity <= 1000"}))
		via := broker.DefaultQueue("via", false)
		via.ForwardTo = newsTopic
		e.apply(broker.Definitions{Queues: []broker.QueueSettings{via}})
		for _, padding := range []int{0, 20_000} {
			e.alter(newsTopic, func(q *broker.QueueSettings) { q.Compression = model.CompressionZstd })
			e.sendTo(newsTopic, order("sent", 1001, padding))
			e.sendTo(via.Name, order("forwarded", 1001, padding))
			e.advance(time.Second)
			delayed := order("delayed", 1000, padding)
			delayed.Delay = time.Minute
			e.sendTo(newsTopic, delayed)
			e.advance(time.Minute)
			e.equal("what the action copied", props(e, path("large"), "tenant"), "[acme acme]")
			e.equal("copies", fmt.Sprint(e.drainIDs(path("large")), e.drainIDs(path("small"))), "[sent forwarded] [delayed]")
		}
	}},
	{"a rule that fails on a body reads it again at a resubmit", func(e *env) {
		e.topic(broker.Topic{}, sub("s", broker.Rule{Name: "r", SQL: "body.data.quantity = '5'"}))
		e.sendTo(newsTopic, order("typed", 5, 20_000))
		e.sendTo(newsTopic, broker.Outgoing{MessageID: "form", Body: []byte("quantity=5")})
		dead := e.dead(path("s"))
		e.equal("dead", deadOf(e, path("s")), fmt.Sprintf("[typed FilterException %s form FilterException %[1]s]", path("s")))
		e.apply(broker.Definitions{Queues: []broker.QueueSettings{sub("s", broker.Rule{Name: "r", SQL: "body.data.quantity = 5"})}})
		_, err := e.h.Broker.Resubmit(e.ctx, path("s"), dead[0].SequenceNumber)
		e.must(err)
		_, err = e.h.Broker.Resubmit(e.ctx, path("s"), dead[1].SequenceNumber)
		e.wantErr("resubmit what is not JSON", err, broker.ErrNoSubscription)
		e.equal("resubmitted", e.drainIDs(path("s")), "[typed]")
	}},
	{"a resubmit of all dead letters reads their bodies, and its event counts those that moved", func(e *env) {
		e.topic(broker.Topic{}, sub("s", broker.Rule{Name: "r", SQL: "body.data.quantity = '5'"}))
		e.sendTo(newsTopic, broker.Outgoing{MessageID: "form", Body: []byte("quantity=5")})
		e.sendTo(newsTopic, order("typed", 5, 0))
		resubmitAll := func() {
			job, err := e.h.Broker.PlanResubmit(e.ctx, path("s"))
			e.must(err)
			e.must(e.h.Broker.ResubmitMany(e.ctx, &job, model.ResubmitOptions{}, func(int64, model.Receipt, error) {}))
		}
		resubmitAll()
		e.equal("events while none can go", len(e.events(path("s"), "resubmitted")), 0)
		e.apply(broker.Definitions{Queues: []broker.QueueSettings{sub("s", broker.Rule{Name: "r", SQL: "body.data.quantity = 5"})}})
		resubmitAll()
		e.equal("resubmitted", e.drainIDs(path("s")), "[typed]")
		event := e.events(path("s"), "resubmitted")[0]
		e.equal("the event", []any{event.Fields["messages"], event.Fields["sequence_number"]}, "[1 2]")
	}},
	{"a dead letter that would be forwarded to a topic is judged by its body", func(e *env) {
		e.topic(broker.Topic{}, sub("s", broker.Rule{Name: "r", SQL: "body.data.quantity > 1000"}))
		via := broker.DefaultQueue("via", false)
		e.apply(broker.Definitions{Queues: []broker.QueueSettings{via}})
		w := e.open(via.Name, 1)
		for id, quantity := range map[string]int{"wanted": 1001, "unwanted": 1} {
			m := order(id, quantity, 20_000)
			e.sendTo(via.Name, m)
			w.commit(w.one(string(m.Body)), bury(0, "Bad"))
		}
		e.alter(via.Name, func(q *broker.QueueSettings) { q.ForwardTo = newsTopic })
		for _, d := range e.dead(via.Name) {
			if _, err := e.h.Broker.Resubmit(e.ctx, via.Name, d.SequenceNumber); (err == nil) != (d.MessageID == "wanted") {
				e.t.Errorf("resubmit %s: %v", d.MessageID, err)
			}
		}
		e.advance(time.Second)
		e.equal("forwarded", fmt.Sprint(e.drainIDs(path("s")), deadOf(e, path("s"))), "[wanted] []")
	}},
}

func order(id string, quantity, padding int) broker.Outgoing {
	const body = `{"note": "%s", "account": "acme", "data": {"quantity": %d}}`
	return broker.Outgoing{MessageID: id, Body: fmt.Appendf(nil, body, strings.Repeat("x", padding), quantity)}
}

// drainIDs is drainAll for messages whose bodies are too long to compare.
func (e *env) drainIDs(queue string) (ids []string) {
	e.t.Helper()
	waiting, err := e.h.Broker.Peek(e.ctx, queue, 0, 100)
	e.must(err)
	for i := range waiting {
		ids = append(ids, waiting[i].MessageID)
	}
	e.drainAll(queue)
	return ids
}
