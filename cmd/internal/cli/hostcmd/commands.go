package hostcmd

import (
	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
)

// commands are the commands that take a config file.
type commands cmdutil.Deps

// DevelopCommands returns the commands demo, init, sdk and dev.
func DevelopCommands(d cmdutil.Deps) []*cobra.Command {
	return []*cobra.Command{demoCommand(), commands(d).initProject(), commands(d).sdk(), commands(d).dev()}
}

// RunCommands returns the commands serve, apply and upgrade-format.
func RunCommands(d cmdutil.Deps) []*cobra.Command {
	return []*cobra.Command{commands(d).serve(), cmdutil.Changes(commands(d).apply()), cmdutil.Changes(commands(d).upgradeFormat())}
}
