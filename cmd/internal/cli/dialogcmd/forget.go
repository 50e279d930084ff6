package dialogcmd

import (
	"cmp"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
)

func (g commands) forget() *cobra.Command {
	sure := cmdutil.Confirmation{Out: g.Out}
	cmd := &cobra.Command{
		Use:   "forget HANDLE",
		Short: "Erase an ended conversation from the archive",
		Long: `Erase both sides of an ended conversation from the archive, in Redis and in PostgreSQL. HANDLE is that of either side, or the
conversation id. A queue with archive_database needs -f or --remote. If one side remains, the command says why and exits with 1.

Its dead letters and unread messages, a workflow's journal, plugin logs and backups are not erased.`,
		PreRunE: func(*cobra.Command, []string) error { return sure.Require("erases a conversation for good") },
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			if err := sure.Ask("will erase conversation %s for good", args[0]); err != nil {
				return err
			}
			forgotten, err := c.Admin.ForgetDialog(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if len(forgotten.Left) > 0 {
				err = errors.New("part of the conversation may remain: " + strings.Join(forgotten.Left, "; "))
			}
			g.Out.Warn("not searched: its dead letters and unread messages, a workflow's journal, plugin logs and backups")
			return cmp.Or(g.Out.Object(cmd, forgotten, "erased handles", strings.Join(forgotten.Handles, ", ")), err)
		}),
	}
	sure.Flag(cmd)
	return cmdutil.WithHistoryFlag(cmd)
}
