package cli

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
)

// topic is the group "topic".
func (g topicCommands) topic() *cobra.Command {
	return group("topic", "Inspect topics", g.listTopics(), g.showTopic())
}

// subscription is the group "subscription". A subscription is a queue, and shown as one.
func (g topicCommands) subscription() *cobra.Command {
	show := queueCommands(g).show()
	show.Use, show.Short = "show SUBSCRIPTION", "Show one subscription, as queue show does, with its rules"
	return group("subscription", "Inspect topic subscriptions",
		queueCommands(g).listOf("subscriptions", func(q *broker.QueueInfo) bool { return q.Subscription != nil }), show)
}

// topics are the names of all topics, in order, and those of the subscriptions of each.
func topics(ctx context.Context, c *connection) (names []string, subscriptions map[string][]string, err error) {
	defs, err := c.admin.Defined(ctx)
	subscriptions = map[string][]string{}
	for i := range defs.Queues {
		q := &defs.Queues[i]
		if q.Topic != nil {
			names = append(names, q.Name)
		}
		if topic, name, ok := broker.SplitSubscription(q.Name); ok {
			subscriptions[topic] = append(subscriptions[topic], name)
		}
	}
	return names, subscriptions, err
}

func (g topicCommands) listTopics() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List all topics with their subscriptions and unrouted message counts",
		Args:  exactly(),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, _ []string) error {
			names, subs, err := topics(cmd.Context(), c)
			if err != nil {
				return err
			}
			p := g.out.rows(cmd, "NAME", "STATUS", "SCHEDULED", "UNROUTED", "SUBSCRIPTIONS")
			for _, name := range names {
				q, err := c.admin.Queue(cmd.Context(), name)
				if err != nil {
					return err
				}
				p.row(api.NewTopic(&q, subs[name]), name, string(q.Status), q.Counts.Scheduled, q.Unrouted, strings.Join(subs[name], ", "))
			}
			return p.end("no topics in namespace " + c.opt.namespace)
		}),
	}
}

func (g topicCommands) showTopic() *cobra.Command {
	return &cobra.Command{
		Use:   "show TOPIC",
		Short: "Show a topic's status, subscriptions, settings and pending messages",
		Args:  exactly("TOPIC"),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			q, err := c.admin.Queue(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if q.Topic == nil {
				return broker.ErrUnknownEntity.With("%q is not a topic: see parley topic list", args[0])
			}
			_, subs, err := topics(cmd.Context(), c)
			if err != nil {
				return err
			}
			pairs := []any{
				"name", q.Name, "status", statusText(&q), "subscriptions", strings.Join(subs[q.Name], ", "), "scheduled", q.Counts.Scheduled,
				"awaiting fan-out", q.Counts.Ready, "dead letters", q.Counts.DeadLetter,
				"unrouted", q.Unrouted, "unrouted messages go to", q.Topic.Unrouted, "duplicates dropped", q.Duplicates,
				"max message size", q.MaxMessageSize, "time to live", orForever(q.DefaultTTL), "durable", durableText(q.Durable),
			}
			if q.Topic.FilterDialect != "" {
				pairs = append(pairs, "filter dialect", q.Topic.FilterDialect)
			}
			return g.out.object(cmd, api.NewTopic(&q, subs[q.Name]), append(pairs, blockedPairs(&q)...)...)
		}),
	}
}
