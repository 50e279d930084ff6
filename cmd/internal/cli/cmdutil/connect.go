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

// Action makes the RunE of a command that needs Redis: it connects, acts and closes.
func (c *Connector) Action(do func(cmd *cobra.Command, c *Connection, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		return c.withLink(cmd, func(l *Link) error { return do(cmd, l.Redis, args) })
	}
}

// Anywhere is Action for a command that also works with --remote.
func (c *Connector) Anywhere(do func(cmd *cobra.Command, l *Link, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		c.Settings.AllowRemote()
		return c.withLink(cmd, func(l *Link) error { return do(cmd, l, args) })
	}
}

func (c *Connector) withLink(cmd *cobra.Command, do func(*Link) error) error {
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
	if c.Settings.namesTarget {
		c.Announce(c.Out.Target)
	}
	broker := link.Redis
	if broker == nil { // the host reads its own history, so a file only names the namespace
		return do(link)
	}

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
	return do(linkTo(broker)) // traced has replaced its client
}

// Connect opens the broker on a Redis server.
func Connect(ctx context.Context, opt ConnectOptions) (*Connection, error) {
	c, err := client.Open(ctx, opt.Client())
	if err != nil {
		return nil, err
	}
	closeClient := func() {
		if err := c.Close(); err != nil {
			slog.Debug("failed to close the broker connections", slog.Any("error", err))
		}
	}
	return &Connection{Client: c, Admin: admin.New(c), Opt: opt, Close: closeClient}, nil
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
	for a := range r.Attrs {
		args = append(args, a.Key, a.Value.Any())
	}
	h(r.Message, args...)
	return nil
}
