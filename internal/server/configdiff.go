package server

import (
	"hash/maphash"
	"maps"
	"os"
	"reflect"
	"slices"

	"parley/broker"
	"parley/internal/config"
)

// loadedConfig is a config file, with what the files that it names contained when it was read.
type loadedConfig struct {
	file        *config.File
	definitions broker.Definitions
	modules     map[string]uint64 // digests of the sources that are readable .wasm files, by source
}

// Those digests never leave the process, so they need not be SHA-256, which is slow on a CPU without instructions for it.
var digestSeed = maphash.MakeSeed()

// loadConfig leaves errors to the steps that use the schemas and modules. Without digests it reads no module.
func loadConfig(f *config.File, digests bool) loadedConfig {
	c := loadedConfig{file: f, modules: map[string]uint64{}}
	c.definitions, _ = f.Definitions(nil)
	for i := range f.Plugins {
		source := f.Plugins[i].Source
		if _, done := c.modules[source]; done || !digests || !isRegularFile(f.Path(source)) {
			continue
		}
		if code, err := config.ReadFile(f.Path(source), config.MaxModuleBytes); err == nil {
			c.modules[source] = maphash.Bytes(digestSeed, code)
		}
	}
	return c
}

func isRegularFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// configDiff is what a reload changes.
type configDiff struct {
	added, changed, removed []string // names of plugins
	templates               []string // those that are added, changed or removed
	webhooks, definitions   bool
	replaces                int64 // the revision that the file may roll back: none above those that this host has seen
}

func diffConfigs(old, next loadedConfig) configDiff {
	d := configDiff{
		webhooks:    len(old.file.Webhooks)+len(next.file.Webhooks) > 0 && !reflect.DeepEqual(old.file.Webhooks, next.file.Webhooks),
		definitions: !reflect.DeepEqual(old.definitions, next.definitions),
	}
	if d.definitions {
		d.replaces = max(old.definitions.Origin.Revision, next.definitions.Origin.Revision)
	}
	unmatched := map[string]*config.Plugin{}
	for i := range old.file.Plugins {
		unmatched[old.file.Plugins[i].Name] = &old.file.Plugins[i]
	}
	for i := range next.file.Plugins {
		p := &next.file.Plugins[i]
		digest, readable := next.modules[p.Source] // a module that was deleted after the start keeps running
		switch before := unmatched[p.Name]; {
		case before == nil:
			d.added = append(d.added, p.Name)
		case !reflect.DeepEqual(before, p) || readable && digest != old.modules[p.Source]:
			d.changed = append(d.changed, p.Name)
		}
		delete(unmatched, p.Name)
	}
	d.removed = slices.Sorted(maps.Keys(unmatched))
	for _, pair := range [][2]*config.File{{old.file, next.file}, {next.file, old.file}} {
		for _, t := range pair[0].PluginTemplates {
			isSame := func(other config.PluginTemplate) bool { return other.Name == t.Name && reflect.DeepEqual(other, t) }
			if !slices.ContainsFunc(pair[1].PluginTemplates, isSame) && !slices.Contains(d.templates, t.Name) {
				d.templates = append(d.templates, t.Name)
			}
		}
	}
	return d
}

func (d *configDiff) hasPlugins() bool { return len(d.added)+len(d.changed)+len(d.removed) > 0 }

func (d *configDiff) isEmpty() bool {
	return !d.hasPlugins() && !d.webhooks && !d.definitions && len(d.templates) == 0
}

// loads reports whether a plugin must be loaded, and stops whether its running version must stop.
func (d *configDiff) loads(plugin string) bool {
	return slices.Contains(d.added, plugin) || slices.Contains(d.changed, plugin)
}

func (d *configDiff) stops(plugin string) bool {
	return slices.Contains(d.removed, plugin) || slices.Contains(d.changed, plugin)
}
