package plugincmd

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
)

type deletedPlugin struct {
	Plugin string `json:"plugin"`
	Status string `json:"status"`

	// Of a template's plugin:
	Destroys []string `json:"destroys,omitempty"`
	Remains  []string `json:"remains,omitempty"`
}

func (g commands) remove() *cobra.Command {
	sure := cmdutil.Confirmation{Out: g.Out}
	cmd := &cobra.Command{
		Use:   "delete PLUGIN [--yes]",
		Short: "Delete a template's plugin with its data, or the stored versions of a plugin that no host runs",
		Long: `Delete the stored versions of a plugin, which frees their memory in Redis. Remove the plugin from the config of every
host first: the command is rejected while a live host runs it. Modules that workflows are pinned to, or that other
plugins use, stay. Asks for confirmation, unless --yes is given.

A template's plugin is deleted while hosts run, with its queue, messages, jobs, state, config values, secrets and logs.
The command lists what it destroys and what remains. If it is interrupted, the plugin stays stopped until you repeat it.`,
		PreRunE: func(_ *cobra.Command, args []string) error {
			return sure.Require("permanently deletes all stored versions of plugin " + args[0] + ", and if it is a template's, its queue, secrets and logs too")
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			plan, err := c.Admin.PlanDeletePlugin(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			deleted, what := deletedPlugin{Plugin: args[0], Status: "deleted"}, "all stored versions of plugin "+args[0]
			if plan.OfTemplate {
				deleted.Destroys, deleted.Remains = plan.Destroys, plan.Remains
				what = "plugin " + args[0] + ": " + strings.Join(plan.Destroys, "; ") + ". It leaves " + strings.Join(plan.Remains, "; ")
			}
			if err := sure.Ask("permanently deletes %s", what); err != nil {
				return err
			}
			if err := c.Admin.DeletePlugin(cmd.Context(), args[0]); err != nil {
				return err
			}
			pairs := []any{"plugin", deleted.Plugin, "status", deleted.Status}
			return g.Out.Object(cmd, deleted, slices.Concat(pairs, term.Lines("destroyed", deleted.Destroys), term.Lines("remains", deleted.Remains))...)
		}),
	}
	sure.Flag(cmd)
	return cmd
}
