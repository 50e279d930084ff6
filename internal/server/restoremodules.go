package server

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/system/sleep"
)

// A namespace with many versions is checked less often.
const (
	restoreInterval     = time.Minute
	versionsPerInterval = 2000
)

// restoreModules stores again what a node of a Cluster has lost, from this host's cache, until ctx ends. Only templates' plugins keep their
// modules apart from their deployments.
func (s *Server) restoreModules(ctx context.Context) {
	for ctx.Err() == nil {
		wait := restoreInterval
		if len(*s.templates.Load()) > 0 {
			references, err := s.broker.ModuleReferences(ctx)
			if err == nil {
				err = s.restoreLost(ctx, references)
			}
			if err != nil && ctx.Err() == nil && !errors.Is(err, broker.ErrUnreachable) {
				s.log.Warn("failed to check or restore the stored modules; retrying", slog.Any("error", err))
			}
			wait *= time.Duration(1 + len(references)/versionsPerInterval)
		}
		sleep.For(ctx, wait)
	}
}

func (s *Server) restoreLost(ctx context.Context, references []model.ModuleReference) (err error) {
	for _, r := range references {
		if !r.IsLost {
			continue
		}
		code := s.plugins.CachedModule(r.Digest)
		if code == nil {
			continue
		}
		if isRestored, failed := s.broker.RestoreModule(ctx, code); failed != nil {
			err = failed // the next may be smaller, or go to another node
		} else if isRestored {
			s.log.Info("Redis had lost a module, and this host has stored it again", slog.String("plugin", r.Plugin), slog.String("sha256", r.Digest))
		}
	}
	return err
}
