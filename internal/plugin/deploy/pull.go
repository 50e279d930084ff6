package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"

	"parley/broker"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/registry"
)

// source returns the module of plugin i of the file. If its registry is unavailable, that is the module this host pulled last. Without
// one, the error has exit code 1, so that a service manager starts the host again.
func (mgr *Manager) source(ctx context.Context, f *config.File, i int) (Module, error) {
	source := f.Path(f.Plugins[i].Source)
	got, err := Load(ctx, mgr.Registries, source)
	if ctx.Err() != nil {
		return got, ctx.Err()
	}
	if err != nil && got.Code != nil && !f.Host.RequireSignature {
		mgr.Log.Warn("the signatures of a module cannot be read; this host does not require them", slog.String("module", got.From), slog.String("error", mgr.Redact(err.Error())))
		err = nil
	}
	if err == nil {
		if InRegistry(source) {
			mgr.cache.recordPull(source, &got)
		}
		return got, nil
	}
	unavailable := InRegistry(source) && registry.Unavailable(err)
	// A digest cannot come to mean another module, so the cached copy is right even if the registry no longer finds it.
	if unavailable || pinnedName(source) != "" && errors.Is(err, broker.ErrUnknownModule) {
		if last, cached := mgr.cache.lastPull(source); cached {
			mgr.Log.Warn("a registry is unavailable; using the cached module", slog.String("module", last.From), slog.String("error", mgr.Redact(err.Error())))
			return last, nil
		}
	}
	if unavailable {
		return got, fmt.Errorf("plugin %s: %s; this host has no cached copy", f.Plugins[i].Name, errorText(err))
	}
	return got, f.Refuse(err, "plugins", i, "source")
}

// pinnedName returns a reference that has a digest without its tag, and "" for any other source.
func pinnedName(source string) string {
	ref, err := registry.Parse(source)
	if err != nil || ref.Digest == "" {
		return ""
	}
	ref.Tag = ""
	return ref.String()
}

func pullRecord(source string) string { return Digest([]byte(source)) + ".json" }

// recordPull caches a pulled module under its reference, if there is a cache folder with room.
func (m *moduleCache) recordPull(source string, got *Module) {
	digest := Digest(got.Code)
	m.put(digest, got.Code)
	if text, err := json.Marshal(model.DeployedVersion{Digest: digest, From: got.From, Signatures: got.Signatures}); err == nil {
		m.write(pullRecord(source), text)
		m.write(pullRecord(pinnedName(got.From)), text)
	}
}

// lastPull returns the module last pulled for source, if it is still cached and intact.
func (m *moduleCache) lastPull(source string) (Module, bool) {
	text, err := os.ReadFile(m.path(pullRecord(source)))
	if pinned := pinnedName(source); err != nil && pinned != "" { // it may have been pulled by a tag
		text, err = os.ReadFile(m.path(pullRecord(pinned)))
	}
	var last model.DeployedVersion
	if err != nil || json.Unmarshal(text, &last) != nil {
		return Module{}, false
	}
	code := m.read(last.Digest)
	return Module{code, last.From, last.Signatures}, code != nil
}
