package hostcmd

import (
	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/consolecmd"
	"parley/cmd/internal/demo"
	"parley/internal/plugin/deploy"
)

// demoCommand needs none of the parts of a run: the demo has a broker of its own.
func demoCommand() *cobra.Command {
	var live bool
	var local consolecmd.Local
	cmd := &cobra.Command{
		Use:   "demo [--console [--port N]]",
		Short: "Run a 30-second demo; needs the Go toolchain, but no Redis",
		Long: `Run a demo on an embedded in-memory broker: dead letters, a poison message and its trace, a deploy, and a cron timer.
It builds its plugins, so it needs the Go toolchain, but no Redis. Exits with 0 only if all of the demo's checks pass.

With --console, runs a small shop with live traffic and failures until interrupted, and prints a link to its web console.`,
		Args: cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if live {
				return local.RunDemo(cmd)
			}
			return demo.Run(cmd.Context(), cmd.OutOrStdout(), deploy.CacheDir(""))
		},
	}
	cmd.Flags().BoolVar(&live, "console", false, "keep running with live traffic, and serve the web console")
	local.PortFlag(cmd)
	return cmd
}
