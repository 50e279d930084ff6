package config

import (
	"cmp"

	"parley/broker"
)

// defaultMaxBody is that of package httpapi, whose tests compare the two.
const defaultMaxBody = 4 << 20

// deliverySizes returns the size of the largest delivery, by each queue or topic that a webhook feeds and that states no max_message_size.
func (f *File) deliverySizes() map[string]int {
	if f.remoteDeliverySizes != nil {
		return f.remoteDeliverySizes
	}
	sizes := map[string]int{}
	for _, w := range f.Webhooks {
		sizes[w.Queue] = int(cmp.Or(orZero(f.Host.API.MaxBody), defaultMaxBody)) + broker.MaxHeaderSize
	}
	for i := range f.Queues {
		if q := &f.Queues[i]; q.MaxMessageSize != nil {
			delete(sizes, q.Name)
		}
	}
	for i := range f.Topics {
		if t := &f.Topics[i]; t.MaxMessageSize != nil {
			delete(sizes, t.Name)
		}
	}
	return sizes
}

// fitDeliveries lets those queues and topics take what the API takes, because some senders never retry after a 413.
// No max_message_size may exceed a max_size, and a topic shares it with its subscriptions.
func (f *File) fitDeliveries(queues []broker.QueueSettings) {
	for target, size := range f.deliverySizes() {
		var fed []*broker.QueueSettings
		for i := range queues {
			q := &queues[i]
			if topic, _, isSubscription := broker.SplitSubscription(q.Name); q.Name == target || isSubscription && topic == target {
				fed = append(fed, q)
				size = min(size, cmp.Or(q.MaxSize, size))
			}
		}
		for _, q := range fed {
			q.MaxMessageSize = max(q.MaxMessageSize, size)
		}
	}
}
