package messagecmd

import (
	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
)

// commands send, receive and settle single messages.
type commands cmdutil.Deps

// Commands returns the commands send, receive, peek, settle and message.
func Commands(d cmdutil.Deps) []*cobra.Command {
	g := commands(d)
	return []*cobra.Command{g.send(), g.receive(), g.peek(), g.settle(), g.command()}
}
