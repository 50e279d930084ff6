package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"parley/broker"
	"parley/broker/near"
	"parley/host"
	"parley/host/config"
	"parley/host/guest"
	"parley/server/health"
	"parley/tracing"
)

// serve makes the one command that does not end by itself.
func (g fileCommands) serve() *cobra.Command {
	var file string
	var noApply, profiles bool
	var logs logFlags
	cmd := &cobra.Command{
		Use:   "serve -f FILE [--no-apply]",
		Short: "Run the plugins of a config file, and maintain its namespace",
		Long: `Run the plugins of a config file, and maintain its namespace: retries, timers, transmission and recovery from dead
hosts. A file without plugins runs only maintenance.

Every module is validated and compiled first; an invalid one causes exit code 2 before anything changes. A module that
takes more than two seconds to compile does not delay startup: its messages wait until it is ready. A version from
plugin deploy overrides the file's source until that source changes, and a running host switches to new deployments.

Unless --no-apply is given, the file is then applied as by parley apply. Changes are logged and recorded as events.
Settings from a file with a higher revision: are kept.

The host prints a "ready" line and handles messages until SIGTERM or an interrupt. It then shuts down gracefully:
running attempts finish, prefetched messages are released without counting an attempt, and it exits with 0. If an
attempt outlasts the drain timeout, the host names it and exits with 1.

SIGHUP reloads Redis and plugin secret files, certificates and trusted_keys. If that fails, the error is logged and the
current values stay in use.

If host.http is set, the host serves /livez, /readyz, /version and /metrics there from startup.`,
		Args: noneButFile,
		RunE: func(cmd *cobra.Command, _ []string) error {
			log, err := logs.logger(g.out, cmd)
			if err != nil {
				return err
			}
			f, opt, err := g.settings.load(file)
			if err != nil {
				return err
			}
			s := &server{deps: deps(g), file: f, opt: opt, noApply: noApply, profiles: profiles, records: tracing.NewLogHandler(), handed: map[int]*guest.Secrets{}}
			s.log = slog.New(slog.NewMultiHandler(log.Handler(), s.records))
			s.opt.log, s.guestLog = s.log.Warn, s.log
			return s.run(cmd)
		},
	}
	fileFlag(cmd, &file)
	cmd.Flags().BoolVar(&noApply, "no-apply", false, "only run the plugins; do not create, update or restore entities")
	cmd.Flags().BoolVar(&profiles, "pprof", false, "serve profiles at /debug/pprof/ on host.http, to local clients only")
	g.settings.registryFlags(cmd.Flags())
	logs.add(cmd)
	return cmd
}

// server is one run of serve.
type server struct {
	deps
	file     *config.File
	opt      connectOptions
	noApply  bool
	profiles bool // --pprof
	log      *slog.Logger
	guestLog *slog.Logger // takes what handlers log; nil: nobody does
	trust    trust
	records  *tracing.LogHandler // the part of log that goes to a collector
	probes   *health.Server      // nil: nobody may ask
	signals  <-chan os.Signal
	renewing sync.Mutex          // held while secrets are read anew
	plugins  []host.PluginConfig // those with a module
	places   []int               // of each of them in the file
	pushes   []host.PluginConfig
	callers  callers
	versions versions
	starts   *starting
	peeker   peeker
	handed   map[int]*guest.Secrets // of each plugin that was checked, by its place in the file
	stuck    bool                   // an attempt outlives the drain, and nothing waits for it
}

