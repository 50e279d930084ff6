package server

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/client"
	"parley/host"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/diagnose/activity"
	"parley/internal/diagnose/stranded"
	"parley/internal/hidden/inclient"
	"parley/internal/plugin/deploy"
	"parley/internal/plugin/placement"
	"parley/internal/plugin/templates"
	"parley/internal/runner/postgres"
	"parley/internal/server/health"
	"parley/internal/server/httpapi"
	"parley/server/console"
	"parley/tracing"
)

// closeTimeout bounds each step of Close that waits for something.
const closeTimeout = 5 * time.Second

// Server is a host that is ready to run.
type Server struct {
	opt     Options
	log     *slog.Logger
	records *tracing.LogHandler // the part of log that is exported

	hasConfig  bool                   // opt.Config is the caller's
	mayConnect bool                   // false in a check that was given no client
	newQueues  []broker.QueueSettings // of native handlers, to be created

	requests   stranded.RequestFinder // for the metrics
	probes     *health.Server         // nil without host.http
	api        *httpapi.Listener      // nil without host.api.listen
	apiHandler *httpapi.Handler       // nil without host.api.listen
	console    *console.Handler       // nil without the API, or if it is turned off
	resources  *resources
	databases  []*postgres.Database // those of opt.Config
	plugins    *deploy.Manager
	runners    []host.PluginConfig // all but the modules that plugins manages
	client     *client.Client      // traces its sends
	broker     *redisbroker.Broker
	telemetry  *tracing.Pipeline
	host       *host.Host
	placement  *placement.Placement
	recorder   *activity.Recorder
	settings   publishedSettings
	deploys    *deployMemory

	runningFile atomic.Pointer[config.File] // set with the settings, for readers that cannot wait for a reload

	templates       atomic.Pointer[templates.Set] // of the running config file
	cacheCheck      sync.Once
	templateHost    *templates.Host
	fencedDatabases []int // indexes of those that a template has been granted; guarded by reloading
	resealNow       chan struct{}
	hookSecrets     hookSecrets

	life    context.Context // of what Open leaves running, such as compilation
	endLife context.CancelFunc
	tasks   []func(context.Context) // run beside the host, and return when it begins to drain
	closers []func()                // called in reverse order

	reloading     sync.Mutex   // held for a whole reload
	running       loadedConfig // guarded by reloading
	reconnecting  sync.Mutex   // held while Redis credentials are replaced
	loginRejected atomic.Bool  // open connections may still work

	ran       atomic.Bool
	abandoned bool // an attempt outlived the drain
	closeOnce sync.Once
}

// Open validates and compiles the plugins, connects, applies the definitions and announces the host. Nothing is applied unless every module is valid.
// In a namespace of an earlier release, it waits until that release has stopped, and migrates the data first.
// Messages are handled from Run on. ctx bounds only the start-up.
func Open(ctx context.Context, opt Options) (*Server, error) {
	s := &Server{opt: opt.withDefaults(), hasConfig: opt.Config != nil, mayConnect: true, records: tracing.NewLogHandler()}
	s.log = slog.New(slog.NewMultiHandler(s.opt.Logger.Handler(), s.records))
	s.life, s.endLife = context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, s.endLife)()
	for _, step := range []func(context.Context) error{
		s.prepareReloads, s.listen, s.listenAPI, s.load, s.connect, s.checkEnvironment, s.checkQueues, s.openDatabases, s.compile, s.claimName,
		s.startTelemetry, s.newHost, s.startTemplates, s.newAPI, s.migrate, s.apply, s.announce,
	} {
		if err := step(ctx); err != nil {
			s.Close()
			return nil, err
		}
	}
	return s, nil
}

// load makes every runner. It connects only to ask whether a source that cannot run has been replaced.
func (s *Server) load(ctx context.Context) (err error) {
	if s.resources, err = newResources(&s.opt, s.log); err != nil {
		return err
	}
	s.tasks = append(s.tasks, s.resources.recordCircuits)
	plugins := s.resources.newSet(s.opt.Config)
	s.resources.adopt(plugins)
	pushes, err := plugins.pushPlugins(func(int) bool { return true })
	if err != nil {
		return err
	}
	handlers, err := s.nativeHandlers()
	if err != nil {
		return err
	}
	set, err := s.readTemplates(s.opt.Config)
	if err != nil {
		return err
	}
	s.templates.Store(&set)
	s.runners = slices.Concat(s.opt.Runners, pushes, handlers)
	s.plugins = deploy.NewManager(deploy.Options{
		File: s.opt.Config, Log: s.log, Registries: s.opt.Registries, Redact: s.opt.Redactor.Redact, Provide: plugins.provide,
		ManualSources: s.opt.ManualModules,
	})
	if s.mayConnect {
		s.plugins.Connect = func(ctx context.Context) (deploy.Store, error) {
			err := s.connect(ctx)
			return s.broker, err
		}
	}
	s.onClose(func(ctx context.Context) {
		if !s.abandoned { // closing a plugin would wait for its attempts
			s.plugins.Close(ctx)
		}
	})
	return s.plugins.Load(ctx)
}

