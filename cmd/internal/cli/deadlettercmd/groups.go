package deadlettercmd

import (
	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
)

// groups counts dead letters that died alike.
func (g commands) groups() *cobra.Command {
	var s cmdutil.DeadLetterFlags
	cmd := &cobra.Command{
		Use:   "groups PATH [--since T] [--until T] [--where CONDITION]",
		Short: "Count dead letters by cause, most frequent first",
		Long: `Count dead letters by cause, most frequent first.

Dead letters in a group have the same reason, plugin, message type and error text, ignoring numbers and ids (shown as
#). A group's id is the same on every queue; pass it to list, export or resubmit with --group.`,
		PreRunE: func(*cobra.Command, []string) error { return s.Read() },
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			progress := g.Out.Progress("reading the dead letters of "+args[0], 0)
			found, err := c.Admin.DeadLetterGroups(cmd.Context(), api.DeadLetterGroupsRequest{Path: args[0], Filter: s.Filter})
			progress.End()
			if err != nil {
				return err
			}
			g.Out.WarnSkipped(found.Skipped)
			p := g.Out.Rows(cmd, "GROUP", "COUNT", "REASON", "ERROR", "TYPE", "PLUGIN", "FIRST", "LAST")
			for _, one := range found.Groups {
				p.Row(one, one.Group, one.Count, one.Reason, one.Pattern, term.ShortType(one.MessageType), one.Digest[:min(len(one.Digest), term.ShownDigest)], one.First, one.Last)
			}
			return g.endList(cmd, c, p, args[0])
		}),
	}
	s.Flags(cmd)
	return cmd
}
