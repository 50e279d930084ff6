package define

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/internal/model"
)

// Some senders of webhooks never retry after a 413. So each queue, topic and template that a delivery can reach takes the largest one, whichever
// file defines it, unless it states a max_message_size. A size outlives its webhook, since hosts with the earlier file may still serve that.

// deliveryWalk follows deliveries through the definitions as the plan will leave them.
type deliveryWalk struct {
	queues        map[string]broker.QueueSettings // by the name of a queue or a template
	isStated      map[string]bool
	subscriptions map[string][]string // by topic
	arriving      map[string]int      // the largest delivery that has been followed to each
	sizes         map[string]int      // the max_message_size of those that state none
}

// planDeliverySizes precedes every add, so that a queue which has its size already is not seen as altered. It runs again after removals.
func (p *plan) planDeliverySizes(defs *broker.Definitions) {
	largest := map[string]int{}
	for _, r := range p.was.Marked() {
		if size := p.was.Mark(r).DeliverySize; size > 0 {
			largest[r.Name] = size
		}
	}
	for name, size := range p.origin.DeliverySizes {
		largest[name] = max(largest[name], size)
	}
	if len(largest) == 0 {
		return
	}
	w := deliveryWalk{map[string]broker.QueueSettings{}, map[string]bool{}, map[string][]string{}, map[string]int{}, map[string]int{}}
	for _, name := range p.was.DeclaredQueues() {
		if r := (broker.Ref{Kind: broker.KindQueue, Name: name}); !slices.Contains(p.gone, r) {
			w.addStored(p.was, r)
		}
	}
	for _, t := range p.was.Templates() {
		w.addStored(p.was, t.Ref())
	}
	for _, d := range defs.All() {
		if q, isQueue := settingsOf(d); isQueue && !p.leavesSettings(d, p.was.Mark(d.Ref())) {
			w.queues[q.Name] = q
			w.isStated[q.Name] = slices.Contains(p.origin.StatedSizes, q.Name) || q.MaxMessageSize != broker.DefaultMaxMessageSize
		}
	}
	for name := range w.queues {
		if topic, _, isSubscription := broker.SplitSubscription(name); isSubscription {
			w.subscriptions[topic] = append(w.subscriptions[topic], name)
		}
	}
	for name, size := range largest {
		w.follow(name, size)
	}
	p.deliveries = w
}

func (w *deliveryWalk) addStored(known *catalog.Known, r broker.Ref) {
	q, _ := settingsOf(known.Get(r))
	m := known.Mark(r)
	w.queues[r.Name], w.isStated[r.Name] = q, m.HasStatedSize || m.DeliverySize == 0 && q.MaxMessageSize != broker.DefaultMaxMessageSize
}

// follow takes a delivery to a queue, and on from there. No max_message_size may exceed a max_size, and a topic shares it with its subscriptions.
func (w *deliveryWalk) follow(target string, size int) {
	name := w.definerOf(target)
	if target == "" || size <= w.arriving[name] {
		return
	}
	w.arriving[name] = size
	reached := append([]string{name}, w.subscriptions[name]...)
	for _, queue := range reached {
		size = min(size, cmp.Or(w.queues[queue].MaxSize, size))
	}
	if w.isStated[name] {
		size = min(size, w.queues[name].MaxMessageSize)
	}
	for _, queue := range reached {
		if !w.isStated[name] {
			w.sizes[queue] = max(size, broker.DefaultMaxMessageSize)
		}
	}
	for _, queue := range reached {
		w.follow(w.queues[queue].ForwardTo, size)
		w.follow(w.queues[queue].ForwardDeadTo, size)
	}
}

// definerOf returns the template that gives a queue its settings, or else the queue.
func (w *deliveryWalk) definerOf(queue string) string {
	if _, exists := w.queues[queue]; exists {
		return queue
	}
	for end := len(queue); end >= 0; end-- {
		if _, exists := w.queues[queue[:end]+"*"]; exists {
			return queue[:end] + "*"
		}
	}
	return queue
}

func (p *plan) withDeliverySize(d broker.Definition) broker.Definition {
	switch sized := d.(type) {
	case broker.QueueSettings:
		sized.MaxMessageSize = cmp.Or(p.deliveries.sizes[sized.Name], sized.MaxMessageSize)
		return sized
	case broker.PluginTemplate:
		sized.Queue.MaxMessageSize = cmp.Or(p.deliveries.sizes[sized.Name], sized.Queue.MaxMessageSize)
		sized.Plans = maps.Clone(sized.Plans)
		for name, plan := range sized.Plans {
			if size := p.deliveries.arriving[sized.Name]; size > 0 && !plan.HasStatedSize {
				plan.Queue.MaxMessageSize = max(min(size, plan.Queue.MaxSize), broker.DefaultMaxMessageSize)
				sized.Plans[name] = plan
			}
		}
		return sized
	}
	return d
}

// resizeOthers follows every add. It marks what a delivery reaches, and alters the queues and templates that other files have configured.
func (p *plan) resizeOthers() {
	w := &p.deliveries
	for _, name := range slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(w.arriving)), maps.Keys(w.sizes))))) {
		r := broker.Ref{Kind: broker.KindQueue, Name: name}
		if strings.HasSuffix(name, "*") {
			r.Kind = broker.KindPluginTemplate
		}
		has := func(action string) func(model.Change) bool {
			return func(c model.Change) bool { return c.Kind == string(r.Kind) && c.Name == name && c.Action == action }
		}
		if isOutdated := p.named[r] != nil && slices.ContainsFunc(p.changes, has(model.ActionKeep)); isOutdated || slices.Contains(p.gone, r) {
			continue
		}
		if m := p.plannedMark(r); w.arriving[name] > 0 && (m.DeliverySize != w.arriving[name] || m.HasStatedSize != w.isStated[name]) {
			m.DeliverySize, m.HasStatedSize = w.arriving[name], w.isStated[name]
			p.set = append(p.set, entityWrite{catalog.MarkField(r), m})
		}
		planned := p.named[r]
		if planned == nil {
			planned = p.was.Get(r)
		}
		if planned == nil {
			continue
		}
		sized := p.withDeliverySize(planned)
		if diff := broker.Altered(planned, sized); diff != "" {
			c := model.Change{Action: model.ActionAlter, Kind: string(r.Kind), Name: name, Detail: diff + ", for a webhook's deliveries"}
			p.changes = append(slices.DeleteFunc(p.changes, has(model.ActionNone)), c)
			p.named[r] = sized
			p.write(sized, p.was.NumberOf(name))
			p.tell("definition_altered", r, "detail", c.Detail)
		}
	}
}

func (p *plan) plannedMark(r broker.Ref) catalog.Mark {
	field := catalog.MarkField(r)
	for _, w := range slices.Backward(p.set) {
		if w.field == field {
			return w.value.(catalog.Mark)
		}
	}
	return p.was.Mark(r)
}
