package deploy

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/plugin/deploy/internal/life"
	"parley/internal/system/sleep"
)

const (
	followBackoff    = 2 * time.Second       // after a failure to read a deployment
	tendInterval     = time.Second           // while a template's plugin is loaded
	busyTendInterval = 20 * time.Millisecond // while a plugin waits to be loaded or unloaded
)

// changeSet collects the plugins whose deployments may have changed.
type changeSet struct {
	mu      sync.Mutex // guards plugins
	plugins map[string]bool
	ready   chan struct{} // has a value while plugins is not empty
}

func newChangeSet() *changeSet {
	return &changeSet{plugins: map[string]bool{}, ready: make(chan struct{}, 1)}
}

// add marks a plugin; "" marks all.
func (n *changeSet) add(plugin string) {
	n.mu.Lock()
	n.plugins[plugin] = true
	n.mu.Unlock()
	sleep.Wake(n.ready)
}

// take returns the marked plugins and clears the set.
func (n *changeSet) take() map[string]bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	changed := n.plugins
	n.plugins = map[string]bool{}
	return changed
}

// follow switches plugins to new deployments until ctx ends, skipping versions that were replaced meanwhile. It also activates plugins as they
// start, retries those that failed to, and calls allStarted whenever none is left. It never waits for a version to load.
func (mgr *Manager) follow(ctx context.Context, allStarted func()) {
	n := mgr.changes
	var watch sync.WaitGroup
	defer watch.Wait()
	watch.Go(func() {
		_ = mgr.store.WatchDeployments(ctx, func(plugin string) {
			if served := mgr.demand.served.Load(); served != nil {
				served.Changed(plugin)
			}
			if mgr.demand.templateFor(plugin) != nil {
				mgr.demand.announced.add(plugin)
			}
			n.add(plugin)
		})
	})
	endFirstLoads := sync.OnceFunc(func() { close(mgr.firstLoadsEnded) })
	for ctx.Err() == nil {
		if mgr.Started() {
			allStarted()
		}
		if !slices.ContainsFunc(mgr.plugins, func(v *pluginState) bool { return v.life.IsPermanent && v.isStarting() }) {
			endFirstLoads()
		}
		select {
		case <-time.After(mgr.tend(ctx)):
		case step := <-mgr.steps:
			step()
		case <-n.ready:
			mgr.followAll(ctx, n.take())
		case <-ctx.Done():
		}
	}
}

// tend loads and unloads plugins, and returns when to do that again.
func (mgr *Manager) tend(ctx context.Context) time.Duration {
	isOnDemand := func(v *pluginState) bool { return v.onDemand != nil }
	if slices.ContainsFunc(mgr.plugins, isOnDemand) {
		mgr.observe(ctx)
	}
	mgr.serveQueue(ctx, &mgr.queue, slices.Clone(mgr.plugins))
	mgr.noteLackOfRoom(time.Now())
	switch {
	case slices.ContainsFunc(mgr.plugins, func(v *pluginState) bool { return v.status.State == life.Queued || v.status.State == life.Leaving }):
		return busyTendInterval
	case slices.ContainsFunc(mgr.plugins, isOnDemand):
		return tendInterval
	}
	return time.Hour
}

// serveQueue admits and dismisses those of plugins that q chooses.
func (mgr *Manager) serveQueue(ctx context.Context, q *life.Queue, plugins []*pluginState) {
	lives := make([]*life.Plugin, len(plugins))
	for i, v := range plugins {
		lives[i] = &v.life
		if v.load != nil && v.load.isCompiled() {
			mgr.step(ctx, v, life.Compiled{})
		}
	}
	for ctx.Err() == nil {
		i, e := q.Next(time.Now(), lives)
		if e == nil {
			return
		}
		if v := plugins[i]; v.onDemand != nil && e == (life.Admitted{}) {
			if time.Now().Before(mgr.admitsAgain) {
				return
			}
			var err error
			if e, err = mgr.admit(ctx, v); err != nil {
				mgr.admitsAgain = time.Now().Add(followBackoff)
				return
			}
		}
		mgr.step(ctx, plugins[i], e)
	}
}

