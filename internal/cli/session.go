package cli

import (
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
)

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
			all, err := c.Sessions.Sessions(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			p := g.out.rows(cmd, "SESSION", "READY", "LOCKED", "RETRYING", "DEFERRED", "OLDEST", "STATE KEYS")
			for _, s := range all {
				p.row(api.Session{Session: s.ID, Ready: s.Ready, Locked: s.Locked, Retrying: s.Retrying, Deferred: s.Deferred, Oldest: api.Time(s.Oldest), StateKeys: s.StateKeys},
					s.ID, s.Ready, s.Locked, s.Retrying, s.Deferred, s.Oldest, s.StateKeys)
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
			state, err := c.SessionState(cmd.Context(), args[0], args[1])
			if err != nil {
				return err
			}
			p := g.out.rows(cmd, "KEY", "VALUE")
			for _, key := range slices.Sorted(maps.Keys(state)) {
				if len(args) > 2 && key != args[2] {
					continue
				}
				j := api.SessionState{Key: key, ValueBase64: state[key]}
				if text := string(state[key]); utf8.ValidString(text) {
					j.Value = &text
				}
				p.row(j, key, state[key])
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
			return g.change(cmd, c, args, "set", broker.GroupState{args[2]: []byte(args[3])})
		}),
	}
}

func (g sessionCommands) clear() *cobra.Command {
	return &cobra.Command{
		Use:   "clear QUEUE SESSION [KEY]",
		Short: "Delete the state of an unlocked session, or one value of it",
		Args:  between(2, "QUEUE", "SESSION", "KEY"),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			gone := broker.GroupState{}
			if len(args) > 2 {
				gone[args[2]] = nil
				return g.change(cmd, c, args, "cleared", gone)
			}
			state, err := c.SessionState(cmd.Context(), args[0], args[1])
			if err != nil {
				return err
			}
			for key := range state {
				gone[key] = nil
			}
			return g.change(cmd, c, args, "cleared", gone)
		}),
	}
}

// change changes the state of a session, and says what came of it.
func (g sessionCommands) change(cmd *cobra.Command, c *connection, args []string, outcome string, change broker.GroupState) error {
	if err := c.SetSessionState(cmd.Context(), args[0], args[1], change); err != nil {
		return err
	}
	return g.out.object(cmd, api.SessionStateChanged{Queue: args[0], Session: args[1], Outcome: outcome}, "session", args[1], "outcome", outcome)
}
