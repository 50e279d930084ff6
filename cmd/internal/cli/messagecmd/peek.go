package messagecmd

import (
	"cmp"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/model/convert"
)

// peek goes through pages until it has shown enough, which may be all of the queue.
func (g commands) peek() *cobra.Command {
	var from int64
	var most int
	var handle string
	var retained bool
	var where cmdutil.ConditionFlags
	cmd := &cobra.Command{
		Use:   "peek PATH [--from SEQ] [--max N] [--handle H] [--where CONDITION] [--retained]",
		Short: "Inspect messages without locking them or counting a delivery",
		Long: `Inspect messages without locking them or counting a delivery.

The list is not a snapshot: on a busy queue, a message that is settled meanwhile may show as ready. Messages that a host has
prefetched are locked, also before their handler starts.

--retained shows what retention keeps instead, conversation by conversation: received (status 0), waiting (1) and sent (3).`,
		PreRunE: func(cmd *cobra.Command, _ []string) error {
			if retained && (cmd.Flags().Changed("from") || cmd.Flags().Changed("where")) {
				return cmdutil.Usagef("--retained takes neither --from nor --where: select a conversation with --handle")
			}
			return cmp.Or(cmdutil.Positive("--max", most), where.Check())
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			if retained {
				return g.peekRetained(cmd, c, args[0], handle, most)
			}
			p := g.Out.MessageRows(cmd, convert.IsDeadLetterPath(args[0]))
			hasAny, req := false, api.PeekRequest{Path: args[0], From: from, Max: most, Conversation: handle, Condition: where.Condition}
			skipped, err := c.Admin.PeekEach(cmd.Context(), req, func(m api.Message) bool {
				hasAny = true
				return p.Yield(m)
			})
			if err != nil {
				return err
			}
			g.Out.WarnSkipped(skipped)
			empty := "no messages on " + args[0]
			if !hasAny && !p.JSON {
				empty += retainedHint(cmd.Context(), c, args[0])
			}
			return p.End(empty)
		}),
	}
	cmd.Flags().Int64Var(&from, "from", 0, "first sequence number to show")
	cmd.Flags().IntVar(&most, "max", 32, "maximum number of messages to show")
	cmd.Flags().Var(cmdutil.HandleFlag{To: &handle}, "handle", "only messages of this conversation")
	cmd.Flags().BoolVar(&retained, "retained", false, "show the retained messages of the queue's conversations")
	where.Flag(cmd)
	return cmd
}
