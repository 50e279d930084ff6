package cli

import (
	"github.com/spf13/cobra"

	"parley/broker"
)

// command is the group "queue".
func (g queueCommands) command() *cobra.Command {
	return group("queue", "Inspect and manage queues",
		g.list(), g.show(),
		g.enable(), g.disable(),
		g.purge(), g.remove(),
	)
}

// enable turns ON what poison handling turned OFF, and what disable disabled.
func (g queueCommands) enable() *cobra.Command {
	return &cobra.Command{
		Use:   "enable QUEUE...",
		Short: "Enable a queue and reset its poison counters",
		Args:  several("QUEUE"),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			return g.switchAll(cmd, c, args, broker.QueueActive)
		}),
	}
}

// disable can leave one direction open: a queue that only drains, or only fills.
func (g queueCommands) disable() *cobra.Command {
	var what string
	var status broker.QueueStatus
	cmd := &cobra.Command{
		Use:   "disable QUEUE... [--what all|send|receive]",
		Short: "Disable a queue, or only sending or receiving",
		Args:  several("QUEUE"),
		PreRunE: func(*cobra.Command, []string) error {
			var ok bool
			status, ok = map[string]broker.QueueStatus{
				"all": broker.QueueDisabled, "send": broker.QueueSendDisabled, "receive": broker.QueueReceiveDisabled,
			}[what]
			if !ok {
				return usage("--what must be all, send or receive, got %q", what)
			}
			return nil
		},
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			return g.switchAll(cmd, c, args, status)
		}),
	}
	cmd.Flags().StringVar(&what, "what", "all", "all, send or receive")
	return cmd
}

// switchAll gives each queue the status, whatever becomes of the others.
func (g queueCommands) switchAll(cmd *cobra.Command, c *connection, names []string, s broker.QueueStatus) error {
	return g.out.each(cmd, tally{noun: "queue", verb: "switched"}, "queue", "status", names, func(name string) (any, any, error) {
		set, err := c.Admin.SetQueueStatus(cmd.Context(), name, s)
		return set, set.Status, err
	})
}

// parkedName is a session, or a conversation group.
func parkedName(g *broker.ParkedGroup) string {
	if g.Group != "" {
		return "group " + g.Group
	}
	return "session " + g.SessionID
}
