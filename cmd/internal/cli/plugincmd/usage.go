package plugincmd

import (
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
)

func (g commands) usage() *cobra.Command {
	var req api.UsageRequest
	cmd := &cobra.Command{
		Use:   "usage [PLUGIN] [--from DAY] [--to DAY]",
		Short: "List the attempts, messages, time, fuel and calls of each plugin and UTC day",
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			req.Plugin = strings.Join(args, "")
			if len(args) > 0 && req.Plugin == "" {
				return cmdutil.Usagef("PLUGIN is blank; leave it out to list all plugins")
			}
			p := g.Out.Rows(cmd, "DAY", "PLUGIN", "ATTEMPTS", "FAILED", "MESSAGES", "HANDLER MS", "FUEL", "HTTP CALLS")
			for {
				page, err := c.Admin.PluginUsage(cmd.Context(), req)
				if err != nil {
					return err
				}
				for _, u := range page.Days {
					p.Row(u, u.Day, u.Plugin, u.Attempts, u.Failed, u.Messages, u.HandlerMS, u.Fuel, u.HTTPCalls)
				}
				req.After = page.Next
				if req.After == "" {
					return p.End("no usage on these days")
				}
			}
		}),
	}
	cmd.Flags().StringVar(&req.From, "from", "", "first day, such as 2027-01-01 (default: the first of the month of --to)")
	cmd.Flags().StringVar(&req.To, "to", "", "last day (default: today)")
	withoutVariables(cmd, "from", "to")
	return cmd
}
