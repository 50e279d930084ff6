package server

import (
	"context"
	"errors"
	"log/slog"

	"parley/internal/config/hostsettings"
	"parley/internal/hidden/inclient"
)

// Reload does what parley serve does on SIGHUP, and logs the result.
//
// With Options.ReadConfig it applies a changed config file: definitions, plugins and webhooks. Other plugins are not interrupted, and after an error
// nothing of the file is applied. A change to plugins waits until Run has started the current ones.
//
// In any case it reads Redis credentials, plugin and webhook secrets and trusted keys again. Whatever is unreadable or invalid keeps its current value.
// It also closes the circuit breakers, and retries the messages that this host postponed for an unavailable destination.
func (s *Server) Reload(ctx context.Context) error {
	err := s.reload(ctx, true)
	s.resources.closeBreakers() // first, or they would postpone the messages again
	s.host.EndBackoffs()
	return err
}

func (s *Server) reload(ctx context.Context, reconnect bool) (err error) {
	s.reloading.Lock()
	defer s.reloading.Unlock()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.life, cancel)()

	if reconnect { // first, because applying the file needs Redis
		err = s.reconnect(ctx)
	}
	s.plugins.ReloadKeys(ctx)    // a new plugin may be signed with a new key
	fileErr := s.reloadFile(ctx) // before the secrets, because those of a removed plugin may be gone
	if fileErr != nil {
		s.updateSettings(ctx, func(r *hostsettings.Report) { r.ReloadFailed = true }) // until the next publishSettings
		s.log.Error("the config file was not reloaded; nothing of it was applied", slog.String("error", s.opt.Redactor.Redact(fileErr.Error())))
	}
	if err = errors.Join(err, s.resources.reloadSecrets(), s.reloadWebhookSecrets(s.running.file), s.reloadTemplates(ctx)); err != nil {
		s.log.Error("reload failed; keeping the current secrets and certificates", slog.String("error", s.opt.Redactor.Redact(err.Error())))
	} else {
		s.log.Info("secrets and certificates were reloaded")
	}
	s.telemetry.ObserveReload(fileErr != nil || err != nil)
	return errors.Join(fileErr, err)
}

// reconnect makes new connections use the current passwords and certificate files.
func (s *Server) reconnect(ctx context.Context) (err error) {
	s.reconnecting.Lock()
	defer s.reconnecting.Unlock()
	opt := s.opt.Redis
	if s.opt.RefreshRedis != nil {
		if opt, err = s.opt.RefreshRedis(); err != nil {
			return err
		}
	}
	return s.broker.Reconnect(ctx, inclient.Options(opt).ForStore())
}
