package cli

import (
	"context"
	"log/slog"

	"github.com/spf13/cobra"

	"parley/admin"
	"parley/broker/redisbroker"
	"parley/client"
	"parley/internal/buildinfo"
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
	b, err := redisbroker.Open(ctx, opt.broker())
	if err != nil {
		return nil, err
	}
	return newConnection(b, opt), nil
}

// broker is the same in the words of the broker.
func (o *connectOptions) broker() redisbroker.Options {
	return redisbroker.Options{URL: o.url, Credentials: o.access, Namespace: o.namespace, AllowEviction: o.allowEviction, Log: o.log, ClientName: o.name, Build: buildinfo.Current().Version}
}

// newClient gives every role of the broker its place.
func newConnection(b *redisbroker.Broker, opt connectOptions) *connection {
	c := client.New(b, client.Options{URL: opt.url, Credentials: opt.access, Namespace: opt.namespace, Name: opt.name, AllowEviction: opt.allowEviction})
	return &connection{
		Client: c, Admin: admin.New(c),
		Sender: b, Receiver: b, Peeker: b, Dialogs: b, DialogVerbs: b, DialogInspector: b, MessageAdmin: b, Sessions: b, dead: b, many: b, admin: b, audit: b, hosts: b, trail: b, plugs: b, readers: b, waker: b, maintainer: b, pinger: b, rights: b, meter: b,
		renew: func(ctx context.Context, opt connectOptions) error { return b.Reconnect(ctx, opt.broker()) },
		opt:   opt, circuits: b, addresses: b.ServerAddresses,
		close: func() {
			if err := b.Close(); err != nil {
				slog.Debug("failed to close the broker connections", slog.Any("error", err))
			}
		},
	}
}
