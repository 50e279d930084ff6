package cli

import (
	"github.com/spf13/cobra"

	"parley/api"
)

// command is the group for one message that is named by its sequence number.
func (g messageCommands) command() *cobra.Command {
	return group("message", "Inspect, edit or remove a single message", g.show(), g.deadLetter(), g.remove(), g.cancel(),
		editCommand(deps(g), "Replace a waiting message with a copy that has a changed body or properties", func(path string) string { return path }))
}

// show prints all of one message, wherever it is in the queue.
func (g messageCommands) show() *cobra.Command {
	var seq int64
	return &cobra.Command{
		Use:     "show PATH SEQ",
		Short:   "Show a message in full, without locking it or counting a delivery",
		Args:    exactly("PATH", "SEQ"),
		PreRunE: readSequence(&seq),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			m, err := c.Client.Message(cmd.Context(), args[0], seq)
			if err != nil {
				return err
			}
			return g.out.wholeMessage(cmd, m)
		}),
	}
}

// deadLetter asks nothing, since a resubmit brings the message back.
func (g messageCommands) deadLetter() *cobra.Command {
	var seq int64
	var reason, description string
	cmd := &cobra.Command{
		Use:   "dead-letter QUEUE SEQ [--reason R] [--description D]",
		Short: "Move a waiting message to the dead-letter queue",
		Long: `Move a waiting message to the dead-letter queue, even if the queue is OFF.

Other messages keep their positions and delivery counts. The command fails if the message is still locked after 3 s, or
is not the first in its conversation. The queue's on_dead_letter setting decides what happens to the session or
conversation. An event records who ran the command.`,
		Args:    exactly("QUEUE", "SEQ"),
		PreRunE: readSequence(&seq),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			removed, err := c.Admin.DeadLetterMessage(cmd.Context(), api.DeadLetterMessageRequest{Path: args[0], SequenceNumber: seq, Reason: reason, Description: description})
			if err != nil {
				return err
			}
			return g.printRemoved(cmd, removed)
		}),
	}
	cmd.Flags().StringVar(&reason, "reason", "", "dead-letter reason")
	cmd.Flags().StringVar(&description, "description", "", "dead-letter description")
	return cmd
}

// remove is the command delete, a word that Go keeps for itself.
func (g messageCommands) remove() *cobra.Command {
	var seq int64
	sure := confirmation{out: g.out}
	cmd := &cobra.Command{
		Use:   "delete PATH SEQ [--yes]",
		Short: "Delete a waiting message or a dead letter",
		Long: `Delete a waiting message or a dead letter, even if the queue is OFF.

Asks for confirmation, unless --yes is given. Other messages keep their positions and delivery counts. The command fails
if the message is still locked after 3 s, or if deleting it would leave a gap in its conversation; dead-letter such a
message instead. An event records who ran the command.`,
		Args: exactly("PATH", "SEQ"),
		PreRunE: func(cmd *cobra.Command, args []string) error {
			if err := readSequence(&seq)(cmd, args); err != nil {
				return err
			}
			return sure.possible("permanently deletes message " + args[1] + " of " + args[0])
		},
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			if err := sure.ask("permanently deletes message %d of %s", seq, args[0]); err != nil {
				return err
			}
			removed, err := c.Admin.DeleteMessage(cmd.Context(), args[0], seq)
			if err != nil {
				return err
			}
			return g.printRemoved(cmd, removed)
		}),
	}
	sure.flag(cmd)
	return cmd
}

// cancel asks nothing: who scheduled messages has their numbers.
func (g messageCommands) cancel() *cobra.Command {
	var seqs []int64
	return &cobra.Command{
		Use:   "cancel QUEUE SEQ...",
		Short: "Cancel scheduled messages, all or none",
		Long: `Cancel scheduled messages by the sequence numbers that send printed, all or none. A message that is already due has a
new number and can no longer be cancelled; the error names it, and nothing is cancelled.`,
		Args: cobra.ArbitraryArgs,
		PreRunE: func(cmd *cobra.Command, args []string) (err error) {
			if len(args) < 2 {
				return usage("%s is missing: %s", []string{"QUEUE", "SEQ"}[len(args)], cmd.UseLine())
			}
			seqs, err = sequences(args[1:])
			return err
		},
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			cancelled, err := c.Client.CancelScheduled(cmd.Context(), args[0], seqs...)
			if err != nil {
				return err
			}
			p := g.out.rows(cmd, "SEQ", "OUTCOME")
			for _, m := range cancelled {
				p.row(m, m.SequenceNumber, m.Outcome)
			}
			return p.end("")
		}),
	}
}

// readSequence is the PreRunE of a command whose second argument is a sequence number.
func readSequence(seq *int64) func(*cobra.Command, []string) error {
	return func(_ *cobra.Command, args []string) (err error) {
		*seq, err = sequence(args[1])
		return err
	}
}

func (g messageCommands) printRemoved(cmd *cobra.Command, m api.MessageRemoved) error {
	return g.out.object(cmd, m, "path", m.Path, "sequence number", m.SequenceNumber, "outcome", m.Outcome)
}
