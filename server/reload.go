package server

import (
	"context"
	"errors"
	"log/slog"

	"parley/broker"
)

// Reload reads Redis credentials, plugin and webhook secrets and trusted keys again, as parley serve does on SIGHUP. Whatever is unreadable or invalid
// keeps its current value. The result is logged too. It also closes the circuit breakers, and retries the messages that this host postponed for an
// unavailable destination.
func (s *Server) Reload(ctx context.Context) error {
	err := errors.Join(s.reconnect(ctx), s.resources.reloadSecrets(), s.reloadWebhookSecrets())
	s.resources.closeBreakers() // first, or they would postpone the messages again
	s.host.EndBackoffs()
	if err != nil {
		s.log.Error("reload failed; keeping the current secrets and certificates", slog.String("error", s.opt.Redactor.Redact(err.Error())))
	} else {
		s.log.Info("secrets and certificates were reloaded")
	}
	s.plugins.ReloadKeys(ctx) // last, because it may need Redis
	return err
}

// reconnect makes new connections use the current passwords and certificate files.
func (s *Server) reconnect(ctx context.Context) (err error) {
	s.reloading.Lock()
	defer s.reloading.Unlock()
	opt := s.opt.Redis
	if s.opt.RefreshRedis != nil {
		if opt, err = s.opt.RefreshRedis(); err != nil {
			return err
		}
	}
	return s.broker.Reconnect(ctx, opt.Broker())
}

// watchPermissions returns an error when the Redis user lacks a required permission, or is rejected even with reloaded credentials. It returns nil
// when ctx ends.
func (s *Server) watchPermissions(ctx context.Context) error {
	for {
		denied := s.broker.WatchRights(ctx)
		if !errors.Is(denied, broker.ErrUnreachable) || s.reconnect(ctx) != nil {
			return denied
		}
		s.log.Warn("Redis rejected the credentials, and accepted the reloaded ones")
	}
}
