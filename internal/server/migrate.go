package server

import (
	"context"
	"fmt"
	"log/slog"

	"parley/internal/plugin/templates"
)

// migrate is the last step before the first write, so that a host has rejected all that it would while the earlier release still runs. Afterwards
// neither could start.
func (s *Server) migrate(ctx context.Context) error {
	migration := s.broker.Migration()
	plan, err := migration.Plan(ctx)
	if err == nil && plan != nil {
		err = s.rehearse(ctx)
	}
	if err != nil {
		return err
	}
	err = migration.Await(ctx, func(users string) {
		const reason = "this host waits for those of an earlier release to stop"
		s.probes.WaitFor(reason)
		if s.api != nil {
			s.api.Reject(reason+", and has done nothing; send the request to one of them, or try again", s.log)
		}
		s.log.Warn("waiting for an earlier release to stop, in order to migrate the namespace; this host has passed its checks", slog.String("stop", users))
	}, s.rehearseApply)
	s.probes.WaitFor("")
	if err == nil && plan != nil {
		s.log.Info("the namespace is migrated; earlier releases can no longer open it")
	}
	return err
}

// rehearse finds what the steps so far leave open: a large module that does not start, stored secrets that this host cannot read, and
// definitions that conflict with the stored ones.
func (s *Server) rehearse(ctx context.Context) error {
	opt := s.opt
	opt.Client, opt.Logger, opt.PluginLogger = s.client, slog.New(slog.DiscardHandler), nil // the host has logged the same
	if err := CheckPlugins(ctx, opt); err != nil {
		return err
	}
	if err := s.checkStoredSecrets(ctx); err != nil {
		return err
	}
	return s.rehearseApply(ctx)
}

func (s *Server) checkStoredSecrets(ctx context.Context) error {
	deployments, err := s.broker.TemplatePlugins().All(ctx)
	if err != nil {
		return err
	}
	for _, t := range *s.templates.Load() {
		if lost := t.Keys.Unreadable(t.Entry().Name, deployments); lost != "" {
			return t.File.Refuse(fmt.Errorf("its keys cannot open %s; %s", lost, templates.Remedy), "plugin_templates", t.Index)
		}
	}
	return nil
}

func (s *Server) rehearseApply(ctx context.Context) error {
	if s.opt.NoApply || !s.hasConfig {
		return nil
	}
	defs, err := s.opt.Config.Resolve(ctx, s.broker)
	if err != nil {
		return err
	}
	defs.Origin.Yield = true
	defs.Queues = append(defs.Queues, s.newQueues...)
	_, err = s.broker.Apply(ctx, defs, true)
	return err
}
