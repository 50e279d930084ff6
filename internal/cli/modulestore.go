package cli

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"os"
	"path/filepath"
	"sync"
	"time"

	"parley/broker"
)

// moduleStore has the modules of a host on its disk, by their digest, so that a
// restart and a rollback need no other copy. What is damaged there is read from
// Redis.
type moduleStore struct {
	dir    string // "": nowhere
	mu     sync.Mutex
	memory map[string][]byte // what could not be written; guarded by mu
}

// newModuleStore uses a part of the folder of compiled code.
func newModuleStore(cache string) *moduleStore {
	m := &moduleStore{memory: map[string][]byte{}}
	if cache != "" {
		m.dir = filepath.Join(cache, "modules")
	}
	return m
}

// sha256Of names a module.
func sha256Of(code []byte) string {
	sum := sha256.Sum256(code)
	return hex.EncodeToString(sum[:])
}

// keep stores a module that nobody else may have, and returns its digest.
func (m *moduleStore) keep(code []byte) string {
	digest := sha256Of(code)
	if m.read(digest) == nil && !m.write(digest, code) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.memory[digest] = code
	}
	return digest
}

// get returns a module, from Redis when this host does not have it.
func (m *moduleStore) get(ctx context.Context, d broker.Deployments, digest string) ([]byte, error) {
	if code := m.read(digest); code != nil {
		return code, nil
	}
	code, err := d.Module(ctx, digest)
	if err == nil {
		m.write(digest, code) // else it is read again when it is needed again
	}
	return code, err
}

// read returns what this host has, if it is what its name says.
func (m *moduleStore) read(digest string) []byte {
	m.mu.Lock()
	code := m.memory[digest]
	m.mu.Unlock()
	if code != nil || m.dir == "" {
		return code
	}
	code, err := os.ReadFile(m.path(digest))
	if err != nil || sha256Of(code) != digest {
		return nil
	}
	m.touch(digest)
	return code
}

func (m *moduleStore) path(digest string) string { return filepath.Join(m.dir, digest+".wasm") }

// write makes a file under its name once it is whole: another host may share
// the folder.
func (m *moduleStore) write(digest string, code []byte) bool {
	if m.dir == "" || os.MkdirAll(m.dir, 0o700) != nil {
		return false
	}
	f, err := os.CreateTemp(m.dir, digest+".*.tmp")
	if err != nil {
		return false
	}
	_, err = f.Write(code)
	if closed := f.Close(); err == nil {
		err = closed
	}
	if err == nil {
		err = os.Rename(f.Name(), m.path(digest))
	}
	if err != nil {
		_ = os.Remove(f.Name())
	}
	return err == nil
}

// Hosts of any namespace may share the folder, so none knows what the others need.
// Each marks its own by the time of their files, and what nobody marks goes.
const (
	collectEvery = time.Hour
	moduleUnused = 7 * 24 * time.Hour
)

// touch marks a module as used now, if it is on the disk.
func (m *moduleStore) touch(digest string) { _ = os.Chtimes(m.path(digest), time.Time{}, time.Now()) }

// collect marks the modules that this host uses, and deletes those that nobody has
// used for long, also halves that a crash has left.
func (m *moduleStore) collect(used []string) {
	if m.dir == "" {
		return
	}
	for _, digest := range used {
		m.touch(digest)
	}
	entries, _ := os.ReadDir(m.dir) // what fails here is tried the next time
	for _, entry := range entries {
		if kind := filepath.Ext(entry.Name()); kind != ".wasm" && kind != ".tmp" {
			continue
		}
		if info, err := entry.Info(); err == nil && time.Since(info.ModTime()) > moduleUnused {
			_ = os.Remove(filepath.Join(m.dir, entry.Name()))
		}
	}
}

// collectModules frees the disk of old modules, now and then, until ctx ends. What
// runs stays, and the sources, which Redis may not have.
func (vs *versions) collectModules(ctx context.Context) {
	for ctx.Err() == nil {
		var used []string
		running := vs.running()
		for _, v := range vs.plugins {
			used = append(used, v.source.Digest, running[v.name])
		}
		vs.modules.collect(used)
		select {
		case <-time.After(collectEvery):
		case <-ctx.Done():
		}
	}
}
