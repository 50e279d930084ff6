package deploy

import (
	"context"
	"log/slog"
	"os"
	"slices"
	"strings"

	"parley/broker"
	"parley/host/config"
	"parley/host/registry"
)

// loadSources adds the wanted plugins of the config file, each with its validated source.
func (mgr *Manager) loadSources(ctx context.Context, wanted func(i int) bool) error {
	if len(mgr.File.PluginTemplates) > 0 {
		if err := mgr.verifier.open(); err != nil {
			return err
		}
	}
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
		if !loaded && p.Source != "" {
			var err error
			if m, err = mgr.readSource(ctx, i); err != nil {
				return err
			}
		}
		if modules[source] = m; lastUser[source] == i || m.Code == nil {
			delete(modules, source)
		}
		v, err := mgr.newPlugin(i)
		if err == nil && m.Code != nil {
			err = mgr.adoptSource(ctx, v, m)
		}
		if err != nil {
			return err
		}
		if !loaded && m.Code != nil {
			mgr.cache.put(v.source.Digest, m.Code)
		}
		mgr.plugins = append(mgr.plugins, v)
		mgr.track(v)
	}
	return nil
}

// readSource returns the source of plugin i, or no module if that is gone and has been replaced.
func (mgr *Manager) readSource(ctx context.Context, i int) (Module, error) {
	p := &mgr.File.Plugins[i]
	m, err := mgr.source(ctx, i)
	if err == nil {
		if m.Code == nil {
			m.Code = []byte{} // an empty file is still a source
		}
		if !InRegistry(p.Source) {
			m.From = p.Source
		}
		return m, nil
	}
	if d, unknown := mgr.deploymentOf(ctx, p.Name); unknown != nil || !isGoneAndReplaced(mgr.File, p, &d) {
		return m, err
	}
	mgr.Log.Warn("the config file's source cannot be read, and a deploy has replaced it; remove the key source", slog.String("plugin", p.Name),
		slog.String("error", mgr.Redact(errorText(err))))
	return Module{}, nil
}

// isGoneAndReplaced reports whether an unreadable source is one that a deploy has replaced. Without its digest, only its name can tell. A folder
// that does not build may hold new code, so it is not.
func isGoneAndReplaced(f *config.File, p *config.Plugin, d *broker.Deployment) bool {
	if _, err := os.Stat(f.Path(p.Source)); err == nil {
		return false
	}
	recorded, isKept := d.Version(d.Source)
	hasSameName := recorded.From == p.Source || InRegistry(p.Source) && strings.HasPrefix(recorded.From, p.Source+"@")
	return d.Digest != "" && d.Digest != d.Source && (hasSameName || !isKept)
}

// adoptSource makes m the source of v. It must be valid, unless another version will run.
func (mgr *Manager) adoptSource(ctx context.Context, v *pluginState, m Module) error {
	checked, invalid := mgr.check(v, m, func(text string, _ ...any) { v.sourceWarnings = append(v.sourceWarnings, text) })
	v.source = broker.DeployedVersion{Digest: digestOf(checked), Bytes: len(m.Code), From: m.From, Signatures: m.Signatures}
	if invalid != nil {
		v.source.Digest = Digest(m.Code)
	}
	v.sourceChanged = mgr.sourcesBefore != nil && v.source.Digest != mgr.sourcesBefore[v.name]
	if invalid == nil {
		v.checked, v.sourceInfo, v.sourceCapabilities = checked, checked.Info(), capabilityLines(checked.Capabilities())
		if InRegistry(m.From) {
			mgr.Log.Info("loaded a plugin from a registry", slog.String("plugin", v.name), slog.String("module", m.From))
		}
		return nil
	}
	d, err := mgr.deploymentOf(ctx, v.name)
	if err != nil { // not the file's fault as far as is known, so a service manager should try again
		mgr.Log.Warn("the config file's source cannot run, unless a deploy has replaced it", slog.String("plugin", v.name), slog.String("error", errorText(invalid)))
		return err
	}
	if d, _ = v.meetSource(d); v.wantedIn(&d) == v.source.Digest {
		return invalid
	}
	return nil
}

// deploymentOf also works before Start. Without a broker, nothing is deployed.
func (mgr *Manager) deploymentOf(ctx context.Context, plugin string) (broker.Deployment, error) {
	if mgr.store == nil && mgr.Connect != nil {
		store, err := mgr.Connect(ctx)
		if err != nil {
			return broker.Deployment{}, err
		}
		mgr.useStore(store)
	}
	if mgr.store == nil {
		return broker.Deployment{}, nil
	}
	return mgr.store.Deployment(ctx, plugin)
}

// WithoutReplacedSources returns a copy of f without the sources that a starting host would not run. A source stays if that cannot be told.
func WithoutReplacedSources(ctx context.Context, store broker.Deployments, registries registry.Client, f *config.File) *config.File {
	rest := *f
	rest.Plugins = slices.Clone(f.Plugins)
	for i := range rest.Plugins {
		p := &rest.Plugins[i]
		d, err := store.Deployment(ctx, p.Name)
		if p.Source == "" || err != nil || d.Digest == "" {
			continue
		}
		m, _ := Load(ctx, registries, f.Path(p.Source)) // the checks that follow report an error
		source := broker.DeployedVersion{Digest: Digest(m.Code)}
		if met, _ := d.Meet(source, true); m.Code != nil && met.Digest != source.Digest || m.Code == nil && isGoneAndReplaced(f, p, &d) {
			p.Source = ""
		}
	}
	return &rest
}
