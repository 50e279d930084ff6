package plugincmd

import (
	"context"
	"slices"
	"time"

	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/plugin/deploy"
)

// cachedModule is the source of a plugin of a config file, for parley build --cache.
type cachedModule struct {
	file   *config.File
	plugin int
	code   []byte
}

func (m cachedModule) source() string { return m.file.Path(m.file.Plugins[m.plugin].Source) }

// cacheUncopied reads a source that stays where it is, if there is a cache to fill.
func (b *folderBuild) cacheUncopied(ctx context.Context, f *config.File, i int) error {
	m := cachedModule{file: f, plugin: i}
	if b.cache == "" || slices.ContainsFunc(b.toCache, func(known cachedModule) bool { return known.source() == m.source() }) {
		return nil
	}
	loaded, err := deploy.Load(ctx, b.Settings.Registries, m.source())
	if m.code = loaded.Code; m.code == nil { // with the code, an error is about its signatures
		return f.Refuse(err, "plugins", i, "source")
	}
	b.toCache = append(b.toCache, m)
	b.modules = append(b.modules, BuiltJSON{m.source(), deploy.Digest(m.code), len(m.code)})
	return nil
}

func (b *folderBuild) fillCache(ctx context.Context) error {
	if b.cache == "" {
		return nil
	}
	for _, m := range b.toCache {
		host := &m.file.Host
		options := guest.Options{Name: m.file.Plugins[m.plugin].Name, Limits: anyMemory, CacheDir: b.cache, TrustCache: bool(host.TrustCache)}
		if host.CompileMemory != nil {
			options.CompileMemory = int64(*host.CompileMemory)
		}
		if host.CompileTime != nil {
			options.CompileTime = time.Duration(*host.CompileTime)
		}
		progress := b.Out.Progress("compiling "+m.source(), 0)
		err := guest.FillCache(ctx, m.code, options)
		if progress.End(); err != nil {
			return err
		}
	}
	return nil
}
