package hostcmd

import (
	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
)

func (g commands) upgradeFormat() *cobra.Command {
	const consequence = "cannot be undone, and older releases of Parley can no longer open the namespace"
	var dryRun bool
	sure := cmdutil.Confirmation{Out: g.Out}
	cmd := &cobra.Command{
		Use:   "upgrade-format [--dry-run] [--yes]",
		Short: "Upgrade the namespace to the latest storage format, which older releases cannot open",
		Long: `Upgrade the namespace to the latest storage format. Format 4 delivers plain messages with less work for Redis.

Hosts keep running, and no message is rewritten. The upgrade cannot be undone, so first upgrade every host and client.
It is rejected while an older host is live, but older clients that only send or receive are not detected: they fail
afterwards. It is safe to repeat, which also completes an interrupted upgrade.`,
		Args: cmdutil.Exactly(),
		PreRunE: func(*cobra.Command, []string) error {
			if dryRun {
				return nil
			}
			return sure.Require(consequence)
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
			changes, err := c.Admin.UpgradeFormat(cmd.Context(), true)
			if err == nil && !dryRun && len(changes) > 0 {
				err = sure.Ask("upgrades namespace %s. That %s", c.Opt.Namespace, consequence)
			}
			if err == nil && !dryRun {
				changes, err = c.Admin.UpgradeFormat(cmd.Context(), false)
			}
			if err != nil {
				return err
			}
			out, err := changeRows(cmd, cmdutil.Deps(g), c.Opt, changes, dryRun)
			if err != nil {
				return err
			}
			return out.End("nothing to do: the namespace has the latest storage format")
		}),
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "print the change, with any live host that prevents it, and change nothing")
	sure.Flag(cmd)
	return cmd
}
