package deploy

import (
	"cmp"
	"context"
	"time"

	"parley/host"
	"parley/host/guest"
	"parley/internal/config"
)

// Change holds plugins of a reloaded config file that are loaded, but get no messages yet. Call Commit or Discard.
type Change struct {
	mgr     *Manager
	plugins []*pluginState
}

// Prepare loads the wanted plugins of f as a starting host would, beside the running ones. provide is as in Options. It waits for each to compile,
// and for those that replace a running plugin to start.
func (mgr *Manager) Prepare(ctx context.Context, f *config.File, wanted func(i int) bool, provide func(i int) (func(*guest.Options), error)) (*Change, error) {
	sources := map[string]string{}
	err := mgr.inFollow(ctx, func() {
		for _, v := range mgr.plugins {
			if v.registered || !v.sourceChanged { // a changed source that has not reached Redis yet still counts as changed
				sources[v.name] = v.source.Digest
			}
		}
	})
	if err != nil {
		return nil, err
	}
	plugins, err := mgr.loadSources(ctx, f, wanted, provide, sources)
	c := &Change{mgr, plugins}
	if err == nil {
		err = c.start(ctx)
	}
	if err != nil {
		c.Discard()
		return nil, err
	}
	return c, nil
}

// start returns when every plugin has started, or hangs at its start and replaces none. The loads and canaries that it begins outlive ctx.
func (c *Change) start(ctx context.Context) error {
	starting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, cancel)()
	running := c.mgr.running()
	for _, v := range c.plugins {
		v.replaces = running[v.name]
	}
	err := c.mgr.startAll(starting, c.plugins, func(v *pluginState) bool {
		compiledAt := v.life.Load().CompiledAt
		return v.replaces != "" || compiledAt.IsZero() || time.Since(compiledAt) < startupWait
	})
	return cmp.Or(ctx.Err(), err)
}

// Discard frees the prepared plugins.
func (c *Change) Discard() {
	c.mgr.freeAll(context.Background(), c.plugins)
	c.plugins = nil
}

// Commit removes the plugins of some queues, and activates the prepared ones and others, each with its entry of databases. It calls freed when the
// attempts of the removed plugins have ended. After an error nothing has changed.
func (c *Change) Commit(ctx context.Context, removeQueues []string, others []host.PluginConfig, databases map[string]host.Database, freed func()) (err error) {
	ended := c.mgr.inFollow(ctx, func() { err = c.swap(ctx, removeQueues, others, databases, freed) })
	return cmp.Or(ended, err)
}

func (c *Change) swap(ctx context.Context, removeQueues []string, others []host.PluginConfig, databases map[string]host.Database, freed func()) error {
	mgr := c.mgr
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	drained, err := mgr.host.ReplacePlugins(removeQueues, hostConfigs(c.plugins, others, databases))
	if err != nil {
		return err
	}
	var removed []*pluginState
	for _, queue := range removeQueues {
		v := mgr.queues[queue]
		mgr.untrack(v)
		if v.pinned != nil {
			removed = append(removed, v)
		}
	}
	for _, v := range c.plugins {
		mgr.track(v)
	}
	mgr.noteHosted(c.plugins, others)
	c.plugins = nil
	mgr.changes.add("") // to pick up shadows, rejections, and deployments made since Prepare
	mgr.closing.Go(func() {
		mgr.tendHolds(ctx)
		<-drained
		mgr.freeAll(context.Background(), removed)
		freed()
	})
	return nil
}

// inFollow runs step on the goroutine of follow, which owns the plugins' versions.
func (mgr *Manager) inFollow(ctx context.Context, step func()) error {
	done := make(chan struct{})
	select {
	case mgr.steps <- func() { step(); close(done) }:
		<-done
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
