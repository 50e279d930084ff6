package deploy

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/moby/sys/atomicwriter"

	"parley/internal/model"
	"parley/internal/system/diskcache"
	"parley/internal/system/sleep"
)

// moduleCache keeps modules on disk by digest, so that a restart or rollback needs no download. A damaged file is fetched from Redis again.
type moduleCache struct {
	root   string   // of the disk cache; "": there is none
	memory sync.Map // by digest: the modules that could not be written to disk
}

// put stores a module that Redis may not have, in memory if necessary.
func (m *moduleCache) put(digest string, code []byte) {
	if stored, err := os.ReadFile(m.path(digest + ".wasm")); err == nil && bytes.Equal(stored, code) { // comparing is much faster than hashing
		diskcache.MarkUsed(m.path(digest + ".wasm"))
	} else if !m.write(digest+".wasm", code) {
		m.memory.Store(digest, code)
	}
}

// get returns a module, from Redis on a cache miss.
func (m *moduleCache) get(ctx context.Context, d model.Deployments, digest string) ([]byte, error) {
	if code := m.read(digest); code != nil {
		return code, nil
	}
	code, err := d.Module(ctx, digest)
	if err == nil && m.write(digest+".wasm", code) { // or else it is fetched again next time
		diskcache.Added(m.root, int64(len(code)))
	}
	return code, err
}

// read returns nil unless the module is cached and intact.
func (m *moduleCache) read(digest string) []byte {
	if code, isInMemory := m.memory.Load(digest); isInMemory {
		return code.([]byte)
	}
	code, err := os.ReadFile(m.path(digest + ".wasm"))
	if err != nil || Digest(code) != digest {
		return nil
	}
	diskcache.MarkUsed(m.path(digest + ".wasm"))
	return code
}

// path is "" without a cache, so that nothing is found there.
func (m *moduleCache) path(name string) string {
	if m.root == "" {
		return ""
	}
	return filepath.Join(diskcache.Modules(m.root), name)
}

// write stores a file atomically, because other hosts may share the folder.
func (m *moduleCache) write(name string, content []byte) bool {
	return m.root != "" && os.MkdirAll(diskcache.Modules(m.root), 0o700) == nil && atomicwriter.WriteFile(m.path(name), content, 0o600) == nil
}

// CachedModule returns a module that this host has, or nil.
func (mgr *Manager) CachedModule(digest string) []byte { return mgr.cache.read(digest) }

// modulesInUse returns the files of the running versions and of the config file's sources, which Redis may not have.
func (mgr *Manager) modulesInUse() (paths []string) {
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	for _, v := range mgr.plugins {
		paths = append(paths, mgr.cache.path(v.source.Digest+".wasm"), mgr.cache.path(v.status.Running+".wasm"))
		if d := v.deployment.Load(); d != nil { // they may still be loading
			paths = append(paths, mgr.cache.path(d.Digest+".wasm"), mgr.cache.path(d.OnTrial()+".wasm"))
		}
	}
	return paths
}

// collectModules prunes the cache and the holds every hour until ctx ends. Before the first loads have ended, it is not known what this host needs.
func (mgr *Manager) collectModules(ctx context.Context) {
	select {
	case <-mgr.firstLoadsEnded:
	case <-ctx.Done():
	}
	for ctx.Err() == nil {
		mgr.tendHolds(ctx)
		diskcache.Prune(mgr.cache.root)
		sleep.For(ctx, time.Hour)
	}
}
