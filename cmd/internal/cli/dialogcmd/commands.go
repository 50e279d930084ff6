package dialogcmd

import (
	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
)

type commands cmdutil.Deps

// Command returns the command "dialog".
func Command(d cmdutil.Deps) *cobra.Command { return commands(d).command() }
