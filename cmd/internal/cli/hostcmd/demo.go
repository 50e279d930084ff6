package hostcmd

import (
	"context"

	"github.com/spf13/cobra"

	"parley/client"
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

With --console, the shop then goes on with live traffic and failures until interrupted, and prints a link to its web console.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := client.OpenEmbedded(cmd.Context(), client.Options{Namespace: "demo"})
			if err != nil {
				return err
			}
			defer func() { _ = c.Close() }() // its data is discarded anyway
			run := func(ctx context.Context, onLive func()) error {
				return demo.Run(ctx, c, cmd.OutOrStdout(), deploy.CacheDir(""), onLive)
			}
			if live {
				return local.ServeDemo(cmd, c, run)
			}
			return run(cmd.Context(), nil)
		},
	}
	cmd.Flags().BoolVar(&live, "console", false, "keep running with live traffic, and serve the web console")
	local.PortFlag(cmd)
	return cmd
}
