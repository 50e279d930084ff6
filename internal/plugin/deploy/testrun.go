package deploy

import (
	"cmp"
	"context"
	"slices"
	"time"

	"parley/broker"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/deploy/internal/life"
)

// ForTest returns a stored version of a plugin for a test run, with the options of a real load, whose checks of signatures and grants it has passed.
// version is a prefix of its digest, or "" for the one on trial or else the running one. A template's plugin is loaded first, through the queue of
// loads, so that the host has made room for its code. It is part of Parley's implementation: use package admin.
func (mgr *Manager) ForTest(ctx context.Context, plugin, version string) (code []byte, o guest.Options, entry *config.Plugin, err error) {
	var d model.Deployment
	var described description
	var running string
	for described.options == nil {
		if d, err = mgr.store.Deployment(ctx, plugin); err != nil {
			return nil, o, nil, err
		}
		stopped := mgr.inFollow(ctx, func() { described, running, err = mgr.describeForTest(ctx, d) })
		if err := cmp.Or(stopped, err); err != nil {
			return nil, o, nil, err
		}
		if described.options == nil {
			time.Sleep(busyTendInterval)
		}
	}
	mgr.verifier.learn(&d)
	digest := cmp.Or(d.OnTrial(), running)
	if version != "" {
		chosen, err := d.RollBack(version)
		digest = chosen.Digest
		if err != nil {
			return nil, o, nil, err
		}
	}
	if code, err = mgr.cache.get(ctx, mgr.store, digest); err == nil {
		o, err = described.options(code, mgr.Log.Debug)
	}
	return code, o, &described.file.Plugins[described.index], err
}

// describeForTest runs in follow. It returns no description while a template's plugin is not loaded with its current values.
func (mgr *Manager) describeForTest(ctx context.Context, d model.Deployment) (_ description, running string, _ error) {
	var v *pluginState
	if i := slices.IndexFunc(mgr.plugins, func(v *pluginState) bool { return v.name == d.Plugin }); i >= 0 {
		v = mgr.plugins[i]
	}
	isOnDemand := isLoadable(&d) && mgr.demand.templateFor(d.Plugin) != nil
	switch {
	case !isOnDemand && (v == nil || v.onDemand != nil || v.wantedIn(&d) == ""):
		return description{}, "", broker.ErrUnknownEntity.With("this host has no module of a plugin %q; deploy one, or call a host whose config file has the plugin", d.Plugin)
	case !isOnDemand:
		return v.description, v.wantedIn(&d), nil
	case v != nil && v.onDemand != nil && v.onDemand.stamp == d.Own.Stamp && v.onDemand.template.Equal(mgr.demand.templateFor(d.Plugin)) &&
		(v.status.State == life.Running || v.status.State == life.Failed):
		return v.description, d.Digest, nil
	case v != nil || !slices.ContainsFunc(mgr.plugins, func(other *pluginState) bool { return other.status.State == life.Queued }): // real work loads first
		mgr.want(context.WithoutCancel(ctx), d, true)
	}
	return description{}, "", nil
}
