// Package consolecmd has the command console, and the live demo that demo --console runs.
package consolecmd

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"strconv"

	"github.com/spf13/cobra"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/server/console"
)

// defaultConsolePort is tried first, so that bookmarks keep working.
const defaultConsolePort = 8484

// Local is a console on loopback for the user who started this process.
type Local struct {
	port     int
	readOnly bool
	traceURL string
}

// PortFlag adds --port to cmd.
func (l *Local) PortFlag(cmd *cobra.Command) {
	cmd.Flags().IntVar(&l.port, "port", defaultConsolePort, "the console's port on 127.0.0.1; 0 picks a free one, as does the default when it is taken")
}

// Command returns parley console.
func Command(g cmdutil.Deps) *cobra.Command {
	var l Local
	cmd := &cobra.Command{
		Use:   "console [--port N] [--read-only] [--trace-url URL]",
		Short: "Open the web console on loopback",
		Long: `Serve the web console on 127.0.0.1 until interrupted, and print a link that logs you in once. It needs only Redis, not a
host. Changes are recorded under your user name. Other people on this machine can log in with an access token.

To share a console with a team, turn on host.api in the config file of parley serve instead.`,
		Example: `  parley console
  parley console --read-only --trace-url 'http://localhost:16686/trace/{trace_id}'`,
		PreRunE: func(*cobra.Command, []string) error { return console.CheckTraceURL(l.traceURL) },
		RunE: g.Conn.Action(func(cmd *cobra.Command, c *cmdutil.Connection, _ []string) error {
			serve, link, err := l.listen(cmd, c.Admin)
			if err != nil {
				return err
			}
			login := struct {
				URL string `json:"console"`
			}{link}
			_ = g.Out.Result(cmd, login, "Console for namespace %s. This link logs you in once:\n\n  %s\n\nPress Ctrl-C to stop.\n", c.Client.Namespace(), link)
			return serve(cmd.Context())
		}),
	}
	l.PortFlag(cmd)
	cmd.Flags().BoolVar(&l.readOnly, "read-only", false, "log in with the role read, which changes nothing")
	cmd.Flags().StringVar(&l.traceURL, "trace-url", "", "link traces to Jaeger or Tempo: a URL that contains "+console.TraceIDPlaceholder)
	return cmdutil.WithHistoryFlag(cmd)
}

// listen opens the port, and returns the function that serves it and the login link.
func (l *Local) listen(cmd *cobra.Command, a *admin.Admin) (serve func(context.Context) error, link string, err error) {
	if l.port < 0 || l.port > 65535 {
		return nil, "", cmdutil.Usagef("--port must be between 0 and 65535, got %d", l.port)
	}
	handler, err := console.New(console.Options{Admin: a, TraceURL: l.traceURL, Logger: slog.New(term.LogHandler(cmd.ErrOrStderr(), slog.LevelError, false))})
	if err != nil {
		return nil, "", err
	}
	listener, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(l.port))
	if err != nil && l.port == defaultConsolePort && !cmd.Flags().Changed("port") {
		listener, err = net.Listen("tcp", "127.0.0.1:0")
	}
	if err != nil {
		return nil, "", fmt.Errorf("%w; choose another port with --port", err)
	}
	user := api.Principal{Name: cmdutil.CallerName(), Role: api.RoleManage}
	if l.readOnly {
		user.Role = api.RoleRead
	}
	serve = func(ctx context.Context) error { return handler.Serve(ctx, listener, !l.readOnly) }
	return serve, "http://" + listener.Addr().String() + handler.LoginPath(user), nil
}

// ServeDemo serves the console of c while the demo runs, and prints its link once there is live traffic.
func (l *Local) ServeDemo(cmd *cobra.Command, c *client.Client, demo func(ctx context.Context, onLive func()) error) error {
	serve, link, err := l.listen(cmd, admin.New(c))
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(cmd.Context())
	served := make(chan error, 1)
	go func() { served <- serve(ctx) }()
	err = demo(ctx, func() {
		_ = term.Printf(cmd.OutOrStdout(), "\nOpen the console. This link logs you in once:\n\n  %s\n\n"+
			"Orders flow, some payments fail, and a poison message will soon turn the queue inventory OFF. Press Ctrl-C to stop.\n", link)
	})
	stop()
	if broker.KindOf(err) == broker.ErrorCanceled {
		err = nil
	}
	return cmp.Or(err, <-served)
}
