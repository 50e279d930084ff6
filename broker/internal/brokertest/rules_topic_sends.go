package brokertest

import (
	"fmt"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// topicSendRules test keyed sends to a topic, the bound on what waits there, and messages that no subscription selects.
var topicSendRules = []test{
	{"a keyed send is rejected by a full subscription, and a repeat needs no room and no active topic (FC-13)", func(e *env) {
		e.stalledTopic()
		keyed := func(key string) (model.SendResult, error) {
			return e.h.Broker.(model.OptionSender).SendWith(e.ctx, newsTopic, broker.SendOptions{IdempotencyKey: key}, broker.Outgoing{Body: make([]byte, topicRow)})
		}
		first, err := keyed("first")
		e.must(err)
		_, err = keyed("second")
		e.wantErr("a new key", err, broker.ErrQuota)
		for _, status := range []broker.QueueStatus{broker.QueueDisabled, broker.QueueActive} {
			e.status(newsTopic, status)
			again, err := keyed("first")
			e.equal("the repeat", []any{again.Replayed, again.Receipts, err}, []any{true, first.Receipts, nil})
		}
		e.equal("copies", []any{len(e.drainAll(path("slow"))), e.queue(newsTopic).Counts.Total}, "[1 0]")
		second, err := keyed("second")
		e.equal("a rejected key is not recorded", []any{second.Replayed, second.Receipts[0].SequenceNumber, err}, "[false 2 <nil>]")
		e.audit()
	}},
	{"of a batch, only the messages with a new key and a new id get copies, numbers and room (DD-4)", func(e *env) {
		e.stalledTopic()
		e.alter(newsTopic, func(q *broker.QueueSettings) { q.DetectDuplicates = true })
		large := func(id string) broker.Outgoing { return broker.Outgoing{MessageID: id, Body: make([]byte, topicRow/3)} }
		send := func(key string, keys []string, msgs ...broker.Outgoing) []model.Receipt {
			sent, err := e.h.Broker.(model.OptionSender).SendWith(e.ctx, newsTopic, broker.SendOptions{IdempotencyKey: key, MessageKeys: keys, AnyContent: true}, msgs...)
			e.must(err)
			return sent.Receipts
		}
		send("k0", nil, large("a"))
		want := "[{0 b true false} {2 c false false} {0 a true false} {0 c true false} {3 d false false}]"
		for range 2 {
			e.equal("receipts", send("batch", []string{"k0", "k1", "k2", "k3", "k4"}, large("b"), large("c"), large("a"), large("c"), large("d")), want)
		}
		e.equal("copies and duplicates", []any{ids(e.snapshot(path("slow"))), e.queue(newsTopic).Duplicates}, "[[a c d] 2]")
		e.audit()
	}},
	{"a webhook's deliveries wait for a full subscription up to a mebibyte, whatever the size of the last (FC-13)", func(e *env) {
		e.stalledTopic()
		for _, id := range []string{"m0", "m1", "m2", "m3"} {
			e.must(e.deliver(id, topicRow))
		}
		e.wantErr("beyond it", e.deliver("m4", 0), broker.ErrQuota)
		e.wantErr("a redelivery", e.deliver("m3", topicRow), nil)
		e.equal("waiting", []any{e.queue(newsTopic).Counts.Ready, e.queue(newsTopic).FullSubscription}, []any{3, path("slow")})
		var arrived []string
		for range 4 {
			arrived = append(arrived, ids(e.snapshot(path("slow")))...)
			e.drainAll(path("slow"))
			e.keep()
		}
		e.equal("arrived", arrived, "[m0 m1 m2 m3]")
		e.audit()
	}},
	{"a commit finds a topic full only between a subscription's rejection and the end of its backlog (FC-13)", func(e *env) {
		e.stalledTopic()
		commit := func(sends int) (rejected int64) {
			e.send(plainQueue, "m")
			effects := rows(newsTopic, "r", sends)
			for i := range effects {
				effects[i].Message.Body = make([]byte, topicRow)
			}
			e.readerConsumer(plainQueue)(1)[0](effects...)
			e.keepFor(2 * time.Second)
			return e.queue(plainQueue).Counts.TransferDeadLetter
		}
		e.equal("before the first rejection", commit(5), 0)
		e.equal("after it", commit(1), 1)
		for range 2 {
			e.drainAll(path("slow"))
			e.keep()
		}
		e.equal("with room for one", commit(2), 2)
		e.alter(path("slow"), func(q *broker.QueueSettings) { q.MaxSize = 0 })
		e.keepFor(5 * time.Second)
		e.equal("once it has been empty", commit(5), 2)
		e.audit()
	}},
	{"a topic's max_size bounds its delayed messages, and others pass them (SE-5)", func(e *env) {
		e.topic(broker.Topic{}, sub("a"))
		e.quota(newsTopic, 100)
		late := broker.Outgoing{Body: make([]byte, 60), Delay: time.Minute}
		e.sendTo(newsTopic, late)
		_, err := e.h.Broker.Send(e.ctx, newsTopic, late)
		e.wantErr("delayed", err, broker.ErrQuota)
		e.wantErr("at once", e.sized(newsTopic, 60), nil)
		e.advance(time.Minute)
		e.equal("copies, and what is used", []any{len(e.drainAll(path("a"))), e.queue(newsTopic).QuotaBytes}, "[2 0]")
		e.audit()
	}},
	{"a send through a forward fans out at once, so the topic is full after a mebibyte without maintenance (FC-13)", func(e *env) {
		e.stalledTopic()
		via := broker.DefaultQueue("via", false)
		via.ForwardTo, via.MaxMessageSize = newsTopic, topicRow
		e.apply(broker.Definitions{Queues: []broker.QueueSettings{via}})
		for range 10 {
			_, _ = e.h.Broker.Send(e.ctx, via.Name, broker.Outgoing{Body: make([]byte, topicRow)}) // the later ones may be rejected
		}
		e.equal("at most three wait", e.queue(newsTopic).Counts.Ready <= 3, true)
	}},
	{"an empty subscription takes an accepted message whose copies exceed its max_size (FC-13)", func(e *env) {
		topic, small := broker.DefaultTopic(newsTopic), sub("small", broker.Rule{Name: "a", SQL: "1 = 1"}, broker.Rule{Name: "b", SQL: "1 = 1", Action: "SET x = 1"})
		topic.MaxMessageSize, small.MaxMessageSize, small.MaxSize = topicRow, topicRow, topicRow
		e.apply(broker.Definitions{Queues: []broker.QueueSettings{topic, small, sub("other")}})
		e.must(e.deliver("large", topicRow*3/4))
		e.must(e.deliver("next", 1))
		e.advance(time.Second)
		e.equal("first", e.drainIDs(path("small")), "[large large]")
		e.advance(time.Second)
		e.equal("then", []any{e.drainIDs(path("small")), e.drainIDs(path("other"))}, "[[next next] [large next]]")
	}},
	{"a delivery can be repeated after its dead letter was purged", func(e *env) {
		e.topic(broker.Topic{}, sub("a"))
		e.must(e.deliver("m", 1))
		w := e.open(path("a"), 1)
		w.want(model.DeadLettered, deadLetter(w.receive().Units[0]))
		w.close()
		e.must(e.deliver("m", 1))
		e.equal("before", ids(e.snapshot(path("a"))), "[]")
		_, err := e.h.Broker.Purge(e.ctx, broker.FormatDeadLetterPath(path("a")))
		e.must(err)
		e.must(e.deliver("m", 1))
		e.equal("after", ids(e.snapshot(path("a"))), "[m]")
	}},
	{"an unrouted delivery can be repeated once a rule selects it, also if it has waited at the topic", func(e *env) {
		topic := broker.DefaultTopic(newsTopic)
		topic.DetectDuplicates = true
		e.apply(broker.Definitions{Queues: []broker.QueueSettings{topic, sub("a", broker.Rule{Name: "r", SQL: "1 = 0"})}})
		e.must(e.deliver("at once", 1))
		late := broker.SendOptions{IdempotencyKey: "waited", AnyContent: true, ForgetOnPurge: true}
		_, err := e.h.Broker.(model.OptionSender).SendWith(e.ctx, newsTopic, late, broker.Outgoing{MessageID: "waited", Delay: time.Second})
		e.must(err)
		e.advance(time.Second)
		e.apply(broker.Definitions{Queues: []broker.QueueSettings{sub("a")}})
		for _, id := range []string{"at once", "waited", "at once", "waited"} {
			e.must(e.deliver(id, 1))
		}
		e.equal("stored", ids(e.snapshot(path("a"))), "[at once waited]")
	}},
	{"a dropped message is unrouted in its receipt, also in a repeat's, and the first in ten minutes emits an event (BT-9)", func(e *env) {
		red := sub("red", broker.Rule{Name: "red", SQL: "color = 'red'"})
		e.topic(broker.Topic{}, red)
		send := func(key string) (unrouted []bool) {
			msgs := []broker.Outgoing{message(key + "0"), message(key + "1"), message(key + "2")}
			msgs[0].Properties, msgs[1].Properties = map[string]string{"color": "red"}, map[string]string{"Colour": "red", "size": "9"}
			sent, err := e.h.Broker.(model.OptionSender).SendWith(e.ctx, newsTopic, broker.SendOptions{IdempotencyKey: key}, msgs...)
			e.must(err)
			for _, r := range sent.Receipts {
				unrouted = append(unrouted, r.Unrouted)
			}
			return unrouted
		}
		e.equal("sent, repeated, and another", []any{send("a"), send("a"), send("b")}, "[[false true true] [false true true] [false true true]]")
		e.advance(11 * time.Minute)
		e.sendTo(newsTopic, broker.Outgoing{MessageID: "late", Delay: time.Second})
		e.advance(time.Second)
		e.topic(broker.Topic{Unrouted: "rest"}, red, sub("rest", []broker.Rule{}...))
		e.advance(11 * time.Minute)
		e.equal("kept", send("c"), "[false false false]")
		var reported []string
		for _, event := range e.events(newsTopic, "unrouted") {
			reported = append(reported, fmt.Sprint(event.Fields["message_id"], ":", event.Fields["property_names"]))
		}
		e.equal("events", reported, "[a1:Colour, size late:<nil>]")
		measures, err := e.h.Broker.Measure(e.ctx)
		e.must(err)
		for _, q := range measures.Queues {
			e.equal("measured of "+q.Name, q.Unrouted, map[string]int{newsTopic: 7}[q.Name])
		}
	}},
}

// topicRow is a size of which three messages fill a topic whose subscription is full.
const topicRow = 400 << 10

// stalledTopic has the subscription slow, which holds one topicRow.
func (e *env) stalledTopic() {
	topic, slow := broker.DefaultTopic(newsTopic), sub("slow")
	topic.MaxMessageSize, slow.MaxMessageSize, slow.MaxSize = topicRow, topicRow, topicRow
	e.apply(broker.Definitions{Queues: []broker.QueueSettings{topic, slow}})
}

// deliver sends to the topic as a webhook does.
func (e *env) deliver(id string, size int) error {
	options := broker.SendOptions{IdempotencyKey: id, AnyContent: true, StoreWhileOff: true, ForgetOnPurge: true}
	_, err := e.h.Broker.(model.OptionSender).SendWith(e.ctx, newsTopic, options, broker.Outgoing{MessageID: id, Body: make([]byte, size)})
	return err
}
