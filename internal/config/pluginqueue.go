package config

import (
	"fmt"

	"parley/broker"
	"parley/internal/model"
)

// pluginQueue checks which messages plugin i handles, and returns the path of their queue in canonical form: of a
// queue, of a subscription, or of the dead-letter queue of either.
func (c *checker) pluginQueue(i int) string {
	at := []any{"plugins", i, "queue"}
	p := broker.ParsePath(c.f.Plugins[i].Queue)
	c.name("plugins", i, "queue", p.Entity, model.CheckEntityName)
	if p.Sub == broker.SubTransfer {
		c.bad(fmt.Sprintf("%s cannot have a plugin: use parley deadletter resubmit once the target accepts its messages", p), at...)
	}
	if c.f.isTopic(p.Entity) {
		c.bad(fmt.Sprintf("%q is a topic: name one of its subscriptions, such as %s", p.Entity, broker.FormatSubscriptionPath(p.Entity, "NAME")), at...)
	}
	for _, q := range c.f.Queues {
		switch {
		case q.Name != p.Entity:
		case p.Sub == broker.SubNone && q.ForwardTo != "":
			c.refuse(broker.ErrForwardOfPlugin.With("queue %q forwards to %q: attach the plugin to that queue, or remove forward_to", q.Name, q.ForwardTo), at...)
		case p.Sub == broker.SubDeadLetter && q.ForwardDeadTo != "":
			c.refuse(broker.ErrForwardOfPlugin.With("dead letters of queue %q go to %q: attach the plugin to that queue, or remove forward_dead_letters_to", q.Name, q.ForwardDeadTo), at...)
		}
	}
	c.f.Plugins[i].Queue = p.String()
	return p.String()
}