// followAll brings the changed plugins up to date; "" stands for all.
func (mgr *Manager) followAll(ctx context.Context, changed map[string]bool) {
	var all map[string]model.Deployment
	if changed[""] {
		var err error
		if all, err = mgr.deployments(ctx); err != nil {
			delete(changed, "")
			mgr.followLater(ctx, "", err)
		}
	}
	for _, v := range slices.Concat(mgr.plugins, mgr.others) {
		if !changed[""] && !changed[v.name] {
			continue
		}
		d, err := all[v.name], error(nil)
		if !changed[""] || v.onDemand != nil {
			d, err = mgr.store.Deployment(ctx, v.name)
		}
		if err == nil {
			err = mgr.followOne(ctx, v, d)
		}
		if err != nil {
			mgr.followLater(ctx, v.name, err)
		}
	}
}

func (mgr *Manager) followLater(ctx context.Context, plugin string, err error) {
	if ctx.Err() == nil {
		mgr.Log.Warn("failed to fetch deployments; retrying", slog.String("plugin", plugin), slog.Any("error", err))
		time.AfterFunc(followBackoff, func() { mgr.changes.add(plugin) })
	}
}

// deployments returns those of the plugins that are no template's, by name.
func (mgr *Manager) deployments(ctx context.Context) (map[string]model.Deployment, error) {
	list, err := mgr.store.Deployments(ctx)
	all := make(map[string]model.Deployment, len(list))
	for _, d := range list {
		all[d.Plugin] = d
	}
	return all, err
}

// followOne makes one plugin run what is deployed. An error is temporary: Redis is unavailable or full.
func (mgr *Manager) followOne(ctx context.Context, v *pluginState, d model.Deployment) error {
	if v.pinned == nil {
		mgr.rejectUnmanaged(ctx, v, &d)
		return nil
	}
	if v.onDemand != nil && (!isLoadable(&d) || v.host != nil && d.Own.Stamp != v.onDemand.stamp) {
		mgr.step(ctx, v, life.Dismissed{})
		return nil
	}
	isUntried := func() bool { return v.isStarting() && v.runner == nil }
	if !v.registered && isUntried() { // other hosts get a new source only when this one has tried it
		met, _ := mgr.meetSource(v, d)
		mgr.deliver(ctx, v, met)
		mgr.finishLoad(ctx, v)
		if isUntried() {
			return nil
		}
	}
	d, err := mgr.registerSource(ctx, v, d)
	if err == nil {
		d, err = mgr.enforceTrialDeadline(ctx, v, d)
	}
	if t := v.trial; t != nil && d.Revision < t.number { // a trial's number is the revision that began it
		mgr.Log.Warn("Redis has no record of the trial of a plugin version; the trial ends", slog.String("plugin", v.name), slog.String("sha256", t.next.Digest()))
	}
	v.pinned.forgetDropped(v.deployment.Load(), &d)
	mgr.deliver(ctx, v, d)
	if v.trial != nil {
		sleep.Wake(v.trial.updated)
	}
	if v.runner != nil && v.runner.Digest() == d.Digest { // it may have run as the source before it was deployed
		err = cmp.Or(err, mgr.recordStart(ctx, v, d.Digest))
	}
	mgr.finishLoad(ctx, v)
	return cmp.Or(err, v.pinned.restoreHolds(ctx)) // a reconnect counts as a change of all plugins
}

// registerSource records the config file's module in the deployment of v if it is new there, and returns the deployment.
func (mgr *Manager) registerSource(ctx context.Context, v *pluginState, d model.Deployment) (model.Deployment, error) {
	if met, isNew := mgr.meetSource(v, d); isNew {
		registered, err := update(ctx, mgr.store, v.name, func(d model.Deployment) (model.Deployment, bool, error) {
			to, isNew := mgr.meetSource(v, d)
			return to, isNew, mgr.storeModule(ctx, v.source.Digest)
		})
		if err == nil {
			d = registered
		} else if !errors.Is(err, broker.ErrUnknownModule) { // otherwise the cache folder was emptied
			return met, err // Redis may have no room for the source, which must not keep the plugin from running
		}
	}
	v.registered = true
	return d, nil
}

// storeModule uploads a module from the cache.
func (mgr *Manager) storeModule(ctx context.Context, digest string) error {
	code, err := mgr.cache.get(ctx, mgr.store, digest)
	if err == nil {
		_, err = mgr.store.StoreModule(ctx, code)
	}
	return err
}
