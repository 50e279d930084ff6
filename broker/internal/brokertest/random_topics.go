package brokertest

import (
	"time"

	"parley/broker"
)

// news has the steps that publish to the topic and read its subscriptions.
type news struct{ *driver }

// redCopy is the suffix that a rule adds to the id of a copy.
const redCopy = ".red"

// newsSubscriptions returns the topic's subscriptions. One gets every message. The other gets those with the subject red, under a changed id,
// since the model identifies messages by their ids.
func newsSubscriptions() []broker.QueueSettings {
	all, red := sub("all"), sub("red", broker.Rule{Name: "red", SQL: "sys.Label = 'red'", Action: "SET sys.MessageId = sys.MessageId + '" + redCopy + "'"})
	all.MaxDelivery, red.MaxDelivery = 2, 3
	return []broker.QueueSettings{all, red}
}

// publish sends messages to the topic, perhaps with connection faults.
func (d news) publish() {
	d.touch(path("all"), path("red"))
	msgs := make([]broker.Outgoing, 1+d.number("messages", 3))
	for i := range msgs {
		msgs[i] = message(d.name())
		msgs[i].SessionID, msgs[i].TTL = d.session(newsTopic, "a", "b"), d.ttl()
		msgs[i].Subject = pick(d.driver, "subject", []string{"red", "blue"})
	}
	late := d.chance("later", 10)
	if late { // delayed messages wait at the topic, and reach the subscriptions as transmitted ones would
		for i := range msgs {
			msgs[i].Delay, msgs[i].TTL = time.Second, 0
		}
	}
	if d.chance("lost reply", 20) {
		d.h.LoseReply(0, 1)
	}
	rs, err := d.h.Broker.Send(d.ctx, newsTopic, msgs...)
	d.h.Calm()
	if err != nil || len(rs) != len(msgs) {
		d.fail("publish: %v, %d receipts", err, len(rs))
	}
	for _, m := range msgs {
		d.note("publish %s (session %q), %s, in %v for %v", m.MessageID, m.SessionID, m.Subject, m.Delay, m.TTL)
		d.m.seen["published"]++
		d.copied(path("all"), m, late)
		if m.Subject == "red" {
			d.m.seen["published to both"]++
			m.MessageID += redCopy
			d.copied(path("red"), m, late)
		}
	}
}

// copied notes the copy of a subscription.
func (d news) copied(queue string, m broker.Outgoing, late bool) {
	m.Delay = 0
	q := d.m.queues[queue]
	q.send(nil, m)
	if late {
		d.m.msgs[m.MessageID].fate = flying
		q.arrived--
	}
}

// open opens a reader on a subscription.
func (d news) open() {
	q := d.m.queues[pick(d.driver, "subscription", []string{path("all"), path("red")})]
	d.touch(q.Name)
	d.hosts.openOn(q)
}
