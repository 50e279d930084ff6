package cli

import (
	"context"
	"errors"
	"log/slog"

	"parley/broker"
)

// renewKeys trusts from now on what the files of trusted_keys have now. Versions
// that were refused are tried again. What runs goes on, since to stop it would stop
// its queue, and is named when no key stands for it any more.
func (s *server) renewKeys(ctx context.Context) {
	if !s.file.Host.RequireSignature || len(s.file.Plugins) == 0 {
		return
	}
	failed := s.trust.renew(s.file)
	for _, err := range failed {
		s.log.Warn("failed to reload a trusted_keys file; its previous keys stay trusted", slog.String("error", err.Error()))
	}
	if len(failed) == 0 {
		s.log.Info("trusted keys were reloaded")
	}
	s.versions.reconsider("")
	select {
	case s.versions.again <- struct{}{}:
	default:
	}
	for plugin, digest := range s.versions.running() {
		code, err := s.versions.modules.get(ctx, s.versions.store, digest)
		if err == nil {
			err = s.trust.check(plugin, code)
		}
		if errors.Is(err, broker.ErrUntrusted) {
			s.log.Warn("a running plugin is no longer signed by a trusted key; it keeps running until the next deploy or host shutdown",
				slog.String("plugin", plugin), slog.String("sha256", digest))
		}
	}
}

// running are the digests of what runs, by plugin.
func (vs *versions) running() map[string]string {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	all := map[string]string{}
	for _, v := range vs.plugins {
		all[v.name] = v.runner.Digest()
	}
	return all
}
