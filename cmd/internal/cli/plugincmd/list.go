package plugincmd

import (
	"cmp"
	"slices"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/model"
	"parley/internal/text/english"
)

// list shows the plugins that hosts serve, and those that were deployed.
func (g commands) list() *cobra.Command {
	var query api.PluginQuery
	cmd := &cobra.Command{
		Use:   "list [--search TEXT] [--max N] [--after PLUGIN]",
		Short: "List all plugins with their deployed and running versions",
		PreRunE: func(cmd *cobra.Command, _ []string) error {
			if !cmd.Flags().Changed("max") {
				return nil
			}
			return cmdutil.Positive("--max", query.Limit)
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
			empty := "no plugins in namespace " + c.Opt.Namespace
			if query != (api.PluginQuery{}) {
				empty = "no matching plugins in namespace " + c.Opt.Namespace
			}
			page, err := c.Admin.SearchPlugins(cmd.Context(), query)
			if err == nil {
				err = g.printPlugins(cmd, page.Plugins, empty)
			}
			if err == nil && page.Next != "" {
				g.Out.Warn("there are more plugins: continue with --after " + english.ShellWord(page.Next))
			}
			return err
		}),
	}
	cmd.Flags().StringVar(&query.Search, "search", "", "only plugins with this text in their name, in any case")
	cmd.Flags().IntVar(&query.Limit, "max", 0, "maximum number of plugins (default: all)")
	cmd.Flags().StringVar(&query.After, "after", "", "start after the plugin of this name")
	withoutVariables(cmd, "search", "max", "after")
	return cmd
}

func (g commands) printPlugins(cmd *cobra.Command, plugins []api.Plugin, empty string) error {
	head := []string{"PLUGIN", "VERSION", "DEPLOYED", "BY", "VERSIONS", "RUNS ON", "TRIAL", "ERROR"}
	hasTemplates := slices.ContainsFunc(plugins, func(p api.Plugin) bool { return p.Template != "" })
	hasPlans := slices.ContainsFunc(plugins, func(p api.Plugin) bool { return p.Plan != "" })
	if hasPlans {
		head = slices.Insert(head, 1, "PLAN")
	}
	if hasTemplates {
		head = slices.Insert(head, 1, "TEMPLATE")
	}
	p := g.Out.Rows(cmd, head...)
	for _, plugin := range plugins {
		rejection := ""
		for _, h := range plugin.Hosts {
			if h.Refused != "" && h.Idle {
				rejection = cmp.Or(rejection, "no host has started "+model.ShortDigest(h.Refused)+": "+h.Refusal)
			} else if h.Refused != "" {
				rejection = h.Host + " cannot run " + model.ShortDigest(h.Refused) + ": " + h.Refusal
			}
		}
		cells := []any{
			plugin.Plugin, model.ShortDigest(plugin.SHA256), plugin.Deployed.Time(), plugin.Client, plugin.Versions,
			runsOn(plugin.Hosts, plugin.SHA256), plugin.Trial.Text(), cmp.Or(rejection, plugin.Error),
		}
		if hasPlans {
			cells = slices.Insert(cells, 1, any(plugin.Plan))
		}
		if hasTemplates {
			cells = slices.Insert(cells, 1, any(plugin.Template))
		}
		p.Row(plugin, cells...)
	}
	return p.End(empty)
}

// runsOn is hostsText, with the hosts that have not loaded the plugin counted apart.
func runsOn(hosts []api.HostVersion, digest string) string {
	loaded := slices.DeleteFunc(slices.Clone(hosts), func(h api.HostVersion) bool { return h.Idle })
	text, idle := hostsText(loaded, digest), len(hosts)-len(loaded)
	if idle == 0 {
		return text
	}
	if text != "" {
		text += ", "
	}
	return text + "idle on " + english.Plural(idle, "host")
}
