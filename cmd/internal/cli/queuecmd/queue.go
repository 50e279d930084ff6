package queuecmd

import (
	"github.com/spf13/cobra"

	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
)

type commands cmdutil.Deps

// Command returns the command "queue".
func Command(d cmdutil.Deps) *cobra.Command {
	g := commands(d)
	return cmdutil.Group("queue", "Inspect and manage queues",
		g.list("queues", func(*broker.QueueInfo) bool { return true }), g.show(), g.memory(),
		cmdutil.Changes(g.enable()), cmdutil.Changes(g.disable(), "what"),
		cmdutil.Changes(PurgeCommand(d, "Delete the messages of a queue, or of a dead-letter queue", nil)), cmdutil.Changes(g.remove()),
	)
}

// SubscriptionCommand returns the command "subscription". A subscription is shown as the queue that it is.
func SubscriptionCommand(d cmdutil.Deps) *cobra.Command {
	show := commands(d).show()
	show.Use, show.Short = "show SUBSCRIPTION", "Show one subscription, as queue show does, with its rules"
	return cmdutil.Group("subscription", "Inspect topic subscriptions",
		commands(d).list("subscriptions", func(q *broker.QueueInfo) bool { return q.Subscription != nil }), show)
}

// enable turns ON what poison handling turned OFF, and what disable disabled.
func (g commands) enable() *cobra.Command {
	return &cobra.Command{
		Use:   "enable QUEUE...",
		Short: "Enable a queue and reset its poison counters",
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			return g.switchAll(cmd, c, args, broker.QueueActive)
		}),
	}
}

// disable can leave one direction open: a queue that only drains, or only fills.
func (g commands) disable() *cobra.Command {
	var what string
	var status broker.QueueStatus
	cmd := &cobra.Command{
		Use:   "disable QUEUE... [--what all|send|receive]",
		Short: "Disable a queue, or only sending or receiving",
		Long: `Disable a queue, or only sending or receiving.

While sending is disabled, what handlers send to the queue goes to their own queue's transfer dead-letter queue, and stays
there until it is resubmitted. To pause processing only, use --what receive.`,
		PreRunE: func(*cobra.Command, []string) error {
			var ok bool
			status, ok = map[string]broker.QueueStatus{
				"all": broker.QueueDisabled, "send": broker.QueueSendDisabled, "receive": broker.QueueReceiveDisabled,
			}[what]
			if !ok {
				return cmdutil.Usagef("--what must be all, send or receive, got %q", what)
			}
			return nil
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			return g.switchAll(cmd, c, args, status)
		}),
	}
	cmd.Flags().StringVar(&what, "what", "all", "all, send or receive")
	return cmd
}

// switchAll gives each queue the status, whatever becomes of the others.
func (g commands) switchAll(cmd *cobra.Command, c *cmdutil.Link, names []string, s broker.QueueStatus) error {
	return g.Out.Each(cmd, term.Tally{Noun: "queue", Verb: "switched"}, "queue", "status", names, func(name string) (any, any, error) {
		if s == broker.QueueActive {
			g.printForecast(cmd, c, name)
		}
		set, err := c.Admin.SetQueueStatus(cmd.Context(), name, s)
		return set, set.Status, err
	})
}

// printForecast says what a poison message that is still there will do. An error must not keep the queue from being enabled.
func (g commands) printForecast(cmd *cobra.Command, c *cmdutil.Link, name string) {
	q, err := c.Admin.Queue(cmd.Context(), name)
	if err == nil && q.Disabled != nil && q.Disabled.IfEnabled != "" {
		g.Out.Warn(q.Disabled.IfEnabled, "queue", name)
	}
}

// parkedName is a session, or a conversation group.
func parkedName(g *broker.ParkedGroup) string {
	if g.Group != "" {
		return "group " + g.Group
	}
	return "session " + g.SessionID
}
