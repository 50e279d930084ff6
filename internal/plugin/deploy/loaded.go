package deploy

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"parley/host/guest"
	"parley/internal/plugin/deploy/internal/life"
)

const reloadAfter = 10 * time.Second // delay before retrying a failed load

// loadedVersions has the earlier versions of all plugins of a host, which share one allowance of memory.
type loadedVersions struct {
	mu    sync.Mutex // guards the next two, the fields of each version, and those of pinnedVersions that say so
	ready map[*loadedVersion]bool
	uses  int64
}

type loadedVersion struct {
	owner  *pinnedVersions
	digest string
	used   int64         // loadedVersions.uses at its last use
	ready  chan struct{} // closed once runner or err is set
	runner *guest.Plugin
	err    error
	expiry *time.Timer
}

// use returns a version that is loaded or loading, and marks it as the most recently used.
func (p *pinnedVersions) use(digest string) *loadedVersion {
	all := p.mgr.loaded
	all.mu.Lock()
	defer all.mu.Unlock()
	version := p.loaded[digest]
	if version == nil {
		version = &loadedVersion{owner: p, digest: digest, ready: make(chan struct{})}
		p.loaded[digest] = version
		go p.load(version)
	}
	all.uses++
	if version.used = all.uses; version.runner != nil {
		version.expiry.Reset(life.UnloadAfter)
	}
	return version
}

// load loads a version in the background. It outlives the attempt that asked, because others may wait for the same version.
func (p *pinnedVersions) load(version *loadedVersion) {
	runner, err := p.compile(context.Background(), version.digest)
	lasts := life.UnloadAfter
	if log := p.mgr.Log.With(slog.String("plugin", p.plugin.name), slog.String("sha256", version.digest)); err != nil {
		lasts, err = reloadAfter, errors.New(p.mgr.Redact(errorText(err)))
		log.Warn("cannot load an earlier version, so the workflows that are pinned to it wait", slog.Any("error", err))
	} else {
		log.Info("loaded an earlier version for the workflows that are pinned to it")
	}
	all := p.mgr.loaded
	all.mu.Lock()
	defer all.mu.Unlock()
	defer close(version.ready)
	all.uses++
	version.runner, version.err, version.used = runner, err, all.uses
	version.expiry = time.AfterFunc(lasts, func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		all.unload(version)
	})
	switch {
	case p.closed:
		all.unload(version)
	case err == nil:
		all.ready[version] = true
		all.evict()
	}
}

// evict unloads the least recently used versions that do not fit in memory. Each plugin keeps one, or a large one would be loaded for every step.
// The caller holds mu.
func (all *loadedVersions) evict() {
	versions := slices.SortedFunc(maps.Keys(all.ready), func(a, b *loadedVersion) int { return cmp.Compare(b.used, a.used) })
	runners := make([]*guest.Plugin, len(versions))
	for i, version := range versions {
		runners[i] = version.runner
	}
	fit, keepsOne := guest.Keepable(runners), map[*pinnedVersions]bool{}
	for i, version := range versions {
		if i >= fit && keepsOne[version.owner] {
			all.unload(version)
		}
		keepsOne[version.owner] = true
	}
}

// unload frees a version once its attempts have ended, unless it is still loading. The caller holds mu.
func (all *loadedVersions) unload(version *loadedVersion) {
	if version.owner.loaded[version.digest] != version || version.expiry == nil {
		return
	}
	delete(version.owner.loaded, version.digest)
	delete(all.ready, version)
	if version.expiry.Stop(); version.runner != nil {
		go func() { _ = version.runner.Close(context.Background()) }() // nobody could act on a failure to free memory
	}
}

func (p *pinnedVersions) close() {
	p.cancelLargeLoads()
	all := p.mgr.loaded
	all.mu.Lock()
	defer all.mu.Unlock()
	p.closed = true
	for _, version := range p.loaded {
		all.unload(version)
	}
}
