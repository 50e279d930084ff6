package hostcmd

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"syscall"

	"github.com/spf13/cobra"

	"parley/client"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/systemd"
	"parley/internal/config"
	"parley/internal/config/hostsettings"
	"parley/internal/server"
	"parley/tracing"
)

// serve makes the one command that does not end by itself.
func (g commands) serve() *cobra.Command {
	var file string
	var noApply, watch, profiles bool
	var logs cmdutil.LogFlags
	cmd := &cobra.Command{
		Use:   "serve -f FILE [--no-apply] [--watch]",
		Short: "Run the plugins of a config file, and maintain its namespace",
		Long: `Run the plugins of a config file, and maintain its namespace: retries, timers, transmission and recovery from dead
hosts. A file without plugins runs only maintenance.

Every module is validated and compiled first; an invalid one causes exit code 2 before anything changes. A module that
takes more than two seconds to compile does not delay startup: its messages wait until it is ready. A version from
plugin deploy overrides the file's source until that source changes, and a running host switches to new deployments.
A host that starts with an earlier source does not roll back, even with a higher revision: use apply --allow-rollback.

In a namespace of an earlier release, the host then waits until that release has stopped, and migrates the data.

Unless --no-apply is given, the file is then applied as by parley apply. Changes are logged and recorded as events.
Settings from a file with a higher revision: are kept, and so are newer ones if the file is an earlier copy.

The host prints a "ready" line and handles messages until SIGTERM or an interrupt. It then shuts down gracefully:
running attempts finish, prefetched messages are released without counting an attempt, and it exits with 0. If an
attempt outlasts the drain timeout, the host names it and exits with 1.

SIGHUP or --watch applies a changed config file: definitions, plugins and webhooks. Other plugins keep running. An
invalid file changes nothing, and the log says why. Changes under host: and databases: need a restart; the log names them.
Secret files, certificates and trusted_keys are reloaded in any case; invalid ones keep their current values. SIGHUP also
closes the host's circuit breakers, and retries the messages that the host postponed for an unavailable destination.

If host.http is set, the host serves /livez, /readyz, /version and /metrics there from startup. If host.api.listen is
set, it serves the HTTP API and the file's webhooks there, also without plugins.`,
		Args: cmdutil.NoArgsButFile,
		RunE: func(cmd *cobra.Command, _ []string) error {
			log, err := logs.Logger(cmdutil.Deps(g), cmd)
			if err != nil {
				return err
			}
			f, opt, err := g.Settings.Load(file)
			if err != nil {
				return err
			}
			if hostsettings.EnvironmentOf(f) == hostsettings.TopLevel {
				log.Warn(cmdutil.TopLevelWarning)
			}
			o := serverOptions(g.Settings, f, log)
			o.Redis, o.Description, o.NoApply, o.Profiles = opt.Client(), g.Settings.Where(opt), noApply, profiles
			o.Watch, o.ReadConfig = watch, func() (*config.File, error) { return g.Settings.ReadConfig(file) }
			if g.Settings.HasPasswordFile(f) {
				o.RefreshRedis = func() (client.Options, error) {
					opt, err := g.Settings.Renewed(f)
					return opt.Client(), err
				}
			}
			return g.runServer(cmd, o)
		},
	}
	cmdutil.FileFlag(cmd, &file)
	cmd.Flags().BoolVar(&noApply, "no-apply", false, "only run the plugins; do not create, update or restore entities")
	cmd.Flags().BoolVar(&watch, "watch", false, "reload when the config file changes, or a secret, certificate or module that it names")
	cmd.Flags().BoolVar(&profiles, "pprof", false, "serve profiles at /debug/pprof/ on host.http, to local clients only")
	g.Settings.RegistryFlags(cmd.Flags())
	logs.Add(cmd)
	return cmd
}

// serverOptions returns the options that serve and dev share.
func serverOptions(s *cmdutil.Settings, f *config.File, log *slog.Logger) server.Options {
	return server.Options{
		Config: f, Name: server.ProcessName(), Logger: log, Redactor: &s.Secrets, Getenv: s.Getenv, Registries: s.Registries,
		Telemetry: tracing.PipelineOptions{GlobalErrorHandler: true},
	}
}

// runServer adds what belongs to the process: the ready line, SIGHUP and the service manager.
func (g commands) runServer(cmd *cobra.Command, o server.Options) error {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP) // never stopped: SIGHUP must not kill a host that is starting or draining
	s, err := server.Open(cmd.Context(), o)
	if err != nil {
		return err
	}
	_ = g.Out.Ready(cmd)
	var reloads sync.WaitGroup
	defer reloads.Wait()
	ctx, stop := context.WithCancel(cmd.Context())
	defer stop()
	defer notifySystemd(ctx, s, g.Settings.Getenv)()
	reloads.Go(func() {
		for {
			select {
			case <-hangups:
				_ = s.Reload(ctx) // it logs the result
			case <-ctx.Done():
				return
			}
		}
	})
	return s.Run(ctx)
}

// notifySystemd tells a service manager that the host is ready, later that it is stopping, and that it is alive until stop is called.
func notifySystemd(ctx context.Context, s *server.Server, getenv func(string) string) (stop func()) {
	m := systemd.FromEnvironment(getenv)
	notify := func(state string) {
		if err := m.Tell(state); err != nil {
			s.Logger().Warn("failed to notify the service manager", slog.String("state", state), slog.Any("error", err))
		}
	}
	notify(systemd.Ready)
	context.AfterFunc(ctx, func() { notify(systemd.Stopping) })
	return m.Watch(func() { s.Host().Monitors() })
}
