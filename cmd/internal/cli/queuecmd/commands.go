package queuecmd

import (
	"github.com/spf13/cobra"

	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/text/english"
)

type commands cmdutil.Deps

// Command returns the command "queue".
func Command(d cmdutil.Deps) *cobra.Command { return commands(d).command() }

// rulePairs are the rules of a subscription for people; none for a queue.
func rulePairs(q *broker.QueueInfo) (pairs []any) {
	if q.Subscription == nil {
		return nil
	}
	if len(q.Subscription.Rules) == 0 {
		return []any{"rules", "none: it receives only unrouted messages, if the topic sends them here"}
	}
	for _, r := range q.Subscription.Rules {
		pairs = append(pairs, "rule "+r.Name, r.String())
	}
	if q.Subscription.DropFailures {
		pairs = append(pairs, "filter errors", english.Plural(q.FilterErrors, "message")+", not dead-lettered")
	}
	return pairs
}

// SubscriptionCommand returns the command "subscription". A subscription is shown as the queue that it is.
func SubscriptionCommand(d cmdutil.Deps) *cobra.Command {
	show := commands(d).show()
	show.Args = cmdutil.Exactly("QUEUE")
	show.Use, show.Short = "show SUBSCRIPTION", "Show one subscription, as queue show does, with its rules"
	return cmdutil.Group("subscription", "Inspect topic subscriptions",
		commands(d).listOf("subscriptions", func(q *broker.QueueInfo) bool { return q.Subscription != nil }), show)
}
