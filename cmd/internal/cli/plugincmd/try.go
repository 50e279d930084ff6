package plugincmd

import (
	"cmp"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/plugin/cases"
)

func (g commands) try() *cobra.Command {
	var message cmdutil.MessageFlags
	var state []string
	req := api.TryRequest{State: map[string]string{}}
	cmd := &cobra.Command{
		Use:   "try PLUGIN [--body TEXT] [--digest VERSION] [--state KEY=VALUE] [--live-http]",
		Short: "Run a message through a stored version on a host, and commit nothing",
		Long: `Run a message through a stored version of a plugin, and show its result, sends, calls and logs. Nothing is committed.
It runs on the host that --remote names, with the plugin's grants, limits and secrets. The exit code is 1 if the handler fails.

The default version is the one on trial, or else the running one. So stage new code with parley plugin deploy --canary 0%,
try it, and promote it.

The run stops at the first HTTP call unless --live-http is given, and always at the first SQL statement. A workflow runs
until it ends, waits or fails. See parley docs billing.`,
		PreRunE: func(cmd *cobra.Command, args []string) (err error) {
			for _, pair := range state {
				key, value, ok := strings.Cut(pair, "=")
				req.State[key] = value
				if !ok {
					return cmdutil.Usagef("--state takes KEY=VALUE, got %q", pair)
				}
			}
			req.Plugin = args[0]
			req.Message, err = message.Message(cmd, nil)
			return err
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
			result, err := c.Admin.TryPlugin(cmd.Context(), req)
			if err != nil {
				return err
			}
			if result.Outcome != cases.Committed || result.Status == string(broker.JobFailed) || result.Status == string(broker.JobRetrying) {
				err = errors.New("the test run has failed")
			}
			liveFlag := "--live-http"
			if call := result.StoppedCall; call != nil && call.URL == "" { // SQL
				liveFlag = ""
			}
			return cmp.Or(printReplay(cmd, g.Settings, &result, liveFlag), err)
		}),
	}
	message.Flags(g.Out, cmd)
	f := cmd.Flags()
	f.StringVar(&message.ID, "id", "", "message or job id (default: a random one)")
	f.StringVar(&message.Session, "session", "", "session id")
	f.StringArrayVar(&state, "state", nil, "a value of the session's or job's state, as KEY=VALUE; may be repeated")
	f.StringVar(&req.Version, "digest", "", "version to run, as a SHA-256 prefix")
	f.BoolVar(&req.LiveHTTP, "live-http", false, "send the handler's HTTP calls; needs the role manage")
	withoutVariables(cmd, "state", "digest", "live-http")
	return cmdutil.Changes(cmd, "digest")
}
