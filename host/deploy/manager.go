package deploy

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/config"
	"parley/host/guest"
	"parley/host/manifest"
	"parley/host/registry"
)

// Options configures a Manager. All fields but Registries are required.
type Options struct {
	File       *config.File
	Log        *slog.Logger
	Registries registry.Client
	// Redact removes secrets from an error before it is logged.
	Redact func(string) string
	// Provide is called before plugin i of File is loaded. It returns a function that adds the host's resources (secrets, HTTP client, log) to the
	// options of each version.
	Provide func(i int) (func(*guest.Options), error)
	// Databases has the transactions of the plugins and other runners that have a database, by name. Set it before NewHost.
	Databases map[string]host.Database
}

// Manager runs the deployed version of each plugin of one host. Call Load, Start, NewHost, Run and Close in that order.
type Manager struct {
	Options
	cache     *moduleCache
	loaded    *loadedVersions
	verifier  *verifier
	store     broker.Deployments // set by Start
	bareStore broker.Deployments // as given to Start
	startup   *startup           // set by Start

	workflows broker.Workflows // store, if it has them

	// Once Run has started, only follow changes the next three, with mu held.
	plugins []*pluginState          // those with a module, in the order of the file
	all     []*pluginState          // plugins, then the host's other runners
	queues  map[string]*pluginState // all, by queue
	recheck chan struct{}           // signals that all deployments should be read again
	steps   chan func()             // for follow to run
	closing sync.WaitGroup

	mu   sync.Mutex // guards the versions of all plugins, and is held while host is set
	host atomic.Pointer[host.Host]
}

// pluginState is one plugin of this host.
type pluginState struct {
	name, queue string
	index       int // in the config file
	activation  host.PluginConfig
	options     func(module []byte) (guest.Options, error) // fails if the module lacks a signature or a grant
	source      broker.DeployedVersion                     // the config file's
	unlisted    string                                     // capabilities of a version without a list of its own, one a line
	registered  bool                                       // the deployment has recorded source
	pinned      *pinnedVersions                            // nil if the plugin is not managed

	sourceChanged bool // the source changed under this running host, so its config file is not an outdated one

	log       *slog.Logger
	compiling atomic.Int32    // above 0 while a large version compiles
	followed  bool            // its start-up is over, and follow has taken over
	loading   *backgroundLoad // nil: none; owned by follow
	retry     *startRetry     // nil: none; owned by follow

	// Guarded by Manager.mu.
	runner       *guest.Plugin // nil if the plugin is not managed; see rejectUnmanaged
	rejected     string        // digest of a deployed version that cannot run here
	rejection    string        // why
	missing      bool          // rejected only because its module is unavailable, so it is retried
	fault        startFault    // of runner; written only by the goroutine that runs follow
	restart      restart       // of the rejected version
	trial        *trial        // nil: none
	skippedTrial int64         // number of a trial whose version cannot run here
}

// NewManager returns a Manager without plugins.
func NewManager(o Options) *Manager {
	mgr := &Manager{Options: o, cache: newModuleCache(CacheDir(o.File.Host.Cache)), queues: map[string]*pluginState{}, recheck: make(chan struct{}, 1)}
	mgr.verifier, mgr.steps = &verifier{onNewSignature: mgr.reconsider}, make(chan func())
	mgr.loaded = &loadedVersions{ready: map[*loadedVersion]bool{}}
	return mgr
}

// Load reads, builds and validates the module of every plugin in the config file. It needs no broker.
func (mgr *Manager) Load(ctx context.Context) error {
	return mgr.loadSources(ctx, func(int) bool { return true })
}

func (mgr *Manager) loadSources(ctx context.Context, wanted func(i int) bool) error {
	modules := map[string]Module{} // by source, while a later plugin has the same one
	lastUser := map[string]int{}
	for i := range mgr.File.Plugins {
		lastUser[mgr.File.Path(mgr.File.Plugins[i].Source)] = i
	}
	for i := range mgr.File.Plugins {
		p := &mgr.File.Plugins[i]
		if p.Push != nil || !wanted(i) {
			continue
		}
		source := mgr.File.Path(p.Source)
		m, loaded := modules[source]
		if !loaded {
			var err error
			if m, err = mgr.source(ctx, i); err != nil {
				return err
			}
			if !InRegistry(source) {
				m.From = p.Source
			}
			modules[source] = m
		}
		if lastUser[source] == i {
			delete(modules, source)
		}
		v, err := mgr.check(i, m)
		if err != nil {
			return err
		}
		if !loaded {
			mgr.cache.put(v.source.Digest, m.Code)
		}
		if InRegistry(source) {
			mgr.Log.Info("loaded a plugin from a registry", slog.String("plugin", p.Name), slog.String("module", m.From))
		}
		mgr.plugins = append(mgr.plugins, v)
		mgr.track(v)
	}
	return nil
}

