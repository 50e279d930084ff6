package cli

import (
	"strings"

	"github.com/spf13/cobra"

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

func (g topicCommands) listTopics() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List all topics with their subscriptions and unrouted message counts",
		Args:  exactly(),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, _ []string) error {
			topics, err := c.Admin.Topics(cmd.Context())
			if err != nil {
				return err
			}
			p := g.out.rows(cmd, "NAME", "STATUS", "SCHEDULED", "UNROUTED", "SUBSCRIPTIONS")
			for _, t := range topics {
				p.row(t, t.Topic, t.Status, t.Counts.Scheduled, t.Unrouted, strings.Join(t.Subscriptions, ", "))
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
			t, err := c.Admin.Topic(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			q := t.Info
			pairs := []any{
				"name", q.Name, "status", statusText(q), "subscriptions", strings.Join(t.Subscriptions, ", "), "scheduled", q.Counts.Scheduled,
				"awaiting fan-out", q.Counts.Ready, "dead letters", q.Counts.DeadLetter,
				"unrouted", q.Unrouted, "unrouted messages go to", q.Topic.Unrouted, "duplicates dropped", q.Duplicates,
				"max message size", q.MaxMessageSize, "time to live", orForever(q.DefaultTTL), "durable", durableText(q.Durable),
			}
			if q.Topic.FilterDialect != "" {
				pairs = append(pairs, "filter dialect", q.Topic.FilterDialect)
			}
			return g.out.object(cmd, t, append(pairs, blockedPairs(q)...)...)
		}),
	}
}
