package plugincmd

import (
	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
)

func (g commands) logs() *cobra.Command {
	var req api.PluginLogsRequest
	cmd := &cobra.Command{
		Use:   "logs PLUGIN [--follow]",
		Short: "Show what a plugin logged and printed, on all hosts",
		Long: `Show a plugin's log lines, stdout, stderr and failed attempts from all hosts, oldest first. Secrets are redacted. Each
host keeps up to 100 errors, 100 warnings and 100 other lines a second, and the log says how many it dropped.
host.log_storage caps what Redis keeps.`,
		Example: `  parley plugin logs shop --follow --level warn
  parley plugin logs shop --id order-7`,
		PreRunE: func(cmd *cobra.Command, _ []string) error {
			if req.After != "" && !cmd.Flags().Changed("last") {
				req.Last = 0
			}
			return nil
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			req.Plugin = args[0]
			p, printed := g.Out.Rows(cmd), false
			show := func(line api.PluginLogLine) bool {
				req.After, req.Last = line.ID, 0
				if printed = true; p.JSON {
					p.Row(line)
				} else {
					p.Err = term.WriteLogLine(cmd.OutOrStdout(), &line)
				}
				return p.Err == nil
			}
			err := cmdutil.Stream(cmd, g.Out, req.Follow, func() error { return c.Admin.PluginLogs(cmd.Context(), req, show) })
			if err != nil {
				return err
			}
			if printed || req.Follow {
				return p.Err
			}
			return p.End("no log lines")
		}),
	}
	f := cmd.Flags()
	f.BoolVar(&req.Follow, "follow", false, "stream new lines until interrupted")
	f.StringVar(&req.Level, "level", "", "only lines of this level and above: debug, info, warn or error")
	f.StringVar(&req.MessageID, "id", "", "only the lines of the message with this id")
	f.IntVar(&req.Last, "last", 100, "start with the newest N lines; 0 for all that are kept")
	f.StringVar(&req.After, "after", "", "start after the line with this id, which -o json shows")
	_ = cmd.RegisterFlagCompletionFunc("level", cobra.FixedCompletions(api.LogLevels(), cobra.ShellCompDirectiveNoFileComp)) // the flag exists
	return cmd
}
