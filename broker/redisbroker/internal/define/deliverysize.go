package define

import (
	"cmp"
	"maps"
	"slices"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
)

// A queue that states no max_message_size takes the deliveries of its webhooks. Package config sees to that within one file, and this
// does where the webhook and the queue's settings are in two.

func fittedTo(size int, q broker.QueueSettings) broker.QueueSettings {
	q.MaxMessageSize = max(q.MaxMessageSize, min(size, cmp.Or(q.MaxSize, size)))
	return q
}

// withOthersDeliveries fits a queue of this file to the webhook of another.
func (p *plan) withOthersDeliveries(d broker.Definition, m catalog.Mark) broker.Definition {
	q, isQueue := d.(broker.QueueSettings)
	if !isQueue || m.FedBy == p.origin.Source || slices.Contains(p.origin.StatedSizes, q.Name) {
		return d
	}
	return fittedTo(m.DeliverySize, q)
}

// feedQueues notes the queues that this file's webhooks feed, and fits those that another file has configured. It follows every add.
func (p *plan) feedQueues() {
	for _, name := range slices.Sorted(maps.Keys(p.origin.DeliverySizes)) {
		r := broker.Ref{Kind: broker.KindQueue, Name: name}
		planned, isListed := p.named[r]
		if !isListed {
			planned = p.was.Get(r)
		}
		q, exists := planned.(broker.QueueSettings)
		if !exists || q.Topic != nil || p.was.IsPlugin(name) || slices.Contains(p.gone, r) {
			continue
		}
		m, size := p.plannedMark(r), p.origin.DeliverySizes[name]
		if m.FedBy != p.origin.Source || m.DeliverySize != size {
			m.FedBy, m.DeliverySize = p.origin.Source, size
			p.set = append(p.set, entityWrite{catalog.MarkField(r), m})
		}
		if fitted := fittedTo(size, q); !m.HasStatedSize && q.MaxMessageSize == broker.DefaultMaxMessageSize && fitted.MaxMessageSize != q.MaxMessageSize {
			c := broker.Change{Action: broker.ActionAlter, Kind: string(r.Kind), Name: name, Detail: broker.Altered(q, fitted) + ", for a webhook of this file"}
			p.changes = append(slices.DeleteFunc(p.changes, func(o broker.Change) bool { return o.Kind == c.Kind && o.Name == name && o.Action == broker.ActionNone }), c)
			p.named[r] = fitted
			p.write(fitted, p.was.NumberOf(name))
			p.tell("definition_altered", r, "detail", c.Detail)
		}
	}
}

func (p *plan) plannedMark(r broker.Ref) catalog.Mark {
	for _, w := range slices.Backward(p.set) {
		if w.field == catalog.MarkField(r) {
			return w.value.(catalog.Mark)
		}
	}
	return p.was.Mark(r)
}