func (s *Server) connect(ctx context.Context) (err error) {
	if s.broker != nil {
		return nil
	}
	if s.client = s.opt.Client; s.client == nil {
		opt := s.opt.Redis
		opt.Name, opt.Logger = s.opt.Name, s.log
		if s.client, err = client.Open(ctx, opt); err != nil {
			return err
		}
		s.onClose(func(context.Context) {
			if err := s.broker.Close(); err != nil {
				s.log.Debug("failed to close the broker connections", slog.Any("error", err))
			}
		})
	}
	s.broker = inclient.Store(s.client)
	s.resources.broker.Store(s.broker)
	s.probes.MeetConnected(s.checkReady)
	return nil
}

func (s *Server) compile(context.Context) error {
	compiled := func() {
		s.probes.Meet(health.Compiled)
		s.resources.budget.WarnIfTooSmall()
	}
	s.tasks = append(s.tasks, func(ctx context.Context) { s.plugins.Run(ctx, compiled) })
	return s.plugins.Start(s.life, s.broker)
}

// announce makes the host visible, so that it is listed as soon as Open returns.
func (s *Server) announce(ctx context.Context) error {
	s.probes.Meet(health.Applied)
	s.logStart()
	s.telemetry.Watch(s.plugins.Monitors)
	s.telemetry.WatchPools(s.pools)
	s.publishSettings(ctx, s.opt.Config)
	if !s.opt.NoHeartbeat { // a hidden host takes no part, and acts on every wake-up
		s.settings.heardInRollCall = s.broker.RollCall(s.life, s.opt.Name)
		s.placement.Join(ctx)
		s.tasks = append(s.tasks, s.placement.Run)
	}
	s.tasks = append(s.tasks, s.renewSettings)
	s.host.Heartbeat(ctx)
	if s.plugins.Started() {
		s.probes.Meet(health.Compiled)
	}
	return nil
}

// Run handles messages until ctx ends, shuts down gracefully, and closes s. It also stops, with an error, if the Redis user loses a permission that
// the host needs. It returns host.ErrAbandoned if an attempt outlasts the drain timeout.
func (s *Server) Run(ctx context.Context) error {
	if s.ran.Swap(true) {
		return host.ErrRan
	}
	defer s.Close()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	context.AfterFunc(ctx, s.probes.Drain)
	context.AfterFunc(ctx, s.endLife)
	var tasks sync.WaitGroup
	var denied error
	tasks.Go(func() {
		if denied = s.watchPermissions(ctx); denied != nil {
			s.log.Error("the host is exiting: it lost permissions that it requires", slog.String("error", s.opt.Redactor.Redact(denied.Error())))
			stop()
		}
	})
	go s.broker.RewriteAfterRestarts(ctx) // not awaited, so that a silent node cannot delay a shutdown
	for _, task := range s.tasks {
		tasks.Go(func() { task(ctx) })
	}
	err := s.host.Run(ctx)
	stop()
	s.abandoned = errors.Is(err, host.ErrAbandoned)
	tasks.Wait()
	if denied != nil {
		return denied
	}
	return err
}

// awaitTick reports false if ctx ends before the next tick.
func awaitTick(ctx context.Context, tick <-chan time.Time) bool {
	select {
	case <-tick:
		return true
	case <-ctx.Done():
		return false
	}
}

// Close frees a server that will not be run. To stop a running one, end the context of Run.
func (s *Server) Close() {
	s.closeOnce.Do(func() {
		s.endLife()
		s.reloading.Lock() // a reload ends with s.life
		defer s.reloading.Unlock()
		for _, closer := range slices.Backward(s.closers) {
			closer()
		}
	})
}

// onClose registers a step of Close. It gets a context of its own, because that of Run has ended.
func (s *Server) onClose(step func(context.Context)) {
	s.closers = append(s.closers, func() {
		ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
		defer cancel()
		step(ctx)
	})
}

// Client returns the server's connection. Its sends are traced.
func (s *Server) Client() *client.Client { return s.client }

// Host returns the host, for its monitors and to pause or replace runners. Do not call its Run.
func (s *Server) Host() *host.Host { return s.host }

// Telemetry returns the server's exporters.
func (s *Server) Telemetry() *tracing.Pipeline { return s.telemetry }

// Logger returns Options.Logger, extended to export log records.
func (s *Server) Logger() *slog.Logger { return s.log }

// CheckModule validates m as plugin i of the config file and gives it the host's resources; see Options.ManualModules. The caller closes the plugin.
func (s *Server) CheckModule(i int, m deploy.Module) (*guest.Plugin, error) {
	return s.plugins.Check(i, m)
}

func invalid(format string, args ...any) error { return broker.ErrInvalid.With(format, args...) }
