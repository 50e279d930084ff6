package topiccmd

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/queuecmd"
	"parley/cmd/internal/cli/term"
)

type commands cmdutil.Deps

// Commands returns the commands topic, subscription and rule.
func Commands(d cmdutil.Deps) []*cobra.Command {
	g := commands(d)
	return []*cobra.Command{
		cmdutil.Group("topic", "Inspect topics", g.listTopics(), g.showTopic()),
		queuecmd.SubscriptionCommand(d),
		cmdutil.Group("rule", "Inspect and test subscription rules", g.listRules(), g.showRule(), g.testRules()),
	}
}

func (g commands) listTopics() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List all topics with their subscriptions and unrouted message counts",
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
			topics, err := c.Admin.Topics(cmd.Context())
			if err != nil {
				return err
			}
			p := g.Out.Rows(cmd, "NAME", "STATUS", "SCHEDULED", "UNROUTED", "SUBSCRIPTIONS")
			for _, t := range topics {
				p.Row(t, t.Topic, t.Status, t.Counts.Scheduled, t.Unrouted, strings.Join(t.Subscriptions, ", "))
			}
			return p.End("no topics in namespace " + c.Opt.Namespace)
		}),
	}
}

func (g commands) showTopic() *cobra.Command {
	return &cobra.Command{
		Use:   "show TOPIC",
		Short: "Show a topic's status, subscriptions, settings and pending messages",
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			t, err := c.Admin.Topic(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			q := t.Info
			pairs := []any{
				"name", q.Name, "status", queuecmd.StatusText(q), "subscriptions", strings.Join(t.Subscriptions, ", "), "scheduled", q.Counts.Scheduled,
				"awaiting fan-out", q.Counts.Ready, "dead letters", q.Counts.DeadLetter,
				"unrouted", q.Unrouted, "unrouted messages go to", q.Topic.Unrouted, "duplicates dropped", q.Duplicates,
				"max message size", q.MaxMessageSize, "time to live", term.OrForever(q.DefaultTTL), "durable", term.DurableText(q.Durable, q.SkipReplicas),
			}
			for _, subscription := range c.SubscriptionsWithDeadLetters(cmd.Context(), &t) {
				pairs = append(pairs, "dead letters of "+subscription.Name, subscription.Counts.DeadLetter)
			}
			size := term.When(q.MaxSize > 0, fmt.Sprintf("%d bytes, of which %d are used", q.MaxSize, q.QuotaBytes))
			pairs = append(pairs, "compression", q.Compression, "max size", size, "filter dialect", q.Topic.FilterDialect)
			return g.Out.Object(cmd, t, append(pairs, queuecmd.BlockedPairs(q)...)...)
		}),
	}
}
