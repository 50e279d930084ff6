package messagecmd

import (
	"cmp"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
)

// peek goes through pages until it has shown enough, which may be all of the queue.
func (g commands) peek() *cobra.Command {
	var from int64
	var most int
	var handle string
	var where cmdutil.ConditionFlags
	cmd := &cobra.Command{
		Use:   "peek PATH [--from SEQ] [--max N] [--handle H] [--where CONDITION]",
		Short: "Inspect messages without locking them or counting a delivery",
		Long: `Inspect messages without locking them or counting a delivery.

The list is not a snapshot: on a busy queue, a message that is settled meanwhile may show as ready. Messages that a host has
prefetched are locked, also before their handler starts.`,
		Args:    cmdutil.Exactly("PATH"),
		PreRunE: func(*cobra.Command, []string) error { return cmp.Or(cmdutil.Positive("--max", most), where.Check()) },
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			p := g.Out.MessageRows(cmd, api.IsDeadLetterPath(args[0]))
			skipped, err := c.Admin.PeekEach(cmd.Context(), api.PeekRequest{Path: args[0], From: from, Max: most, Conversation: handle, Condition: where.Condition}, p.Yield)
			if err != nil {
				return err
			}
			g.Out.WarnSkipped(skipped)
			return p.End("no messages on " + args[0])
		}),
	}
	cmd.Flags().Int64Var(&from, "from", 0, "first sequence number to show")
	cmd.Flags().IntVar(&most, "max", 32, "maximum number of messages to show")
	cmd.Flags().StringVar(&handle, "handle", "", "only messages of this conversation")
	where.Flag(cmd)
	return cmd
}
