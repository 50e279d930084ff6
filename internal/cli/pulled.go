package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"parley/broker"
	"parley/host/registry"
)

// source returns the module of plugin i of the file. If its registry is unavailable, that is the module this host pulled last. Without
// one, the error exits with 1, so that a service manager starts the host again.
func (s *server) source(ctx context.Context, i int) (sourced, error) {
	source := s.file.Path(s.file.Plugins[i].Source)
	got, err := s.settings.moduleOf(ctx, source)
	if ctx.Err() != nil {
		return got, ctx.Err()
	}
	if err != nil && got.code != nil && !s.file.Host.RequireSignature {
		s.log.Warn("the signatures of a module cannot be read; this host does not require them", slog.String("module", got.from), slog.String("error", s.settings.secrets.hide(err.Error())))
		err = nil
	}
	if err == nil {
		if inRegistry(source) {
			s.versions.modules.note(source, &got)
		}
		return got, nil
	}
	unavailable := inRegistry(source) && registry.Unavailable(err)
	// A digest cannot come to mean another module, so the cached copy is right even if the registry no longer finds it.
	if unavailable || pinnedName(source) != "" && errors.Is(err, broker.ErrUnknownModule) {
		if last, cached := s.versions.modules.noted(source); cached {
			s.log.Warn("a registry is unavailable; using the cached module", slog.String("module", last.from), slog.String("error", s.settings.secrets.hide(err.Error())))
			return last, nil
		}
	}
	if unavailable {
		return got, fmt.Errorf("plugin %s: %s; this host has no cached copy", s.file.Plugins[i].Name, textOf(err))
	}
	return got, s.file.Refuse(err, "plugins", i, "source")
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

// notePath is where a host notes what it has pulled for a source.
func (m *moduleStore) notePath(source string) string {
	return filepath.Join(m.dir, sha256Of([]byte(source))+".json")
}

// note keeps a module that was pulled, as the version that it would be. Without a folder, or room there, nothing is
// noted.
func (m *moduleStore) note(source string, got *sourced) {
	digest := m.keep(got.code)
	if m.dir == "" {
		return
	}
	if text, err := json.Marshal(broker.DeployedVersion{Digest: digest, From: got.from, Signatures: got.signatures}); err == nil {
		_ = replaceFile(m.notePath(source), text)
		_ = replaceFile(m.notePath(pinnedName(got.from)), text)
	}
}

// noted is what was pulled last for a source, if this host still has it whole.
func (m *moduleStore) noted(source string) (sourced, bool) {
	if m.dir == "" {
		return sourced{}, false
	}
	text, err := os.ReadFile(m.notePath(source))
	if pinned := pinnedName(source); err != nil && pinned != "" { // it may have been pulled by a tag
		text, err = os.ReadFile(m.notePath(pinned))
	}
	var last broker.DeployedVersion
	if err != nil || json.Unmarshal(text, &last) != nil {
		return sourced{}, false
	}
	code := m.read(last.Digest)
	return sourced{code, last.From, last.Signatures}, code != nil
}
