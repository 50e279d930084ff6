package deploy

import (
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

// Options configures a Manager. File, Log, Redact and Provide are required.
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
	// Connect returns the broker before Start does. Load asks it whether a source that cannot run has been replaced, and TryStart what is deployed.
	Connect func(context.Context) (broker.Deployments, error)
	// ManualSources makes Load skip the plugins that have a source; see Check.
	ManualSources bool
}

// Manager runs the deployed version of each plugin of one host. Call Load, Start, NewHost, Run and Close in that order.
type Manager struct {
	Options
	cache     *moduleCache
	loaded    *loadedVersions
	verifier  *verifier
	store     broker.Deployments // set by Start
	bareStore broker.Deployments // as given to Start

	firstLoadsEnded chan struct{}     // closed when each plugin has started or failed once
	sourcesBefore   map[string]string // in a reload, the digest of each plugin's source until now; else nil

	workflows broker.Workflows // store, if it has them

	// Once Run has started, only follow changes the next three, with mu held.
	plugins []*pluginState          // those with a module, in the order of the file
	all     []*pluginState          // plugins, then the host's other runners
	queues  map[string]*pluginState // all, by queue
	recheck chan struct{}           // signals that all deployments should be read again
	changes *changeSet
	steps   chan func() // for follow to run
	demand  demand
	toLoad  loadQueue
	closing sync.WaitGroup

	mu   sync.Mutex // guards the versions of all plugins, and is held while host is set
	host atomic.Pointer[host.Host]
}

// pluginState is one plugin of this host.
type pluginState struct {
	name, queue string
	index       int // in the config file
	activation  host.PluginConfig
	options     func(module []byte, warn func(string, ...any)) (guest.Options, error) // fails if the module lacks a signature or a grant
	source      broker.DeployedVersion                                                // the config file's; without a digest if it has none
	unlisted    string                                                                // capabilities of a version without a list of its own, one a line
	registered  bool                                                                  // the deployment has recorded source
	pinned      *pinnedVersions                                                       // nil if the plugin is not managed; see rejectUnmanaged

	resident *resident // nil unless it is a template's

	sourceChanged bool // the source changed under this running host, so its config file is not an outdated one

	checked            *guest.Plugin // the validated source, until the first load takes it
	sourceInfo         guest.Info
	sourceCapabilities string
	sourceWarnings     []string // logged only if it is started
	runsNow            string   // in a reload, the digest that the plugin runs until then

	log       *slog.Logger
	compiling atomic.Int32                 // above 0 while a large version compiles
	starting  atomic.Pointer[guest.Plugin] // the version that is being compiled or started
	loading   *backgroundLoad              // nil: none; owned by follow

	// Guarded by Manager.mu.
	runner       *guest.Plugin // nil until a version has started
	paused       bool          // it does not receive yet
	wants        string        // while runner is nil, the digest that should run; "": none is deployed
	rejected     string        // digest of a deployed version that cannot run here
	rejection    string        // why
	missing      bool          // rejected only because its module is unavailable, so it is retried
	fault        startFault    // why runner is nil
	restart      restart       // of the rejected version
	trial        *trial        // nil: none
	skippedTrial int64         // number of a trial whose version cannot run here
}

// NewManager returns a Manager without plugins.
func NewManager(o Options) *Manager {
	mgr := &Manager{Options: o, cache: newModuleCache(CacheDir(o.File.Host.Cache)), queues: map[string]*pluginState{}, recheck: make(chan struct{}, 1)}
	mgr.verifier, mgr.steps = &verifier{file: o.File, onNewSignature: mgr.reconsider}, make(chan func())
	mgr.loaded = &loadedVersions{ready: map[*loadedVersion]bool{}}
	mgr.changes, mgr.firstLoadsEnded = newChangeSet(), make(chan struct{})
	mgr.demand.suspects, mgr.demand.announced, mgr.demand.needed = newChangeSet(), newChangeSet(), newChangeSet()
	return mgr
}

// Load reads, builds and validates the source of every plugin in the config file. One that a deploy has replaced may fail that.
func (mgr *Manager) Load(ctx context.Context) error {
	return mgr.loadSources(ctx, func(i int) bool { return !mgr.ManualSources || mgr.File.Plugins[i].Source == "" })
}

func (mgr *Manager) track(v *pluginState) { mgr.all, mgr.queues[v.queue] = append(mgr.all, v), v }

// Check validates m as plugin i of the config file, for a caller that switches versions itself instead of calling Load. The plugin is not compiled yet.
func (mgr *Manager) Check(i int, m Module) (*guest.Plugin, error) {
	v, err := mgr.newPlugin(i)
	if err != nil {
		return nil, err
	}
	return mgr.check(v, m, mgr.Log.Warn)
}

// newPlugin returns plugin i of the config file, without a version.
func (mgr *Manager) newPlugin(i int) (*pluginState, error) {
	provide, err := mgr.Provide(i)
	if err != nil {
		return nil, err
	}
	if err := mgr.verifier.open(); err != nil {
		return nil, err
	}
	return mgr.pluginWith(i, provide), nil
}

// pluginWith is newPlugin for a caller that has the resources.
func (mgr *Manager) pluginWith(i int, provide func(*guest.Options)) *pluginState {
	p := &mgr.File.Plugins[i]
	v := &pluginState{name: p.Name, queue: broker.ParsePath(p.Queue).String(), index: i, unlisted: capabilityLines(guest.Unlisted(GuestOptions(p).Capabilities))}
	v.log, v.paused = mgr.Log, true
	v.options = func(module []byte, warn func(string, ...any)) (guest.Options, error) {
		o, err := mgr.grantedOptions(i, module, warn)
		provide(&o)
		return o, err
	}
	v.pinned = newPinnedVersions(mgr, v)
	v.activation = Activation(p, nil)
	v.activation.Pinned = v.pinned
	return v
}

