package cli

import (
	"strings"

	"parley/client"
	"parley/cmd/internal/cli/cmdutil"
)

// helpTopic is what parley help NAME explains about all commands.
type helpTopic struct{ name, summary, text string }

func helpTopics() []helpTopic {
	return []helpTopic{
		{"environment", "Environment variables for flags and secrets", `Every flag has an environment variable, except ` + flagsWithoutVariable() + `: --redis is PARLEY_REDIS and --body-file is
PARLEY_BODY_FILE. A flag overrides its variable, and a variable overrides the config file. To read the Redis URL or a password from
a file, add _FILE to the variable's name, as in PARLEY_REDIS_FILE.

With --remote URL and PARLEY_TOKEN, commands work through a host's HTTP API instead of Redis: see parley docs remote.
If PARLEY_REDIS and PARLEY_REMOTE are both set, a flag must choose.
--env selects staging or production from a config file: see parley docs configuration.`},
		{"exit-codes", "What each exit code means", `Exit codes:
  0  success
  1  failure, or a limit was exceeded
  2  invalid flag, file or module
  3  not allowed in the entity's current state
  4  entity, handle or sequence number not found
  5  a server is unreachable, or denies access
  6  the awaited job failed
  7  the awaited job was cancelled
  8  the awaited job is not done`},
		{"urls", "Redis URLs for TLS, Sentinel and Cluster", "Redis URLs (write rediss for TLS, which also applies to the Sentinels):\n  " +
			strings.Join(client.URLForms(), "\n  ")},
	}
}

// flagsWithoutVariable lists the flags that the environment cannot set.
func flagsWithoutVariable() string {
	last := len(cmdutil.WithoutTwin) - 1
	return "--" + strings.Join(cmdutil.WithoutTwin[:last], ", --") + " and --" + cmdutil.WithoutTwin[last]
}
