package cli

import (
	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/system/buildinfo"
)

func versionCommand(d cmdutil.Deps) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the release number and the commit",
		RunE: func(cmd *cobra.Command, _ []string) error {
			build := buildinfo.Current()
			return d.Out.Result(cmd, build, "parley version %s\n", build.String())
		},
	}
}