func (mgr *Manager) check(v *pluginState, m Module, warn func(string, ...any)) (*guest.Plugin, error) {
	if len(m.Signatures) > 0 { // hashing is much of the time that loading takes
		mgr.verifier.add(Digest(m.Code), m.Signatures)
	}
	o, err := v.options(m.Code, warn)
	if err != nil {
		return nil, err
	}
	checked, err := guest.Check(m.Code, o)
	if err != nil {
		return nil, mgr.File.Refuse(err, "plugins", v.index, "source")
	}
	return checked, nil
}

// grantedOptions returns what a module's manifest asks for and the config file grants to plugin i.
func (mgr *Manager) grantedOptions(i int, module []byte, warn func(string, ...any)) (o guest.Options, err error) {
	f := mgr.File
	if err := mgr.verifier.check(f.Plugins[i].Name, module); err != nil {
		return o, f.Refuse(err, "host", "require_signature")
	}
	m, err := manifest.Of(module)
	if err != nil {
		return o, f.Refuse(err, "plugins", i, "source")
	}
	p, err := Grant(f, i, m, warn)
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
	mgr.useStore(store)
	starts, err := mgr.beginStartup(ctx)
	if err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(ctx, startupWait)
	defer cancel()
	for _, s := range starts {
		if err := mgr.finishStart(ctx, s, waiting.Done()); err != nil {
			return err
		}
	}
	return nil
}

func (mgr *Manager) useStore(store broker.Deployments) {
	mgr.workflows, _ = store.(broker.Workflows)
	mgr.store, mgr.bareStore = signedDeployments{store, mgr.verifier}, store
}

// TryStart takes the place of Start in a check of the config file. It starts and closes the plugins one at a time, and changes nothing. Without
// Options.Connect, those are the file's sources.
func (mgr *Manager) TryStart(ctx context.Context) error {
	for _, v := range mgr.plugins {
		d, err := mgr.deploymentOf(ctx, v.name)
		if err != nil {
			return err
		}
		if d, _ = v.meetSource(d); v.wantedIn(&d) == "" {
			continue
		}
		result := mgr.loadFirstOf(ctx, v, v.candidates(&d), v.checked)
		if v.checked = nil; result.err == nil {
			result.err = result.runner.Close(ctx)
		}
		if result.isTemporary() {
			return result.err
		} else if result.err != nil {
			return mgr.startError(v, v.wantedIn(&d), result.err)
		}
	}
	return nil
}

// Started reports whether every plugin of the config file that has a version to run is running one.
func (mgr *Manager) Started() bool {
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	return !slices.ContainsFunc(mgr.plugins, func(v *pluginState) bool { return v.paused && v.wants != "" && v.resident == nil })
}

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
	return h, nil
}

// hostPlugins returns the running version of each managed plugin, and then others, each with its database.
func (mgr *Manager) hostPlugins(others []host.PluginConfig) []host.PluginConfig {
	all := slices.Concat(mgr.activations(), others)
	for i, v := range mgr.plugins {
		all[i].Runner, all[i].Paused = v.hostRunner(), v.paused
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

// Info describes the module that runs on a queue, or else the config file's. ok is false if there is neither.
func (mgr *Manager) Info(queue string) (info guest.Info, ok bool) {
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	if v := mgr.queues[queue]; v != nil && v.runner != nil {
		info = v.runner.Info()
	} else if v != nil {
		info = v.sourceInfo
	}
	return info, info.Digest != ""
}

// Run activates plugins as they finish compiling and follows deployments until ctx ends. It calls allStarted once every plugin has started.
func (mgr *Manager) Run(ctx context.Context, allStarted func()) {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	tasks.Go(func() { mgr.collectModules(ctx) })
	tasks.Go(func() { mgr.watchDemand(ctx) })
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
		if v.runner != nil {
			all[v.name] = v.runner.Digest()
		}
	}
	return all
}

// Close frees all versions after the host has stopped. Parts of a compilation cannot be interrupted, so if one is under way, they are freed when it ends.
func (mgr *Manager) Close(ctx context.Context) {
	var loads []*backgroundLoad
	for _, v := range mgr.plugins {
		if v.loading != nil {
			loads = append(loads, v.loading)
		}
		mgr.stop(v)
	}
	brief, cancel := context.WithTimeout(ctx, cancelledLoadWait)
	defer cancel()
	for _, load := range loads { // so that they rarely write to the cache afterwards
		select {
		case <-load.ended:
		case <-brief.Done():
		}
	}
	mgr.closing.Wait()
	for _, v := range mgr.plugins {
		mgr.free(ctx, v)
	}
}

// free frees what stop has left.
func (mgr *Manager) free(ctx context.Context, v *pluginState) {
	if v.runner != nil {
		if err := v.runner.Close(ctx); err != nil {
			mgr.Log.Warn("failed to close a plugin", slog.String("plugin", v.name), slog.Any("error", err))
		}
	}
	if v.resident != nil {
		v.resident.resources.Close()
	}
}

const cancelledLoadWait = 500 * time.Millisecond

// stop frees all versions of v but its runner.
func (mgr *Manager) stop(v *pluginState) {
	v.cancelLoad()
	mgr.endTrial(v, nil)
	v.pinned.close()
	if v.checked != nil {
		_ = v.checked.Close(context.Background()) // no attempt is running in it
	}
}
