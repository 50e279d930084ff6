package messagecmd

import (
	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
)

// command is the group for one message that is named by its sequence number.
func (g commands) command() *cobra.Command {
	withID, changes := cmdutil.MessageIDFlag, cmdutil.Changes
	return cmdutil.Group("message", "Inspect, edit or remove a single message", withID(g.show()),
		changes(withID(g.deadLetter())), changes(withID(g.remove())), changes(withID(g.cancel())),
		EditCommand(cmdutil.Deps(g), "Replace a waiting message with a copy that has a changed body or properties", func(path string) string { return path }))
}

// show prints all of one message, wherever it is in the queue.
func (g commands) show() *cobra.Command {
	var seq int64
	return &cobra.Command{
		Use:     "show PATH SEQ",
		Short:   "Show a message in full, without locking it or counting a delivery",
		PreRunE: cmdutil.ParseSequenceArg(&seq),
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			m, err := c.Admin.Message(cmd.Context(), args[0], seq)
			if err != nil {
				return err
			}
			return g.Out.WholeMessage(cmd, m)
		}),
	}
}

// deadLetter asks nothing, since a resubmit brings the message back.
func (g commands) deadLetter() *cobra.Command {
	var seq int64
	var reason, description string
	var props, removedProps []string
	cmd := &cobra.Command{
		Use:   "dead-letter QUEUE SEQ [--reason R] [--description D]",
		Short: "Move a waiting message to the dead-letter queue",
		Long: `Move a waiting message to the dead-letter queue, even if the queue is OFF.

Other messages keep their positions and delivery counts. The command fails if the message is still locked after 3 s, or
is not the first in its conversation. The queue's on_dead_letter setting decides what happens to the session or
conversation. An event records who ran the command.`,
		PreRunE: cmdutil.ParseSequenceArg(&seq),
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			var changed api.Outgoing
			if err := cmdutil.SetProperties(&changed, props); err != nil {
				return err
			}
			removed, err := c.Admin.DeadLetterMessage(cmd.Context(), api.DeadLetterMessageRequest{
				Path: args[0], SequenceNumber: seq, Reason: reason, Description: description,
				Changes: &api.PropertyChanges{Properties: changed.Properties, PropertyTypes: changed.PropertyTypes, RemoveProperties: removedProps},
			})
			if err != nil {
				return err
			}
			return g.printRemoved(cmd, removed)
		}),
	}
	cmd.Flags().StringVar(&reason, "reason", "", "dead-letter reason")
	cmd.Flags().StringVar(&description, "description", "", "dead-letter description")
	cmd.Flags().StringArrayVar(&props, "prop", nil, "a property to set or replace; same format as for send")
	cmd.Flags().StringArrayVar(&removedProps, "prop-remove", nil, "the name of a property to remove")
	return cmd
}

// remove is the command delete, a word that Go keeps for itself.
func (g commands) remove() *cobra.Command {
	var seq int64
	sure := cmdutil.Confirmation{Out: g.Out}
	cmd := &cobra.Command{
		Use:   "delete PATH SEQ [--yes]",
		Short: "Delete a waiting message or a dead letter",
		Long: `Delete a waiting message or a dead letter, even if the queue is OFF.

Asks for confirmation, unless --yes is given. Other messages keep their positions and delivery counts. The command fails
if the message is still locked after 3 s, or if deleting it would leave a gap in its conversation; dead-letter such a
message instead. An event records who ran the command.`,
		PreRunE: func(cmd *cobra.Command, args []string) error {
			if err := cmdutil.ParseSequenceArg(&seq)(cmd, args); err != nil {
				return err
			}
			return sure.Require("permanently deletes message " + args[1] + " of " + args[0])
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			ctx := cmd.Context()
			if m, err := c.Admin.Message(ctx, args[0], seq); err == nil { // the prompt may wait for long
				ctx = broker.WithMessageIDs(ctx, map[int64]string{seq: m.Stored.MessageID})
			}
			if err := sure.Ask("permanently deletes message %d of %s", seq, args[0]); err != nil {
				return err
			}
			removed, err := c.Admin.DeleteMessage(ctx, args[0], seq)
			if err != nil {
				return err
			}
			return g.printRemoved(cmd, removed)
		}),
	}
	sure.Flag(cmd)
	return cmd
}

// cancel asks nothing: who scheduled messages has their numbers.
func (g commands) cancel() *cobra.Command {
	var seqs []int64
	return &cobra.Command{
		Use:   "cancel QUEUE SEQ...",
		Short: "Cancel scheduled messages, all or none",
		Long: `Cancel scheduled messages by the sequence numbers that send printed, all or none. A message that is already due has a
new number and can no longer be cancelled; the error names it, and nothing is cancelled.`,
		Args: cobra.ArbitraryArgs,
		PreRunE: func(cmd *cobra.Command, args []string) (err error) {
			if len(args) < 2 {
				return cmdutil.Usagef("%s is missing: %s", []string{"QUEUE", "SEQ"}[len(args)], cmd.UseLine())
			}
			if seqs, err = cmdutil.ParseSequences(args[1:]); err != nil {
				return err
			}
			return cmdutil.ExpectMessageIDs(cmd, seqs...)
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			cancelled, err := c.Admin.CancelScheduled(cmd.Context(), args[0], seqs, "")
			if err != nil {
				return err
			}
			p := g.Out.Rows(cmd, "SEQ", "OUTCOME")
			for _, m := range cancelled {
				p.Row(m, m.SequenceNumber, m.Outcome)
			}
			return p.End("")
		}),
	}
}

func (g commands) printRemoved(cmd *cobra.Command, m api.MessageRemoved) error {
	return g.Out.Object(cmd, m, "path", m.Path, "sequence number", m.SequenceNumber, "outcome", m.Outcome)
}
