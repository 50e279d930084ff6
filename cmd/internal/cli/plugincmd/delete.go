package plugincmd

import (
	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
)

type deletedPlugin struct {
	Plugin string `json:"plugin"`
	Status string `json:"status"`
}

func (g commands) remove() *cobra.Command {
	sure := cmdutil.Confirmation{Out: g.Out}
	cmd := &cobra.Command{
		Use:   "delete PLUGIN [--yes]",
		Short: "Delete the stored versions of a plugin that no host runs",
		Long: `Delete the stored versions of a plugin, which frees their memory in Redis. Remove the plugin from the config of every
host first: the command is rejected while a live host runs it. Modules that workflows are pinned to, or that other
plugins use, stay. Asks for confirmation, unless --yes is given.`,
		Args: cmdutil.Exactly("PLUGIN"),
		PreRunE: func(_ *cobra.Command, args []string) error {
			return sure.Require("permanently deletes all stored versions of plugin " + args[0])
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			if err := sure.Ask("permanently deletes all stored versions of plugin %s", args[0]); err != nil {
				return err
			}
			if err := c.Admin.DeletePlugin(cmd.Context(), args[0]); err != nil {
				return err
			}
			deleted := deletedPlugin{args[0], "deleted"}
			return g.Out.Object(cmd, deleted, "plugin", deleted.Plugin, "status", deleted.Status)
		}),
	}
	sure.Flag(cmd)
	return cmd
}