func (mgr *Manager) track(v *pluginState) { mgr.all, mgr.queues[v.queue] = append(mgr.all, v), v }

// Check validates m as plugin i of the config file, for a caller that switches versions itself instead of calling Load. The plugin is not compiled yet.
func (mgr *Manager) Check(i int, m Module) (*guest.Plugin, error) {
	v, err := mgr.check(i, m)
	if err != nil {
		return nil, err
	}
	return v.runner, nil
}

func (mgr *Manager) check(i int, m Module) (*pluginState, error) {
	p := &mgr.File.Plugins[i]
	if len(m.Signatures) > 0 { // hashing is much of the time that loading takes
		mgr.verifier.add(Digest(m.Code), m.Signatures)
	}
	provide, err := mgr.Provide(i)
	if err != nil {
		return nil, err
	}
	if err := mgr.verifier.open(mgr.File); err != nil {
		return nil, err
	}
	v := &pluginState{name: p.Name, queue: broker.ParsePath(p.Queue).String(), index: i, unlisted: capabilityLines(guest.Unlisted(GuestOptions(p).Capabilities))}
	v.log = mgr.Log
	v.options = func(module []byte) (guest.Options, error) {
		o, err := mgr.grantedOptions(i, module)
		provide(&o)
		return o, err
	}
	o, err := v.options(m.Code)
	if err != nil {
		return nil, err
	}
	if v.runner, err = guest.Check(m.Code, o); err != nil {
		return nil, mgr.File.Refuse(err, "plugins", i, "source")
	}
	v.pinned = newPinnedVersions(mgr, v)
	v.activation = Activation(p, v.runner)
	v.activation.Pinned = v.pinned
	v.source = broker.DeployedVersion{Digest: v.runner.Digest(), Bytes: len(m.Code), From: m.From, Signatures: m.Signatures}
	return v, nil
}

// grantedOptions returns what a module's manifest asks for and the config file grants to plugin i.
func (mgr *Manager) grantedOptions(i int, module []byte) (o guest.Options, err error) {
	f := mgr.File
	if err := mgr.verifier.check(f.Plugins[i].Name, module); err != nil {
		return o, f.Refuse(err, "host", "require_signature")
	}
	m, err := manifest.Of(module)
	if err != nil {
		return o, f.Refuse(err, "plugins", i, "source")
	}
	p, err := Grant(f, i, m, mgr.Log.Warn)
	if err != nil {
		return o, err
	}
	o = GuestOptions(&p)
	o.DenialRemedy = denialRemedy(f, i, m)
	o.CacheDir, o.TrustCache = CacheDir(f.Host.Cache), bool(f.Host.TrustCache)
	if f.Host.CompileMemory != nil {
		o.CompileMemory = int64(*f.Host.CompileMemory)
	}
	if f.Host.CompileTime != nil {
		o.CompileTime = time.Duration(*f.Host.CompileTime)
	}
	return o, nil
}

// Start compiles the deployed version of each plugin, or else the config file's. It waits two seconds at most; slower plugins go on compiling until
// ctx ends, and Run activates them.
func (mgr *Manager) Start(ctx context.Context, store broker.Deployments) error {
	mgr.workflows, _ = store.(broker.Workflows)
	mgr.store, mgr.bareStore = signedDeployments{store, mgr.verifier}, store
	if err := mgr.beginStartup(ctx); err != nil {
		return err
	}
	return mgr.startupError(mgr.startup.wait(startupWait))
}

// TryStart takes the place of Start in a check of the config file. It starts and closes the file's modules one at a time, and needs no broker.
func (mgr *Manager) TryStart(ctx context.Context) error {
	for _, v := range mgr.plugins {
		if err := cmp.Or(v.runner.Start(ctx), v.runner.Close(ctx)); err != nil {
			return mgr.File.Refuse(err, "plugins", v.index, "source")
		}
	}
	return nil
}

