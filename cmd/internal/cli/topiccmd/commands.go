package topiccmd

import (
	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/queuecmd"
)

type commands cmdutil.Deps

// Commands returns the commands topic, subscription and rule.
func Commands(d cmdutil.Deps) []*cobra.Command {
	g := commands(d)
	return []*cobra.Command{g.topic(), queuecmd.SubscriptionCommand(d), g.rule()}
}
