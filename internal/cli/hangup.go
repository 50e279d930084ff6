package cli

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"parley/broker"
)

// hangups are the SIGHUPs that this process gets from now on. They end it no
// more, also not while it ends by itself, so nobody stops listening.
func hangups() <-chan os.Signal {
	c := make(chan os.Signal, 1)
	signal.Notify(c, syscall.SIGHUP)
	return c
}

// renewOn reads secrets, certificates and trusted keys anew at each signal, until
// ctx ends.
func (s *server) renewOn(ctx context.Context, signals <-chan os.Signal, c *connection) {
	for {
		select {
		case <-signals:
			if err := errors.Join(s.renew(ctx, c), s.renewSecrets()); err != nil {
				s.log.Error("reload failed; keeping the current secrets and certificates", slog.String("error", s.settings.secrets.hide(err.Error())))
			} else {
				s.log.Info("secrets and certificates were reloaded")
			}
			s.renewKeys(ctx) // after those with which it reaches Redis
		case <-ctx.Done():
			return
		}
	}
}

// renew connects from now on with what files say of secrets and certificates.
// The rest of the configuration stays as it was.
func (s *server) renew(ctx context.Context, c *connection) error {
	s.renewing.Lock()
	defer s.renewing.Unlock()
	opt, err := s.settings.renewed(s.file)
	if err != nil {
		return err
	}
	return c.renew(ctx, opt)
}

// watchRights returns why the host has to end: the Redis user lacks a right that
// it needs, or is not accepted any more, and no file has newer secrets. nil when
// ctx ends.
func (s *server) watchRights(ctx context.Context, c *connection) error {
	for {
		lost := c.rights.WatchRights(ctx)
		if !errors.Is(lost, broker.ErrUnreachable) || s.renew(ctx, c) != nil {
			return lost
		}
		s.log.Warn("Redis rejected the credentials, and accepted the reloaded ones")
	}
}
