package deploy

import (
	"context"
	"log/slog"
	"os"
	"slices"
	"strings"

	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/registry"
)

// fileSource is the module that a plugin's entry in the config file names.
type fileSource struct {
	source        model.DeployedVersion // without a digest if there is none
	registered    bool                  // the deployment has recorded it
	sourceChanged bool                  // it changed under this running host, so the config file is not an outdated one
	replaces      string                // in a reload, the digest that the plugin ran until then

	checked            *guest.Plugin // the validated source, until the first load takes it
	sourceInfo         guest.Info
	sourceCapabilities string
	sourceWarnings     []string // logged only if it is started
}

type provider = func(i int) (func(*guest.Options), error)

// loadSources returns the wanted plugins of f, each with its validated source, and after an error those before it. In a reload, before has the
// digest of each plugin's source until now.
func (mgr *Manager) loadSources(ctx context.Context, f *config.File, wanted func(i int) bool, provide provider, before map[string]string) (plugins []*pluginState, err error) {
	if len(f.PluginTemplates) > 0 {
		if err := mgr.verifier.open(); err != nil {
			return nil, err
		}
	}
	modules := map[string]Module{} // by source, while a later plugin has the same one
	lastUser := map[string]int{}
	for i := range f.Plugins {
		lastUser[f.Path(f.Plugins[i].Source)] = i
	}
	for i := range f.Plugins {
		p := &f.Plugins[i]
		if p.Push != nil || !wanted(i) {
			continue
		}
		source := f.Path(p.Source)
		m, loaded := modules[source]
		if !loaded && p.Source != "" {
			if m, err = mgr.readSource(ctx, f, i); err != nil {
				return plugins, err
			}
		}
		modules[source] = m
		if lastUser[source] == i || m.Code == nil {
			delete(modules, source)
		}
		v, err := mgr.pluginOfFile(f, i, provide)
		if err == nil && m.Code != nil {
			err = mgr.adoptSource(ctx, v, m, before)
		}
		if err != nil {
			return plugins, err
		}
		if !loaded && m.Code != nil {
			mgr.cache.put(v.source.Digest, m.Code)
		}
		plugins = append(plugins, v)
	}
	return plugins, nil
}

// pluginOfFile returns plugin i of f, without a source.
func (mgr *Manager) pluginOfFile(f *config.File, i int, provide provider) (*pluginState, error) {
	resources, err := provide(i)
	if err != nil {
		return nil, err
	}
	v := mgr.newPlugin(f.Plugins[i].Name, f.Plugins[i].Queue)
	v.life.IsPermanent = true
	mgr.describe(v, f, i, resources)
	return v, mgr.verifier.open()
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
		return nil, v.file.Refuse(err, "plugins", v.index, "source")
	}
	return checked, nil
}

// readSource returns the source of plugin i, or no module if that is gone and has been replaced.
func (mgr *Manager) readSource(ctx context.Context, f *config.File, i int) (Module, error) {
	p := &f.Plugins[i]
	m, err := mgr.source(ctx, f, i)
	if err == nil {
		if m.Code == nil {
			m.Code = []byte{} // an empty file is still a source
		}
		if !InRegistry(p.Source) {
			m.From = p.Source
		}
		return m, nil
	}
	if d, unknown := mgr.deploymentOf(ctx, p.Name); unknown != nil || !isGoneAndReplaced(f, p, &d) {
		return m, err
	}
	mgr.Log.Warn("the config file's source cannot be read, and a deploy has replaced it; remove the key source", slog.String("plugin", p.Name),
		slog.String("error", mgr.Redact(errorText(err))))
	return Module{}, nil
}

// isGoneAndReplaced reports whether an unreadable source is one that a deploy has replaced. Without its digest, only its name can tell. A folder
// that does not build may hold new code, so it is not.
func isGoneAndReplaced(f *config.File, p *config.Plugin, d *model.Deployment) bool {
	if _, err := os.Stat(f.Path(p.Source)); err == nil {
		return false
	}
	recorded, isKept := d.Version(d.Source)
	hasSameName := recorded.From == p.Source || InRegistry(p.Source) && strings.HasPrefix(recorded.From, p.Source+"@")
	return d.Digest != "" && d.Digest != d.Source && (hasSameName || !isKept)
}

// adoptSource makes m the source of v. It must be valid, unless another version will run.
func (mgr *Manager) adoptSource(ctx context.Context, v *pluginState, m Module, before map[string]string) error {
	checked, invalid := mgr.check(v, m, func(text string, _ ...any) { v.sourceWarnings = append(v.sourceWarnings, text) })
	v.source = model.DeployedVersion{Digest: digestOf(checked), Bytes: len(m.Code), From: m.From, Signatures: m.Signatures}
	if invalid != nil {
		v.source.Digest = Digest(m.Code)
	}
	v.sourceChanged = before != nil && v.source.Digest != before[v.name]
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
	if d, _ = mgr.meetSource(v, d); v.wantedIn(&d) == v.source.Digest {
		return invalid
	}
	return nil
}

// deploymentOf also works before Start. Without a broker, nothing is deployed.
func (mgr *Manager) deploymentOf(ctx context.Context, plugin string) (model.Deployment, error) {
	if mgr.store == nil && mgr.Connect != nil {
		store, err := mgr.Connect(ctx)
		if err != nil {
			return model.Deployment{}, err
		}
		mgr.store = store
	}
	if mgr.store == nil {
		return model.Deployment{}, nil
	}
	d, err := mgr.store.Deployment(ctx, plugin)
	mgr.verifier.learn(&d)
	return d, err
}

// WithoutReplacedSources returns a copy of f without the sources that a starting host would not run. A source stays if that cannot be told.
func WithoutReplacedSources(ctx context.Context, store SourceStore, registries registry.Client, f *config.File) *config.File {
	rest := *f
	rest.Plugins = slices.Clone(f.Plugins)
	for i := range rest.Plugins {
		p := &rest.Plugins[i]
		d, err := store.Deployment(ctx, p.Name)
		if p.Source == "" || err != nil || d.Digest == "" {
			continue
		}
		m, _ := Load(ctx, registries, f.Path(p.Source)) // the checks that follow report an error
		source := model.DeployedVersion{Digest: Digest(m.Code)}
		if met, _ := d.Meet(source, true); m.Code != nil && met.Digest != source.Digest || m.Code == nil && isGoneAndReplaced(f, p, &d) {
			p.Source = ""
		}
	}
	return &rest
}
