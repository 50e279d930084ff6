package cmdutil

import (
	"context"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/term"
	"parley/internal/text/english"
)

// SubscriptionsWithDeadLetters is for a hint, since a topic's own dead letters are not those of its subscriptions. It leaves out what it cannot read.
func (c *Link) SubscriptionsWithDeadLetters(ctx context.Context, topic *api.Topic) (found []api.Queue) {
	if len(topic.Subscriptions) == 0 {
		return nil
	}
	queues, _ := c.Admin.Queues(ctx)
	for i := range queues {
		if owner, _, isSubscription := broker.SplitSubscription(queues[i].Name); isSubscription && owner == topic.Topic && queues[i].Counts.DeadLetter > 0 {
			found = append(found, queues[i])
		}
	}
	return found
}

// WarnOfSubscriptions is for a command on the dead letters of path. If that is a topic, it names those that the command leaves out.
func (c *Link) WarnOfSubscriptions(ctx context.Context, out *term.Console, path string) {
	if path == "" {
		return
	}
	topic, err := c.Admin.Topic(ctx, broker.ParsePath(path).Entity)
	if err != nil {
		return
	}
	for _, q := range c.SubscriptionsWithDeadLetters(ctx, &topic) {
		out.Warn("a subscription has " + english.Plural(q.Counts.DeadLetter, "dead letter") + ": " + english.Command("deadletter list %s", q.Name))
	}
}