// run goes through the phases in the order that is promised: nothing is applied
// before every module was checked.
func (s *server) run(cmd *cobra.Command) error {
	ctx := cmd.Context()
	s.signals = hangups()
	if err := s.listen(); err != nil {
		return err
	}
	defer s.probes.Close()
	defer s.unload()
	if err := s.load(ctx); err != nil {
		return err
	}
	s.opt.name = hostName()
	c, err := s.conn.open(ctx, s.opt)
	if err != nil {
		return err
	}
	defer c.close()
	s.probes.MeetConnected(c.checkReady)
	s.peeker.use(c)
	if err := s.queuesExist(ctx, c); err != nil {
		return err
	}
	if err := s.startPlugins(ctx, c); err != nil {
		return err
	}
	tel, err := s.telemetry(ctx, c)
	if err != nil {
		return err
	}
	defer s.endTelemetry(tel)
	cfg := s.config(c)
	cfg.Observer, cfg.Failures = tel.Observer(), tel.Failures()
	h, err := s.versions.open(cfg) // it may refuse: nothing is applied before that
	if err != nil {
		return usage("%v", err)
	}
	if err := s.apply(ctx, c); err != nil {
		return err
	}
	s.probes.Meet(health.Applied)
	s.sayStart(&cfg, h.Monitors())
	tel.Watch(s.versions.monitors)
	p := publisher{hosts: c.hosts, name: cfg.Name, monitors: s.versions.monitors, add: s.versions.report, now: s.versions.changed, log: s.log}
	s.starts.pause(h, s.plugins)
	defer p.start(ctx)()
	if len(s.starts.waits) == 0 {
		s.probes.Meet(health.Compiled)
	}
	_ = s.out.ready(cmd)
	return s.runWatched(ctx, c, h)
}

// runWatched runs the host until ctx ends, or the Redis user loses a right that
// it needs.
func (s *server) runWatched(ctx context.Context, c *connection, h *host.Host) error {
	ctx, end := context.WithCancel(ctx)
	defer end()
	context.AfterFunc(ctx, s.probes.Drain)
	defer s.underSystemd(ctx, h)()
	var lost error
	var watch sync.WaitGroup
	watch.Go(func() {
		if lost = s.watchRights(ctx, c); lost != nil {
			s.log.Error("the host is exiting: it lost permissions that it requires", slog.String("error", s.settings.secrets.hide(lost.Error())))
			end()
		}
	})
	watch.Go(func() { s.versions.collectModules(ctx) })
	watch.Go(func() { s.recordCircuits(ctx, c) })
	watch.Go(func() { s.renewOn(ctx, s.signals, c) })
	watch.Go(func() {
		s.starts.activate(ctx, h, s.plugins, s.log, s.versions.startFailed)
		s.versions.follow(ctx, sync.OnceFunc(func() { s.probes.Meet(health.Compiled) }))
	})
	err := h.Run(ctx)
	end()
	s.stuck = errors.Is(err, host.ErrAbandoned)
	watch.Wait()
	if lost != nil {
		return lost
	}
	return err
}

// load reads, builds and checks every module.
func (s *server) load(ctx context.Context) error {
	s.versions = versions{
		log: s.log, modules: newModuleStore(cacheFolder(s.file.Host.Cache)), queues: map[string]*version{},
		changed: make(chan struct{}, 1), again: make(chan struct{}, 1),
	}
	s.trust.news = s.versions.reconsider
	if err := s.openCallers(); err != nil {
		return err
	}
	modules := map[string]sourced{} // by source: many plugins may share one
	for i := range s.file.Plugins {
		p := &s.file.Plugins[i]
		if p.Push != nil {
			continue
		}
		source := s.file.Path(p.Source)
		if modules[source].code == nil {
			m, err := s.source(ctx, i)
			if err != nil {
				return err
			}
			s.trust.learn(s.versions.modules.keep(m.code), m.signatures)
			if !inRegistry(source) {
				m.from = p.Source
			}
			modules[source] = m
		}
		module := modules[source]
		options, err := s.options(i)
		if err != nil {
			return err
		}
		loaded, err := s.check(i, options, module.code)
		if err != nil {
			return err
		}
		if inRegistry(source) {
			s.log.Info("a plugin comes from a registry", slog.String("plugin", p.Name), slog.String("module", module.from))
		}
		n := len(s.plugins)
		s.plugins, s.places = append(s.plugins, activation(p, loaded)), append(s.places, i)
		s.versions.add(s.plugins[n], options, broker.DeployedVersion{Digest: loaded.Digest(), Bytes: len(module.code), From: module.from, Signatures: module.signatures}, loaded)
		s.versions.plugins[n].unlisted = capabilityLines(guest.Unlisted(guestOptions(p).Capabilities))
	}
	return nil
}

