package cli

import (
	"context"
	"log/slog"

	"github.com/spf13/cobra"

	"parley/admin"
	"parley/client"
)

// connector connects commands with the broker that flags, environment and file name.
type connector struct {
	settings *settings
	out      *console
	dial     func(context.Context, connectOptions) (*connection, error)
}

// action makes the RunE of a command that talks to the broker: it connects,
// acts and closes.
func (c *connector) action(do func(cmd *cobra.Command, c *connection, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		opt, err := c.settings.connectOptions(nil)
		if err != nil {
			return err
		}
		opt.log = c.out.warn
		broker, err := c.open(cmd.Context(), opt)
		if err != nil {
			return err
		}
		defer broker.close()
		end, err := c.traced(cmd.Context(), broker)
		if err != nil {
			return err
		}
		defer end()
		return do(cmd, broker, args)
	}
}

// open connects to the broker.
func (c *connector) open(ctx context.Context, opt connectOptions) (*connection, error) {
	return c.dial(ctx, opt)
}

// connect opens the broker on a Redis server.
func connect(ctx context.Context, opt connectOptions) (*connection, error) {
	c, err := client.Open(ctx, opt.client())
	if err != nil {
		return nil, err
	}
	return newConnection(c, opt), nil
}

func (o *connectOptions) client() client.Options {
	opt := client.Options{URL: o.url, Credentials: o.access, Namespace: o.namespace, Name: o.name, AllowEviction: o.allowEviction}
	if o.log != nil {
		opt.Logger = slog.New(warningHandler(o.log))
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

func newConnection(c *client.Client, opt connectOptions) *connection {
	b := c.Broker()
	return &connection{
		Client: c, Admin: admin.New(c),
		Sender: b, Receiver: b, Peeker: b, Dialogs: b, DialogVerbs: b, DialogInspector: b, MessageAdmin: b, Sessions: b, dead: b, many: b, admin: b, audit: b, hosts: b, trail: b, plugs: b,
		opt: opt,
		close: func() {
			if err := c.Close(); err != nil {
				slog.Debug("failed to close the broker connections", slog.Any("error", err))
			}
		},
	}
}
