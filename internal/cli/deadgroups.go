package cli

import (
	"github.com/spf13/cobra"

	"parley/api"
)

// groups counts dead letters that died alike.
func (g deadletterCommands) groups() *cobra.Command {
	var s selection
	cmd := &cobra.Command{
		Use:   "groups PATH [--since T] [--until T] [--where CONDITION]",
		Short: "Count dead letters by cause, most frequent first",
		Long: `Count dead letters by cause, most frequent first.

Dead letters in a group have the same reason, plugin, message type and error text, ignoring numbers and ids (shown as
#). A group's id is the same on every queue; pass it to list, export or resubmit with --group.`,
		Args:    exactly("PATH"),
		PreRunE: func(*cobra.Command, []string) error { return s.read() },
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			progress := g.out.progress("reading the dead letters of "+args[0], 0)
			found, err := c.Admin.DeadLetterGroups(cmd.Context(), api.DeadLetterGroupsRequest{Path: args[0], Filter: s.filter})
			progress.end()
			if err != nil {
				return err
			}
			g.out.warnSkipped(found.Skipped)
			p := g.out.rows(cmd, "GROUP", "COUNT", "REASON", "ERROR", "TYPE", "PLUGIN", "FIRST", "LAST")
			for _, one := range found.Groups {
				p.row(one, one.Group, one.Count, one.Reason, one.Pattern, shortType(one.MessageType), one.Digest[:min(len(one.Digest), shownDigest)], one.First, one.Last)
			}
			return p.end("no dead letters on " + args[0])
		}),
	}
	s.flags(cmd)
	return cmd
}