// startPlugins compiles what the file names, or what was deployed since, as far
// as that takes no long time.
func (s *server) startPlugins(ctx context.Context, c *connection) error {
	plugins, err := s.versions.choose(ctx, signedDeployments{c.plugs, &s.trust})
	if err != nil {
		return err
	}
	s.starts = start(ctx, plugins)
	if bad := s.starts.soon(startPatience); bad.err != nil {
		return s.file.Refuse(bad.err, "plugins", s.places[bad.index], "source")
	}
	return nil
}

// check makes plugin i of the file of a module, which may run but is not compiled.
func (s *server) check(i int, options moduleOptions, module []byte) (*guest.Plugin, error) {
	o, err := options(module)
	if err != nil {
		return nil, err
	}
	loaded, err := guest.Check(module, o)
	if err != nil {
		return nil, s.file.Refuse(err, "plugins", i, "source")
	}
	return loaded, nil
}

// activation has a runner serve the queue of its plugin, as the file says.
func activation(p *config.Plugin, r host.Runner) host.PluginConfig {
	return host.PluginConfig{
		Name: p.Name, Queue: p.Queue, Runner: r, MaxReaders: maxReaders(p.MaxReaders), Top: stated(p.Top),
		MaxPostponement: time.Duration(stated(p.MaxPostponement)), FailWhenUnavailable: p.OnUnavailable == "fail",
	}
}

// maxReaders tells a stated 0, which starts nothing, from nothing stated, which
// is the default.
func maxReaders(n *int) int {
	if n != nil && *n == 0 {
		return host.NoReaders
	}
	return stated(n)
}

// unload frees what was loaded. It has its own time: the context of the run has
// ended.
func (s *server) unload() {
	if s.stuck || s.starts != nil && s.starts.compiling() {
		return // closing a plugin waits for its attempts and its compiler, and the process ends anyway
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	s.versions.close(ctx)
}

// queuesExist refuses a plugin on a queue that neither the file nor the
// namespace has, before anything is applied.
func (s *server) queuesExist(ctx context.Context, c *connection) error {
	own := map[string]bool{}
	for _, name := range s.file.QueueNames() {
		own[name] = !s.noApply
	}
	for i, p := range s.file.Plugins {
		queue := broker.ParsePath(p.Queue).Entity
		if own[queue] {
			continue
		}
		_, err := c.admin.Queue(ctx, queue)
		if errors.Is(err, broker.ErrUnknownEntity) {
			err = s.file.Refuse(fmt.Errorf("queue %q is neither in this file nor in namespace %s; %s", queue, s.opt.namespace, near.Hint(queue, slices.Collect(maps.Keys(own)), "define it in the file")), "plugins", i, "queue")
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// config turns the host's part of the file into that of package host, whose
// defaults apply.
func (s *server) config(c *connection) host.Config {
	cfg := host.Config{
		Name: hostName(), Readers: c.readers, Waker: c.waker, Maintainer: c.maintainer, Plugins: slices.Concat(s.plugins, s.pushes), Log: s.log,
		Lease: s.lease(), Namespace: s.opt.namespace,
	}
	if !s.noApply {
		cfg.Restore = c.admin.Restore
	}
	if d := s.file.Host.Drain; d != nil {
		cfg.Drain = time.Duration(*d)
		if *d == 0 {
			cfg.Drain = -1 // the host's way to say: not at all
		}
	}
	return cfg
}

// callerName names who runs a command to people who look at events and locks:
// user@host, or the host alone.
func callerName() string {
	name, err := os.Hostname()
	if err != nil {
		name = "host"
	}
	if u, err := user.Current(); err == nil && u.Username != "" {
		return u.Username + "@" + name
	}
	return name
}

// hostName names this process to people who look at Redis.
func hostName() string {
	name, err := os.Hostname()
	if err != nil {
		name = "host"
	}
	return fmt.Sprintf("%s:%d", name, os.Getpid())
}

// cacheFolder is where compiled code is kept: as stated, else below the user's
// cache folder, else nowhere.
func cacheFolder(stated string) string {
	if stated != "" {
		return stated
	}
	dir, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "parley")
}
