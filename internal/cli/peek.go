package cli

import (
	"cmp"

	"github.com/spf13/cobra"

	"parley/api"
)

// peek goes through pages until it has shown enough, which may be all of the queue.
func (g messageCommands) peek() *cobra.Command {
	var from int64
	var most int
	var handle string
	var where condition
	cmd := &cobra.Command{
		Use:     "peek PATH [--from SEQ] [--max N] [--handle H] [--where CONDITION]",
		Short:   "Inspect messages without locking them or counting a delivery",
		Args:    exactly("PATH"),
		PreRunE: func(*cobra.Command, []string) error { return cmp.Or(positive("--max", most), where.check()) },
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			p := g.out.messageRows(cmd, api.IsDeadLetterPath(args[0]))
			skipped, err := c.Client.PeekEach(cmd.Context(), api.PeekRequest{Path: args[0], From: from, Max: most, Conversation: handle, Condition: where.Condition}, p.yield)
			if err != nil {
				return err
			}
			g.out.warnSkipped(skipped)
			return p.end("no messages on " + args[0])
		}),
	}
	cmd.Flags().Int64Var(&from, "from", 0, "first sequence number to show")
	cmd.Flags().IntVar(&most, "max", 32, "maximum number of messages to show")
	cmd.Flags().StringVar(&handle, "handle", "", "only messages of this conversation")
	where.flag(cmd)
	return cmd
}
