package monitorcmd

import (
	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
)

type commands cmdutil.Deps

// Commands returns the commands events, monitor, workers, trace, audit and doctor.
func Commands(d cmdutil.Deps) []*cobra.Command {
	g := commands(d)
	return []*cobra.Command{g.events(), g.monitor(), g.workers(), g.trace(), cmdutil.Changes(g.audit()), g.doctor()}
}
