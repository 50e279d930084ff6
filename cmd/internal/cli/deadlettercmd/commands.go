package deadlettercmd

import (
	"cmp"

	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/queuecmd"
)

// purge takes a queue and means its dead-letter queue. It deletes all that is there, or what flags choose.
func (g commands) purge() *cobra.Command {
	var s cmdutil.DeadLetterFlags
	cmd := queuecmd.PurgeCommand(cmdutil.Deps(g), "Delete all or selected dead letters of a queue", &s)
	cmd.Use = "purge PATH... [--group G] [--where CONDITION] [--since T] [--until T] [--yes]"
	possible := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error { return cmp.Or(s.Read(), possible(cmd, args)) }
	s.Flags(cmd)
	s.GroupFlag(cmd)
	return cmdutil.Changes(cmd)
}

type commands cmdutil.Deps

// Command returns the command "deadletter".
func Command(d cmdutil.Deps) *cobra.Command { return commands(d).command() }
