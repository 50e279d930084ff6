package jobcmd

import (
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/diagnose/jobview"
)

func (g commands) forget() *cobra.Command {
	var uid string
	sure := cmdutil.Confirmation{Out: g.Out}
	cmd := &cobra.Command{
		Use:   "forget QUEUE ID",
		Short: "Erase a finished job from Redis and from the history",
		Long: `Erase the finished jobs that had an id, with their inputs, results, output and timelines, from Redis and from the history.
A workflow's dialogs are erased from the archive. It names their parents and children, which are jobs of their own and stay.`,
		PreRunE: func(*cobra.Command, []string) error {
			return sure.Require("erases jobs for good")
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			if err := sure.Ask("will erase job %q of %s for good", args[1], args[0]); err != nil {
				return err
			}
			forgotten, err := c.Admin.ForgetJob(cmd.Context(), api.JobRef{Queue: args[0], ID: args[1], UID: uid})
			if err != nil {
				return err
			}
			for _, other := range forgotten.Related {
				g.Out.Warn(jobview.RelativeRemains(other))
			}
			g.Out.WarnAll(forgotten.Left...)
			g.Out.Warn(jobview.NotErased)
			return g.Out.Object(cmd, forgotten, "id", forgotten.ID, "erased uids", strings.Join(forgotten.UIDs, ", "),
				"erased conversations", strings.Join(forgotten.Conversations, ", "))
		}),
	}
	cmd.Flags().StringVar(&uid, "uid", "", "only this one of the jobs that had the id (default: all)")
	sure.Flag(cmd)
	return cmd
}
