package cmdutil

import (
	"strings"

	"github.com/spf13/cobra"
)

// exception says why a command does not work with --remote, and what to do instead.
type exception struct{ reason, remedy string }

const useRedis = "it needs Redis: run it with --redis"

// notRemote has every command that connects to a server, but not through a host. A group stands for all its commands.
var notRemote = map[string]exception{
	"serve":            {"runs a host", useRedis},
	"console":          {"runs a web server of its own", useRedis + ", or open the console of a host"},
	"token":            {"manages tokens, which no token may do", useRedis},
	"doctor":           {"checks how Redis and PostgreSQL are set up", useRedis},
	"namespace":        {"copies the keys of Redis while no host runs", useRedis},
	"upgrade-format":   {"migrates what a host of this release has not opened yet", useRedis},
	"database migrate": {"sets up PostgreSQL with the credentials of the config file", "run it without that"},
}

func exceptionFor(cmd *cobra.Command) exception {
	for ; cmd.HasParent(); cmd = cmd.Parent() {
		if found, ok := notRemote[strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ")]; ok {
			return found
		}
	}
	return exception{"connects to its servers itself", useRedis}
}
