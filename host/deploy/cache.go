package deploy

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/moby/sys/atomicwriter"

	"parley/broker"
	"parley/host/guest"
)

// moduleCache keeps modules on disk by digest, so that a restart or rollback needs no download. A damaged file is fetched from Redis again.
type moduleCache struct {
	root   string // of the compiled-code cache
	dir    string // "": nowhere
	mu     sync.Mutex
	memory map[string][]byte // modules that could not be written to disk; guarded by mu

	grew chan struct{} // capacity 1: a module was downloaded
}

// newModuleCache uses a subfolder of the compiled-code cache.
func newModuleCache(cache string) *moduleCache {
	m := &moduleCache{root: cache, memory: map[string][]byte{}, grew: make(chan struct{}, 1)}
	if cache != "" {
		m.dir = filepath.Join(cache, "modules")
	}
	return m
}

// put stores a module that Redis may not have, in memory if necessary.
func (m *moduleCache) put(digest string, code []byte) {
	if stored, _ := os.ReadFile(m.path(digest)); m.dir != "" && bytes.Equal(stored, code) { // comparing is much faster than hashing
		m.touch(digest)
	} else if !m.write(digest, code) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.memory[digest] = code
	}
}

// get returns a module, from Redis on a cache miss.
func (m *moduleCache) get(ctx context.Context, d broker.Deployments, digest string) ([]byte, error) {
	if code := m.read(digest); code != nil {
		return code, nil
	}
	code, err := d.Module(ctx, digest)
	if err == nil {
		m.write(digest, code) // on failure it is fetched again next time
		notify(m.grew)
	}
	return code, err
}

// read returns nil unless the module is cached and intact.
func (m *moduleCache) read(digest string) []byte {
	m.mu.Lock()
	code := m.memory[digest]
	m.mu.Unlock()
	if code != nil || m.dir == "" {
		return code
	}
	code, err := os.ReadFile(m.path(digest))
	if err != nil || Digest(code) != digest {
		return nil
	}
	m.touch(digest)
	return code
}

func (m *moduleCache) path(digest string) string { return filepath.Join(m.dir, digest+".wasm") }

// write stores a file atomically, because other hosts may share the folder.
func (m *moduleCache) write(digest string, code []byte) bool {
	return m.dir != "" && os.MkdirAll(m.dir, 0o700) == nil && atomicwriter.WriteFile(m.path(digest), code, 0o600) == nil
}

// Hosts of any namespace may share the folder, so each marks its modules as used through their modification time.
const (
	collectEvery = time.Hour
	collectPause = time.Minute // the least, while the cache grows
	moduleUnused = 7 * 24 * time.Hour
)

// touch marks a module as used now, if it is on the disk.
func (m *moduleCache) touch(digest string) { _ = os.Chtimes(m.path(digest), time.Time{}, time.Now()) }

// collect marks the modules that this host uses and deletes those unused for a week, along with temporary files left by a crash.
func (m *moduleCache) collect(used []string) {
	if m.dir == "" {
		return
	}
	for _, digest := range used {
		m.touch(digest)
	}
	entries, _ := os.ReadDir(m.dir) // retried next time
	for _, entry := range entries {
		if kind := filepath.Ext(entry.Name()); kind != ".wasm" && kind != ".tmp" && !strings.HasPrefix(entry.Name(), ".tmp-") {
			continue
		}
		if info, err := entry.Info(); err == nil && time.Since(info.ModTime()) > moduleUnused {
			_ = os.Remove(filepath.Join(m.dir, entry.Name()))
		}
	}
}

// collectModules evicts old modules and compiled code until ctx ends. It keeps running versions and the config file's sources, which Redis may not have.
func (mgr *Manager) collectModules(ctx context.Context) {
	for ctx.Err() == nil {
		var used []string
		mgr.mu.Lock()
		for _, v := range mgr.plugins {
			used = append(used, v.source.Digest, digestOf(v.runner))
		}
		mgr.mu.Unlock()
		mgr.cache.collect(used)
		select {
		case <-mgr.firstLoadsEnded: // until then, it is not known which code this host needs
			mgr.tendHolds(ctx)
			guest.PruneCache(mgr.cache.root)
		case <-ctx.Done():
		}
		select {
		case <-time.After(collectPause):
		case <-ctx.Done():
		}
		select {
		case <-time.After(collectEvery - collectPause):
		case <-mgr.cache.grew:
		case <-ctx.Done():
		}
	}
}
