package plugincmd

import (
	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/model"
)

// history shows the versions of one plugin.
func (g commands) history() *cobra.Command {
	return &cobra.Command{
		Use:   "history PLUGIN",
		Short: "Show the stored versions of a plugin, most recently deployed first",
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			versions, err := c.Admin.PluginVersions(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			p := g.Out.Rows(cmd, "VERSION", "STATUS", "DEPLOYED", "BY", "BYTES", "JOBS", "MODULE", "RELEASE", "COMMIT", "NOTE")
			for _, v := range versions {
				by := v.Client
				if v.PromotedBy != "" && v.PromotedBy != by {
					by += ", promoted by " + v.PromotedBy
				}
				if v.SwitchedBy != "" && v.SwitchedBy != v.Client {
					by += ", restored by " + v.SwitchedBy
				}
				p.Row(v, model.ShortDigest(v.SHA256), v.Status, v.Deployed.Time(), by, v.Bytes, v.Jobs, v.Module, v.Release, v.ShortCommit(), v.Note)
			}
			return p.End("")
		}),
	}
}

// rollback has all hosts run an earlier version again.
func (g commands) rollback() *cobra.Command {
	var to string
	wait := api.DefaultRolloutWait
	cmd := &cobra.Command{
		Use:   "rollback PLUGIN [--to VERSION]",
		Short: "Roll all hosts back to an earlier version of a plugin",
		Long: `Roll all hosts back to the previous version of a plugin, or with --to to any version in plugin history. Hosts switch as
they do for plugin deploy. During a canary or shadow trial, rollback without --to only ends the trial. After a canary
was aborted automatically, it reports that and keeps the running version; use --to to go further back.`,
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			return runRollout(g, cmd, args[0], rolloutsOf(c).rollBack, api.RollbackRequest{Plugin: args[0], To: to, Wait: wait})
		}),
	}
	cmd.Flags().StringVar(&to, "to", "", "version to restore, as a SHA-256 prefix (default: the previous version)")
	_ = cmd.RegisterFlagCompletionFunc("to", cobra.NoFileCompletions) // elsewhere it is a service
	cmd.Flags().Var(cmdutil.DurationFlag{To: &wait}, "wait", "how long to wait for the hosts to run it")
	return cmd
}
