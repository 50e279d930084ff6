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
	return []*cobra.Command{
		cmdutil.Changes(g.send(), "at", "delay", "ttl", "from-ndjson"), cmdutil.Changes(g.receive(), "seq", "session", "settle", "mode", "delay"), g.peek(),
		cmdutil.Changes(g.settle(), "delay", "result-file"), g.command(),
	}
}
