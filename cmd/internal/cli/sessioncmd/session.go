package sessioncmd

import (
	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
)

type commands cmdutil.Deps

// Command returns the command "session".
func Command(d cmdutil.Deps) *cobra.Command {
	g := commands(d)
	return cmdutil.Group("session", "Inspect the sessions of a queue and their state", g.list(),
		cmdutil.Group("state", "Read and write session state", g.get(), cmdutil.Changes(g.set()), cmdutil.Changes(g.clear())))
}

func (g commands) list() *cobra.Command {
	return &cobra.Command{
		Use:   "list QUEUE",
		Short: "List the sessions that have messages or state",
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			p := g.Out.Rows(cmd, "SESSION", "READY", "LOCKED", "RETRYING", "DEFERRED", "OLDEST", "STATE KEYS")
			err := c.Admin.EachSession(cmd.Context(), args[0], func(s api.Session) bool {
				p.Row(s, s.Session, s.Ready, s.Locked, s.Retrying, s.Deferred, s.Oldest, s.StateKeys)
				return p.Err == nil
			})
			if err != nil {
				return err
			}
			return p.End("no sessions on " + args[0])
		}),
	}
}

func (g commands) get() *cobra.Command {
	return &cobra.Command{
		Use:   "get QUEUE SESSION [KEY]",
		Short: "Show the state of a session, or one value of it",
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			state, err := c.Admin.SessionState(cmd.Context(), args[0], args[1])
			if err != nil {
				return err
			}
			p := g.Out.Rows(cmd, "KEY", "VALUE")
			for _, value := range state {
				if len(args) == 2 || value.Key == args[2] {
					p.Row(value, value.Key, value.ValueBase64)
				}
			}
			return p.End("session " + args[1] + " has no such state on " + args[0])
		}),
	}
}

func (g commands) set() *cobra.Command {
	return &cobra.Command{
		Use:   "set QUEUE SESSION KEY VALUE",
		Short: "Set one state value of an unlocked session",
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			changed, err := c.Admin.SetSessionState(cmd.Context(), args[0], args[1], args[2], []byte(args[3]))
			if err != nil {
				return err
			}
			return g.Out.Object(cmd, changed, "session", changed.Session, "outcome", changed.Outcome)
		}),
	}
}

func (g commands) clear() *cobra.Command {
	return &cobra.Command{
		Use:   "clear QUEUE SESSION [KEY]",
		Short: "Delete the state of an unlocked session, or one value of it",
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			changed, err := c.Admin.ClearSessionState(cmd.Context(), args[0], args[1], args[2:])
			if err != nil {
				return err
			}
			g.Out.WarnAll(changed.Advice)
			return g.Out.Object(cmd, changed, "session", changed.Session, "outcome", changed.Outcome)
		}),
	}
}
