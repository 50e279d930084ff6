package hostcmd

import (
	"github.com/spf13/cobra"

	"parley/cmd/runtime/demo"
	"parley/host/deploy"
	"parley/internal/cli/cmdutil"
)

// demoCommand needs none of the parts of a run: the demo has a broker of its own.
func demoCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "demo",
		Short: "Run a 30-second demo; needs the Go toolchain, but no Redis",
		Long: `Run a 30-second demo on an embedded in-memory broker, with two example plugins built from source. It needs the Go
toolchain, but no Redis. Exits with 0 only if all of the demo's checks pass.`,
		Args: cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return demo.Run(cmd.Context(), cmd.OutOrStdout(), deploy.CacheDir(""))
		},
	}
}
