package cli

import (
	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/system/buildinfo"
)

func versionCommand(d cmdutil.Deps) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the release number and the commit",
		RunE: func(cmd *cobra.Command, _ []string) error {
			build := buildinfo.Current()
			if d.Settings.JSON() {
				return term.WriteJSON(cmd.OutOrStdout(), build)
			}
			return term.WriteText(cmd.OutOrStdout(), "parley version "+build.String()+"\n")
		},
	}
}