func (mgr *Manager) beginStartup(ctx context.Context) error {
	deployed, err := mgr.deployed(ctx, true)
	if err != nil {
		return err
	}
	starters := make([]starter, len(mgr.plugins))
	for i, v := range mgr.plugins {
		d, _ := v.meetSource(deployed[v.name])
		mgr.logOverride(ctx, v, &d)
		starters[i] = &deployedStarter{mgr, v, d, v.runner}
	}
	mgr.startup = startAll(ctx, starters)
	return nil
}

func (mgr *Manager) startupError(bad startResult) error {
	if bad.err != nil {
		return mgr.File.Refuse(bad.err, "plugins", mgr.plugins[bad.index].index, "source")
	}
	return nil
}

// Started reports whether no plugin is still in its first start. Do not call it concurrently with Run.
func (mgr *Manager) Started() bool { return len(mgr.startup.pending) == 0 }

// NewHost returns a host that runs the managed plugins and those of cfg. The latter reject deployments.
func (mgr *Manager) NewHost(cfg host.Config) (*host.Host, error) {
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	others := cfg.Plugins
	cfg.Plugins, cfg.Report = mgr.hostPlugins(others), mgr.report
	h, err := host.New(cfg)
	if err != nil {
		return nil, err
	}
	mgr.trackUnmanaged(others)
	mgr.host.Store(h)
	mgr.startup.pause(h, mgr.activations())
	return h, nil
}

// hostPlugins returns the running version of each managed plugin, and then others, each with its database.
func (mgr *Manager) hostPlugins(others []host.PluginConfig) []host.PluginConfig {
	all := slices.Concat(mgr.activations(), others)
	for i, v := range mgr.plugins {
		if all[i].Runner = v.runner; v.trial != nil {
			all[i].Runner = v.trial.runner()
		}
	}
	for i := range all {
		if db := mgr.Databases[all[i].Name]; db != nil {
			all[i].Database = db
		}
	}
	return all
}

func (mgr *Manager) trackUnmanaged(others []host.PluginConfig) {
	for _, p := range others {
		mgr.track(&pluginState{name: p.Name, queue: broker.ParsePath(p.Queue).String(), activation: p})
	}
}

func (mgr *Manager) activations() []host.PluginConfig {
	all := make([]host.PluginConfig, len(mgr.plugins))
	for i, v := range mgr.plugins {
		all[i] = v.activation
		all[i].Queue = v.queue
	}
	return all
}

// Info describes the config file's module for a queue. ok is false if no managed plugin runs there.
func (mgr *Manager) Info(queue string) (info guest.Info, ok bool) {
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	if v := mgr.queues[queue]; v != nil {
		if p, ok := v.activation.Runner.(*guest.Plugin); ok {
			return p.Info(), true
		}
	}
	return info, false
}

// Run activates plugins as they finish compiling and follows deployments until ctx ends. It calls allStarted once every plugin has started.
func (mgr *Manager) Run(ctx context.Context, allStarted func()) {
	var eviction sync.WaitGroup
	defer eviction.Wait()
	eviction.Go(func() { mgr.collectModules(ctx) })
	mgr.follow(ctx, sync.OnceFunc(allStarted))
	for _, v := range mgr.plugins {
		v.pinned.cancelLargeLoads() // attempts that wait for one would delay the drain
	}
}

// running returns the digest that each managed plugin runs.
func (mgr *Manager) running() map[string]string {
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	all := map[string]string{}
	for _, v := range mgr.plugins {
		all[v.name] = v.runner.Digest()
	}
	return all
}

// Close frees all versions after the host has stopped. Parts of a compilation cannot be interrupted, so if one is under way, they are freed when it ends.
func (mgr *Manager) Close(ctx context.Context) {
	if mgr.startup != nil && mgr.startup.compiling() {
		go func() {
			<-mgr.startup.ended
			mgr.Close(context.WithoutCancel(ctx))
		}()
		return
	}
	for _, v := range mgr.plugins {
		v.cancelLoad()
		v.cancelRetry()
		mgr.endTrial(v, nil)
		v.pinned.close()
	}
	mgr.closing.Wait()
	for _, v := range mgr.plugins {
		if err := v.runner.Close(ctx); err != nil {
			mgr.Log.Warn("failed to close a plugin", slog.String("plugin", v.name), slog.Any("error", err))
		}
	}
}
