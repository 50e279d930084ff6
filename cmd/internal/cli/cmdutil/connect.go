package cmdutil

import (
	"context"
	"log/slog"

	"github.com/spf13/cobra"

	"parley/admin"
	"parley/api"
	"parley/client"
	"parley/cmd/internal/cli/term"
)

// Connector connects commands with the broker that flags, environment and file name.
type Connector struct {
	Settings *Settings
	Out      *term.Console
}

// Action makes the RunE of a command that talks to the broker: it connects,
// acts and closes.
func (c *Connector) Action(do func(cmd *cobra.Command, c *Connection, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		file, opt, err := c.optionsFor(cmd)
		if err != nil {
			return err
		}
		opt.Log = c.Out.Warn
		link, err := c.Link(cmd.Context(), opt)
		if err != nil {
			return err
		}
		defer link.Close()
		c.announce()
		broker := link.Redis
		end, err := c.traced(cmd.Context(), broker)
		if err != nil {
			return err
		}
		defer end()
		closeHistory, err := c.openHistory(file, broker)
		defer closeHistory()
		if err != nil {
			return err
		}
		// Whoever has the Redis credentials can change anything anyway.
		cmd.SetContext(admin.WithPrincipal(cmd.Context(), api.Principal{Name: opt.name, Role: api.RoleManage}))
		return do(cmd, broker, args)
	}
}

// Connect opens the broker on a Redis server.
func Connect(ctx context.Context, opt ConnectOptions) (*Connection, error) {
	c, err := client.Open(ctx, opt.Client())
	if err != nil {
		return nil, err
	}
	return newConnection(c, opt), nil
}

// Client returns the equivalent options of package client.
func (o *ConnectOptions) Client() client.Options {
	opt := client.Options{URL: o.URL, Credentials: o.access, Namespace: o.Namespace, Name: o.name, AllowEviction: o.allowEviction}
	if o.Log != nil {
		opt.Logger = slog.New(warningHandler(o.Log))
	}
	return opt
}

// warningHandler passes the broker's warnings to a function with the signature of slog.Warn.
type warningHandler func(msg string, args ...any)

func (warningHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn
}
func (h warningHandler) WithGroup(string) slog.Handler      { return h }
func (h warningHandler) WithAttrs([]slog.Attr) slog.Handler { return h } // the broker adds none

func (h warningHandler) Handle(_ context.Context, r slog.Record) error {
	var args []any
	r.Attrs(func(a slog.Attr) bool {
		args = append(args, a.Key, a.Value.Any())
		return true
	})
	h(r.Message, args...)
	return nil
}

func newConnection(c *client.Client, opt ConnectOptions) *Connection {
	return &Connection{
		Client: c, Admin: admin.New(c),
		Opt: opt,
		Close: func() {
			if err := c.Close(); err != nil {
				slog.Debug("failed to close the broker connections", slog.Any("error", err))
			}
		},
	}
}
