package deploy

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/deploy/internal/life"
	"parley/internal/plugin/registry"
	"parley/internal/system/diskcache"
	"parley/internal/workflow"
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
	Connect func(context.Context) (Store, error)
	// ManualSources makes Load skip the plugins that have a source; see Check.
	ManualSources bool
}

// Store is what a Manager needs of *redisbroker.Broker.
type Store interface {
	model.Deployments
	model.Workflows
	workflow.PoisonTracer
	// QueueClock is as in model.Receipts.
	QueueClock(ctx context.Context, queue string) (time.Time, error)
}

// Manager runs the deployed version of each plugin of one host. Call Load, Start, NewHost, Run and Close in that order.
type Manager struct {
	Options
	cache    *moduleCache
	loaded   *loadedVersions
	verifier *verifier
	store    Store      // set by Start
	host     *host.Host // set by NewHost

	changes         *changeSet
	steps           chan func()   // for follow to run
	loadEnded       chan struct{} // wakes startAll
	firstLoadsEnded chan struct{} // closed when each plugin of the file has started or failed once
	demand          demand
	closing         sync.WaitGroup
	stopKeeping     func()

	// Owned by follow.
	queue       life.Queue
	admitsAgain time.Time // after a failure of Redis

	// Once Run has started, only follow changes what follows, with mu held.
	mu      sync.Mutex
	plugins []*pluginState          // those with a module, in the order of their arrival
	others  []*pluginState          // the host's other runners
	queues  map[string]*pluginState // both, by queue
}

// NewManager returns a Manager without plugins.
func NewManager(o Options) *Manager {
	mgr := &Manager{
		Options: o, cache: &moduleCache{root: CacheDir(o.File.Host.Cache)}, loaded: &loadedVersions{ready: map[*loadedVersion]bool{}}, verifier: &verifier{file: o.File},
		changes: newChangeSet(), steps: make(chan func()), loadEnded: make(chan struct{}, 1), firstLoadsEnded: make(chan struct{}), queues: map[string]*pluginState{},
	}
	diskcache.SetLimit(mgr.cache.root, int64(orZero(o.File.Host.CacheSize)))
	mgr.stopKeeping = diskcache.Keep(mgr.modulesInUse)
	mgr.demand.suspects, mgr.demand.recruited, mgr.demand.announced = newChangeSet(), newChangeSet(), newChangeSet()
	mgr.queue.Room = func(wanted int) int { return mgr.demand.served.Load().Budget.RoomToLoad(wanted) }
	return mgr
}

// Load reads, builds and validates the source of every plugin in the config file. One that a deploy has replaced may fail that.
func (mgr *Manager) Load(ctx context.Context) error {
	wanted := func(i int) bool { return !mgr.ManualSources || mgr.File.Plugins[i].Source == "" }
	plugins, err := mgr.loadSources(ctx, mgr.File, wanted, mgr.Provide, nil)
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	for _, v := range plugins {
		mgr.track(v)
	}
	return err
}

func (mgr *Manager) track(v *pluginState) {
	mgr.plugins, mgr.queues[v.queue] = append(mgr.plugins, v), v
}

func (mgr *Manager) untrack(v *pluginState) {
	isIt := func(other *pluginState) bool { return other == v }
	mgr.plugins, mgr.others = slices.DeleteFunc(mgr.plugins, isIt), slices.DeleteFunc(mgr.others, isIt)
	delete(mgr.queues, v.queue)
}

// Check validates m as plugin i of the config file, for a caller that switches versions itself instead of calling Load. The plugin is not compiled yet.
func (mgr *Manager) Check(i int, m Module) (*guest.Plugin, error) {
	v, err := mgr.pluginOfFile(mgr.File, i, mgr.Provide)
	if err != nil {
		return nil, err
	}
	return mgr.check(v, m, mgr.Log.Warn)
}

// Started reports whether every plugin of the config file that has a version to run is running one.
func (mgr *Manager) Started() bool {
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	return !slices.ContainsFunc(mgr.plugins, func(v *pluginState) bool {
		return v.onDemand == nil && (v.isStarting() || v.status.State == life.Failed)
	})
}

// NewHost returns a host that runs the managed plugins and those of cfg. The latter reject deployments.
func (mgr *Manager) NewHost(cfg host.Config) (*host.Host, error) {
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	others := cfg.Plugins
	cfg.Plugins, cfg.Report = hostConfigs(mgr.plugins, others, mgr.Databases), mgr.report
	h, err := host.New(cfg)
	if err == nil {
		mgr.host = h
		mgr.noteHosted(mgr.plugins, others)
	}
	return h, err
}

// hostConfigs returns the running version of each of plugins, and then others, each with its database.
func hostConfigs(plugins []*pluginState, others []host.PluginConfig, databases map[string]host.Database) (all []host.PluginConfig) {
	for _, v := range plugins {
		all = append(all, v.hostConfig())
	}
	all = append(all, others...)
	for i := range all {
		if db := databases[all[i].Name]; db != nil {
			all[i].Database = db
		}
	}
	return all
}

// noteHosted follows when the host has taken what hostConfigs returned.
func (mgr *Manager) noteHosted(plugins []*pluginState, others []host.PluginConfig) {
	for _, v := range plugins {
		v.host = mgr.host
	}
	for _, p := range others {
		v := &pluginState{name: p.Name, queue: broker.ParsePath(p.Queue).String()}
		v.status.Running = p.Runner.Digest()
		mgr.others, mgr.queues[v.queue] = append(mgr.others, v), v
	}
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
	all := map[string]string{}
	for pinned, digest := range mgr.runningVersions() {
		all[pinned.plugin.name] = digest
	}
	return all
}

// Close frees all versions after the host has stopped. Parts of a compilation cannot be interrupted, so if one is under way, they are freed when it ends.
func (mgr *Manager) Close(ctx context.Context) {
	mgr.stopKeeping()
	mgr.freeAll(ctx, mgr.plugins)
	mgr.closing.Wait()
}

const cancelledLoadWait = 500 * time.Millisecond

func (mgr *Manager) freeAll(ctx context.Context, plugins []*pluginState) {
	var loads []*backgroundLoad
	for _, v := range plugins {
		if v.load != nil {
			loads = append(loads, v.load)
			mgr.cancelLoad(v)
		}
	}
	brief, cancel := context.WithTimeout(ctx, cancelledLoadWait)
	defer cancel()
	for _, load := range loads { // so that they rarely write to the cache afterwards
		select {
		case <-load.ended.Done():
		case <-brief.Done():
		}
	}
	for _, v := range plugins {
		mgr.free(ctx, v)
	}
}
