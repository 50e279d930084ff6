package cli

import (
	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
)

// list shows the plugins that hosts serve, and those that were deployed.
func (g pluginCommands) list() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List all plugins with their deployed and running versions",
		Args:  exactly(),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, _ []string) error {
			plugins, err := c.Admin.Plugins(cmd.Context())
			if err != nil {
				return err
			}
			p := g.out.rows(cmd, "PLUGIN", "VERSION", "DEPLOYED", "BY", "VERSIONS", "RUNS ON", "TRIAL", "ERROR")
			for _, plugin := range plugins {
				rejection := ""
				for _, h := range plugin.Hosts {
					if h.Refused != "" {
						rejection = h.Host + " cannot run " + broker.ShortDigest(h.Refused) + ": " + h.Refusal
					}
				}
				p.row(plugin, plugin.Plugin, broker.ShortDigest(plugin.SHA256), plugin.Deployed.Time(), plugin.Client, plugin.Versions,
					hostsText(plugin.Hosts, plugin.SHA256), plugin.Trial.Text(), rejection)
			}
			return p.end("no plugins in namespace " + c.opt.namespace)
		}),
	}
}

// history shows the versions of one plugin.
func (g pluginCommands) history() *cobra.Command {
	return &cobra.Command{
		Use:   "history PLUGIN",
		Short: "Show the stored versions of a plugin, most recently deployed first",
		Args:  exactly("PLUGIN"),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			versions, err := c.Admin.PluginVersions(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			p := g.out.rows(cmd, "VERSION", "STATUS", "DEPLOYED", "BY", "BYTES", "MODULE")
			for _, v := range versions {
				p.row(v, broker.ShortDigest(v.SHA256), v.Status, v.Deployed.Time(), v.Client, v.Bytes, v.Module)
			}
			return p.end("")
		}),
	}
}

// rollback has all hosts run an earlier version again.
func (g pluginCommands) rollback() *cobra.Command {
	var to string
	wait := api.DefaultRolloutWait
	cmd := &cobra.Command{
		Use:   "rollback PLUGIN [--to VERSION]",
		Short: "Roll all hosts back to an earlier version of a plugin",
		Long: `Roll all hosts back to the previous version of a plugin, or with --to to any version in plugin history. Hosts switch as
they do for plugin deploy. During a canary or shadow trial, rollback without --to only ends the trial. After a canary
was aborted automatically, it reports that and keeps the running version; use --to to go further back.`,
		Args: exactly("PLUGIN"),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			return runRollout(g, cmd, args[0], c.Admin.RollBackPlugin, api.RollbackRequest{Plugin: args[0], To: to, Wait: wait})
		}),
	}
	cmd.Flags().StringVar(&to, "to", "", "version to restore, as a SHA-256 prefix (default: the previous version)")
	_ = cmd.RegisterFlagCompletionFunc("to", cobra.NoFileCompletions) // elsewhere it is a service
	cmd.Flags().Var(span{&wait}, "wait", "how long to wait for the hosts to run it")
	return cmd
}
