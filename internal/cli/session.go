package cli

import "github.com/spf13/cobra"

// command is the group for sessions, which messages with the same session id make.
func (g sessionCommands) command() *cobra.Command {
	return group("session", "Inspect the sessions of a queue and their state", g.list(),
		group("state", "Read and write session state", g.get(), g.set(), g.clear()))
}

func (g sessionCommands) list() *cobra.Command {
	return &cobra.Command{
		Use:   "list QUEUE",
		Short: "List the sessions that have messages or state",
		Args:  exactly("QUEUE"),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			all, err := c.Admin.Sessions(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			p := g.out.rows(cmd, "SESSION", "READY", "LOCKED", "RETRYING", "DEFERRED", "OLDEST", "STATE KEYS")
			for _, s := range all {
				p.row(s, s.Session, s.Ready, s.Locked, s.Retrying, s.Deferred, s.Oldest, s.StateKeys)
			}
			return p.end("no sessions on " + args[0])
		}),
	}
}

func (g sessionCommands) get() *cobra.Command {
	return &cobra.Command{
		Use:   "get QUEUE SESSION [KEY]",
		Short: "Show the state of a session, or one value of it",
		Args:  between(2, "QUEUE", "SESSION", "KEY"),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			state, err := c.Admin.SessionState(cmd.Context(), args[0], args[1])
			if err != nil {
				return err
			}
			p := g.out.rows(cmd, "KEY", "VALUE")
			for _, value := range state {
				if len(args) == 2 || value.Key == args[2] {
					p.row(value, value.Key, value.ValueBase64)
				}
			}
			return p.end("session " + args[1] + " has no such state on " + args[0])
		}),
	}
}

func (g sessionCommands) set() *cobra.Command {
	return &cobra.Command{
		Use:   "set QUEUE SESSION KEY VALUE",
		Short: "Set one state value of an unlocked session",
		Args:  exactly("QUEUE", "SESSION", "KEY", "VALUE"),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			changed, err := c.Admin.SetSessionState(cmd.Context(), args[0], args[1], args[2], []byte(args[3]))
			if err != nil {
				return err
			}
			return g.out.object(cmd, changed, "session", changed.Session, "outcome", changed.Outcome)
		}),
	}
}

func (g sessionCommands) clear() *cobra.Command {
	return &cobra.Command{
		Use:   "clear QUEUE SESSION [KEY]",
		Short: "Delete the state of an unlocked session, or one value of it",
		Args:  between(2, "QUEUE", "SESSION", "KEY"),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			changed, err := c.Admin.ClearSessionState(cmd.Context(), args[0], args[1], args[2:]...)
			if err != nil {
				return err
			}
			return g.out.object(cmd, changed, "session", changed.Session, "outcome", changed.Outcome)
		}),
	}
}
